// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESP

extension RedisClient {

    private static let sweepCount = 512

    func scan(
        _ shard: ShardID,
        cursor: BackingStoreCursor?,
        count: Int,
        in database: CacheDatabase,
        completion: @escaping Completion<BackingStorePage>
    ) {
        guard let server = server(of: shard), let connection = server.connection else {
            return completion(.failure(.down(reason: "this node is not connected to the server of shard \(shard)")))
        }
        let runID = connection.info.runID
        let position = cursor.flatMap { $0.runID == runID ? $0.position : nil } ?? 0
        page(server, shard, database, position, min(max(count, 1), 10_000)) { result in
            completion(
                result.map { keys, next in
                    BackingStorePage(
                        keys: keys,
                        next: next == 0 ? nil : BackingStoreCursor(position: next, runID: runID)
                    )
                }
            )
        }
    }

    func removeAll(
        _ shard: ShardID,
        epoch: UInt64,
        through: CacheVersion,
        in databases: DatabaseSet,
        completion: @escaping Completion<UInt64>
    ) {
        // A slot in migration is on two servers, and its keys only go from its owner to another.
        let owner = server(of: shard)
        let order = primaries.filter { $0 === owner } + primaries.filter { $0 !== owner }
        var removed: UInt64 = 0
        func remove(_ keys: [CacheKey], then next: @escaping () -> Void) {
            submit(.remove(shard, epoch: epoch, through: through, keys)) { outcome in
                switch outcome.flatMap({ self.written(shard, epoch, $0.reply, $0.source) }) {
                case .failure(let error): completion(.failure(error))
                case .success(let count):
                    removed += count
                    next()
                }
            }
        }
        // Visits the shard's keys server by server and page by page.
        func sweep(_ servers: ArraySlice<RedisServer>, from position: UInt64) {
            guard let server = servers.first else { return completion(.success(removed)) }
            page(server, shard, databases.members.count == 1 ? databases.members[0] : nil, position, Self.sweepCount) {
                result in
                switch result {
                case .failure(let error): completion(.failure(error))
                case .success(let (found, next)):
                    let keys = found.filter { databases.has($0.database) }
                    let resume = { sweep(next == 0 ? servers.dropFirst() : servers, from: next) }
                    if keys.isEmpty { resume() } else { remove(keys, then: resume) }
                }
            }
        }
        // The fence is checked even if there is no key at all.
        remove([]) { sweep(order[...], from: 0) }
    }

    private func page(
        _ server: RedisServer,
        _ shard: ShardID,
        _ database: CacheDatabase?,
        _ position: UInt64,
        _ count: Int,
        completion: @escaping Completion<(keys: [CacheKey], next: UInt64)>
    ) {
        let command = RedisRequest.Command.scan(
            pattern: layout.pattern(shard, database),
            position: position,
            count: count
        )
        call(command, to: server, completion) { reply, _ in
            guard let parts = reply.elements, parts.count == 2, let next = parts[0].string.flatMap({ UInt64($0) }),
                let names = parts[1].elements
            else { return .failure(.unexpected(reply)) }
            var keys: [CacheKey] = []
            for case .bulk(let name) in names {
                if let found = self.layout.parse(name.readableBytesView), found.shard == shard {
                    keys.append(found.key)
                }
            }
            return .success((keys, next))
        }
    }
}
