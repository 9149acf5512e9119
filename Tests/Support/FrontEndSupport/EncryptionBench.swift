// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineCacheCore
import SynclineEncryption
import SynclinePrimitives
import SynclineSecrets
import SynclineTelemetry
import Testing

@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineServices

/// A sealing port in front of the model of a cache. It keeps the results in the order of the writes.
final class EncryptionBench {
    static let key = CacheKey("s:k")

    let loop = EmbeddedEventLoop()
    let cache = CacheModelPort()
    let metrics = EncryptionMetrics()
    let cipher: ValueCipher
    let port: EncryptingCachePort
    var results: [CacheWriteResult?] = []

    init(holds: Bool = false) throws {
        cache.holds = holds
        cipher = try .make(ValueCipher.oldKey)
        port = EncryptingCachePort(
            cache,
            cipher,
            metrics: metrics,
            decryptedBytes: 1 << 20,
            timeout: .milliseconds(5_000),
            loop: loop,
            owner: { [loop] _ in loop },
            port: { _ in nil }
        )
    }

    var answers: [CacheAnswer?] { results.map { if case .answered(let answer, _) = $0 { answer } else { nil } } }
    var failures: [CacheFailure] { results.compactMap { if case .failed(let failure) = $0 { failure } else { nil } } }

    func write(_ operations: CacheOperation..., to key: CacheKey = EncryptionBench.key, lock: CacheLockGuard? = nil) {
        for operation in operations {
            let place = results.count
            results.append(nil)
            port.write(key, operation, CacheWriteOptions(lock: lock)) { self.results[place] = $0 }
        }
    }

    /// Writes as another node would.
    func rival(_ text: String) throws { cache.store(Self.key, try cipher.seal(Array(text.utf8), name: Self.key.bytes)) }

    func perform(_ request: CacheRequest) -> CacheResult? {
        var result: CacheResult?
        CacheService(CachePorts(port), timeout: .milliseconds(5_000), loop: loop, budget: RequestBudget()).perform(
            request
        ) {
            result = $0
        }
        cache.completeAll()
        return result
    }
}

extension CacheOperation {
    static func put(_ text: String, if condition: CacheCondition = .always, wantsOld: Bool = false) -> Self {
        .set(value: Array(text.utf8), expiry: .never, condition: condition, wantsOld: wantsOld)
    }
}

extension ValueCipher {
    static let oldKey = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
    static let oldID = "92ffa515"
    static let newKey = String(repeating: "5e", count: 32)

    static func make(_ lines: String..., cluster: UInt8 = 7) throws -> ValueCipher {
        let ring = try KeyRing(Secret(lines.joined(separator: "\r\n")))
        return ValueCipher(try #require(EncryptedPrefixes("s:")), ring, cluster: Array(repeating: cluster, count: 16))
    }
}
