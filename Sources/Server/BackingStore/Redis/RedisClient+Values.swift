// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESP

extension RedisClient {
    // MARK: Reading

    func fetch(_ shard: ShardID, _ key: CacheKey, completion: @escaping Completion<BackingStoreEntry?>) {
        guard !key.isTooLong else { return completion(.failure(.tooLarge)) }
        call(.fetch(shard, key, alone: false), completion) { self.fetched(shard, $0, $1) }
    }

    private func fetched(
        _ shard: ShardID,
        _ reply: RESPValue,
        _ source: RedisRequest.Source
    ) -> Result<BackingStoreEntry?, BackingStoreError> {
        guard let parts = reply.elements, parts.count == 3, case .integer(let remaining) = parts[2] else {
            return .failure(.unexpected(reply))
        }
        var stored: StoredFence?
        switch parts[0] {
        case .null: break
        case .bulk(let bytes):
            stored = StoredFence(bytes)
            if stored == nil { return .failure(.refused(text: "the fence of shard \(shard) is not Syncline's")) }
        default: return .failure(.unexpected(reply))
        }
        observe(shard, stored?.epoch, source)
        // What is absent after a loss was perhaps not absent before.
        if let raised = fences[shard] {
            if raised.isLost { return .failure(.lost) }
            if let stored, stored.epoch > raised.epoch { return .failure(.fenced(by: stored.epoch)) }
        }
        switch parts[1] {
        case .null: return .success(nil)
        case .bulk(let bytes):
            let entry = StoredForm.entry(bytes, remaining: remaining < 0 ? nil : UInt64(remaining))
            return entry.map { .success($0) } ?? .failure(.refused(text: "the value is not Syncline's"))
        default: return .failure(.unexpected(reply))
        }
    }

    // MARK: Writing

    func store(
        _ shard: ShardID,
        epoch: UInt64,
        _ writes: [BackingStoreWrite],
        completion: @escaping ([Result<Void, BackingStoreError>]) -> Void
    ) {
        let batch = Batch(count: writes.count, completion: completion)
        for (index, write) in writes.enumerated() {
            guard !write.key.isTooLong,
                write.value.map({ $0.count <= CacheLimits.valueBytes }) ?? true
            else {
                batch.set(index, .failure(.tooLarge))
                continue
            }
            submit(.store(shard, epoch: epoch, write)) { outcome in
                batch.set(index, outcome.flatMap { self.written(shard, epoch, $0.reply, $0.source) }.map { _ in () })
            }
        }
    }

    /// Reads a guarded script's answer: whether it passed the fence, and how many keys it removed.
    func written(
        _ shard: ShardID,
        _ epoch: UInt64,
        _ reply: RESPValue,
        _ source: RedisRequest.Source
    ) -> Result<UInt64, BackingStoreError> {
        guard let parts = reply.elements, let word = parts.first?.string else { return .failure(.unexpected(reply)) }
        switch word {
        case "DONE", "OLDER":
            // The fence stood, and was of this epoch.
            observe(shard, epoch, source)
            guard parts.count > 1 else { return .success(0) }
            return parts[1].int.map { .success(UInt64(clamping: $0)) } ?? .failure(.unexpected(reply))
        case "LOST":
            // A write of an epoch that never had a fence has lost nothing.
            if fences[shard]?.epoch == epoch { observe(shard, nil, source) }
            return .failure(.lost)
        case "FENCED":
            guard case .bulk(let digits)? = parts.last, let epoch = Hexadecimal.parse(digits.readableBytesView) else {
                return .failure(.unexpected(reply))
            }
            return .failure(.fenced(by: epoch))
        default: return .failure(.unexpected(reply))
        }
    }
}

/// Results that are complete when each is there.
private final class Batch {
    private var results: [Result<Void, BackingStoreError>]
    private var missing: Int
    private let completion: ([Result<Void, BackingStoreError>]) -> Void

    init(count: Int, completion: @escaping ([Result<Void, BackingStoreError>]) -> Void) {
        results = Array(repeating: .success(()), count: count)
        missing = count
        self.completion = completion
        if count == 0 { completion([]) }
    }

    func set(_ index: Int, _ result: Result<Void, BackingStoreError>) {
        results[index] = result
        missing -= 1
        if missing == 0 { completion(results) }
    }
}

extension BackingStoreError {
    /// A reply of a type or form that the command does not have. It is not quoted, because it may be a key or a value.
    static func unexpected(_ reply: RESPValue) -> BackingStoreError {
        .refused(text: "Redis sent an unexpected answer" + (reply.string.map { " of \($0.utf8.count) bytes" } ?? ""))
    }
}
