// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclineSecrets

/// A batch of a node that encrypts. Its commands and its answer travel encrypted as a whole, because a script may put
/// any value anywhere. The leader decrypts the values that the batch asks for.
final class EncryptedBatch: Batch {
    private let batch: any Batch
    private let values: CountedCipher

    init(_ batch: any Batch, _ values: CountedCipher) {
        self.batch = batch
        self.values = values
    }

    var hasPops: Bool { batch.hasPops }

    func run(on keys: any LeaderKeys) -> BatchOutcome? { values.run(on: keys, batch.run) }

    func encoded() -> [UInt8] { values.cipher.seal(batch.encoded(), as: .batch) }

    func decrypt(_ result: BatchResult) -> BatchResult {
        guard case .ran(let answer) = result, !answer.isEmpty else { return result }
        return values.cipher.open(answer, as: .answer).map(BatchResult.ran)
            ?? .failed(.unknown(reason: "this node cannot decrypt the leader's answer"))
    }

    /// The runner declines the batches of a node with other prefixes or keys, which then runs them by itself.
    static func runner(_ plain: @escaping BatchRunner, _ values: CountedCipher) -> BatchRunner {
        { body, keys in
            guard let body = values.cipher.open(body, as: .batch) else { return nil }
            guard var outcome = values.run(on: keys, { plain(body, $0) }) else { return nil }
            outcome.answer = values.cipher.seal(outcome.answer, as: .answer)
            return outcome
        }
    }
}

extension CountedCipher {
    /// A value that cannot be decrypted or encrypted undoes the batch. Its node then meets that value, and tells why.
    fileprivate func run(on keys: any LeaderKeys, _ batch: (any LeaderKeys) -> BatchOutcome?) -> BatchOutcome? {
        let decrypted = DecryptedKeys(keys, self)
        return try? batch(decrypted)?.replacingValues(decrypted.storedForm)
    }
}

private final class DecryptedKeys: LeaderKeys {
    private let stored: any LeaderKeys
    private let values: CountedCipher
    private var opened: [CacheKey: (stored: [UInt8]?, plain: [UInt8]?)] = [:]

    init(_ stored: any LeaderKeys, _ values: CountedCipher) {
        self.stored = stored
        self.values = values
    }

    func value(of key: CacheKey) -> LineData? {
        guard let line = stored.value(of: key), let plain = values.opened(line, key) else { return nil }
        if values.covers(key) { opened[key] = (line.value, plain.value) }
        return plain
    }

    /// A value that has only got a new expiry keeps its ciphertext, so that the log need not carry it again.
    func storedForm(of key: CacheKey, _ value: [UInt8]) throws -> [UInt8] {
        guard values.covers(key) else { return value }
        if let old = opened[key], old.plain == value, let same = old.stored { return same }
        return try values.seal(value, key)
    }

    var wantsEvents: Bool { stored.wantsEvents }

    var today: UInt64 { stored.today }

    var version: CacheVersion { stored.version }

    func count(in database: CacheDatabase) -> KeyFigures? { stored.count(in: database) }

    func keys(in database: CacheDatabase) -> [CacheKey]? { stored.keys(in: database) }

    func page(from cursor: UInt64, count: Int, in database: CacheDatabase, only type: KeyType?) -> CachePage? {
        stored.page(from: cursor, count: count, in: database, only: type)
    }
}
