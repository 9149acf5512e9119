// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESP

/// While a slot of a Redis Cluster moves, its keys are on two servers, and an absent key counts as one of the second.
/// Redis then refuses (TRYAGAIN) a command that names the fence and a key, unless one server has both. For as long as
/// the slot moves such a command is carried out in steps that name one key each.
extension RedisClient {
    func split(_ request: RedisRequest, _ reason: String) {
        request.isAsking = false
        switch request.command {
        case .fetch(let shard, let key, _):
            // The key first: if the fence stands afterwards, it stood when the key was read.
            step(.fetch(shard, key, alone: true), of: request) { value, _ in
                self.step(.check(shard), of: request) { fence, source in
                    request.finish(.success((.array([fence] + (value.elements ?? []).dropFirst()), source)))
                }
            }
        case .store(let shard, let epoch, let write): splitWrite(request, shard, epoch, write)
        case .remove(let shard, let epoch, let through, let keys):
            let writes = keys.map { BackingStoreWrite(key: $0, version: through, value: nil) }
            store(shard, epoch: epoch, writes) { results in
                for case .failure(let error) in results { return request.finish(.failure(error)) }
                self.step(.remove(shard, epoch: epoch, through: through, []), of: request) { fence, source in
                    guard Self.stands(fence) else { return request.finish(.success((fence, source))) }
                    request.finish(.success((.array([.simple("DONE"), .integer(Int64(keys.count))]), source)))
                }
            }
        case .raise, .check, .claim, .replace, .scan, .slots, .info, .ping: repeatLater(request, reason, nil)
        }
    }

    /// Looks what the key holds, then whether the fence is still this home's, and writes only if the key holds the
    /// same.
    ///
    /// A home that raises the fence in between finds the key dirty in the log, so it writes it too; whatever of this
    /// write comes later finds another version, another mark or nothing, and changes nothing.
    private func splitWrite(_ request: RedisRequest, _ shard: ShardID, _ epoch: UInt64, _ write: BackingStoreWrite) {
        // No version, and never the same twice.
        let mark = write.value == nil ? "" : "claim:" + Hexadecimal.text(.random(in: .min ... .max), digits: 16)
        step(.claim(shard, write.key, mark: mark), of: request) { claimed, source in
            guard case .bulk(let held) = claimed else { return request.finish(.success((claimed, source))) }
            // Without keys it only looks at the fence, and makes late writes of earlier connections fail.
            self.step(.remove(shard, epoch: epoch, through: .zero, []), of: request) { fence, source in
                guard Self.stands(fence) else { return request.finish(.success((fence, source))) }
                self.step(.replace(shard, held: held, write), of: request) { reply, _ in
                    guard reply.elements?.first?.string != "STALE" else {
                        return self.repeatLater(request, "the key was changed at the same time", nil)
                    }
                    request.finish(.success((reply, source)))
                }
            }
        }
    }

    private static func stands(_ fence: RESPValue) -> Bool { fence.elements?.first?.string == "DONE" }

    private func step(
        _ command: RedisRequest.Command,
        of request: RedisRequest,
        then next: @escaping (RESPValue, RedisRequest.Source) -> Void
    ) {
        guard !request.isDone else { return }
        submit(command) { outcome in
            switch outcome {
            case .failure: request.finish(outcome)
            case .success(let (reply, source)): next(reply, source)
            }
        }
    }
}
