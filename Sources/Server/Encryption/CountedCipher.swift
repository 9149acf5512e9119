// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclineSecrets
import SynclineTelemetry

/// Speaks to the cipher in the cache's terms, and counts what it does.
struct CountedCipher {
    /// Peers and the log take no longer value than `CacheLimits` allows, and what encryption adds is a part of it.
    static let valueBytes = CacheLimits.valueBytes - ValueCipher.overhead

    let cipher: ValueCipher
    let metrics: EncryptionMetrics
    let decrypted: DecryptedValues

    func covers(_ key: CacheKey) -> Bool { cipher.prefixes.covers(key.name) }

    /// Encrypts the value that a SET stores, and leaves other operations as they are.
    func seal(_ operation: CacheOperation, _ key: CacheKey) throws(CacheFailure) -> CacheOperation {
        guard case .set(let value, let expiry, let condition, let wantsOld) = operation else { return operation }
        return try .set(value: seal(value, key), expiry: expiry, condition: condition, wantsOld: wantsOld)
    }

    func seal(_ value: [UInt8], _ key: CacheKey) throws(CacheFailure) -> [UInt8] {
        do {
            let stored = try cipher.seal(value, name: key.name, place: key.bytes)
            (stored.count == value.count ? metrics.plain : metrics.sealed).increment()
            return stored
        } catch {
            throw CacheFailure(error, key)
        }
    }

    /// Returns nil if the value does not open. It is left to the usual read, which tells why.
    func opened(_ line: LineData, _ key: CacheKey) -> LineData? {
        guard covers(key), line.value != nil else { return line }
        var line = line
        line.value = try? open(line.value, key, isFinal: false)
        return line.value == nil ? nil : line
    }

    /// - Parameter isFinal: This is false if a failure leads to a second read, which counts it.
    func open(_ stored: [UInt8]?, _ key: CacheKey, isFinal: Bool = true) throws(CacheFailure) -> [UInt8]? {
        guard let stored else { return nil }
        do {
            let value = try decrypted.value(of: stored, key, ringNumber: cipher.ringNumber) {
                () throws(ValueCipher.Failure) in try cipher.open(stored, name: key.name, place: key.bytes)
            }
            (stored.count == value.count ? metrics.plain : metrics.opened).increment()
            return value
        } catch {
            if isFinal { metrics.failures.increment() }
            throw CacheFailure(error, key)
        }
    }
}

extension CacheFailure {
    fileprivate init(_ failure: ValueCipher.Failure, _ key: CacheKey) {
        let value = "the value of \(KeyList.text([key]))"
        self =
            switch failure {
            case .keyMissing(let id):
                .keyMissing(reason: "\(value) is sealed with the key \(id), which this node's cache-keys lacks")
            case .damaged: .badSeal(reason: "\(value) is damaged, or it was copied from another name or cluster")
            case .notSealed: .badSeal(reason: "\(value) is not sealed, and cache-keys has no `plain` line for it")
            case .ambiguous: .badSeal(reason: "\(value) begins like a sealed one, so it cannot be stored unsealed")
            }
    }
}
