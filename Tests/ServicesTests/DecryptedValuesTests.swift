// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclineSecrets
import SynclineTelemetry
import Testing

@testable import SynclineEncryption
@testable import SynclineFrontEndSupport
@testable import SynclineServices

@Suite("Decrypted values")
struct DecryptedValuesTests {
    private let values = DecryptedValues(bytes: 4_000)

    private func isDecrypted(_ key: String, _ stored: [UInt8] = [1, 2], ring: UInt64 = 0) -> Bool {
        var isDecrypted = false
        let value = values.value(of: stored, CacheKey(key), ringNumber: ring) {
            isDecrypted = true
            return stored.reversed()
        }
        #expect(value == stored.reversed())
        return isDecrypted
    }

    @Test("a value is decrypted once, and again for other bytes, another name or another ring")
    func once() {
        #expect([isDecrypted("a"), isDecrypted("a"), isDecrypted("b")] == [true, false, true])
        #expect([isDecrypted("a", [1, 3]), isDecrypted("a", [1, 3]), isDecrypted("a")] == [true, false, true])
        #expect([isDecrypted("b", ring: 1), isDecrypted("b", ring: 1)] == [true, false])
    }

    @Test("the oldest values give way to every eighth new one, and one that is too long is never kept")
    func bounded() {
        // Each of them takes 207 bytes, so 19 fit.
        for number in 10...44 { #expect(isDecrypted("k\(number)")) }
        for number in Array(12...28) + [36, 44] { #expect(!isDecrypted("k\(number)")) }
        for number in [10, 11, 29, 43] { #expect(isDecrypted("k\(number)")) }
        #expect([isDecrypted("k12", [1, 3]), isDecrypted("k12", [1, 3])] == [true, false])
        for _ in 0..<20 { #expect(isDecrypted("long", [UInt8](repeating: 7, count: 100))) }
        #expect(!isDecrypted("k13"))
    }

    @Test("the number of values is bounded, however much memory there is")
    func manyShort() {
        let values = DecryptedValues(bytes: 1 << 30)
        var decryptions = 0
        let count = DecryptedValues.maxEntries + DecryptedValues.admissionInterval
        for number in Array(0..<count) + [1, 0] {
            _ = values.value(of: [], CacheKey("\(number)"), ringNumber: 0) {
                decryptions += 1
                return []
            }
        }
        #expect(decryptions == count + 1)
    }

    @Test("a value that was decrypted no longer opens once its key has left the ring")
    func keyRemoved() throws {
        let (cipher, key) = (try ValueCipher.make(ValueCipher.oldKey), EncryptionBench.key)
        let counted = CountedCipher(cipher: cipher, metrics: EncryptionMetrics(), decrypted: .init(bytes: 1 << 20))
        let stored = try cipher.seal([7], name: key.bytes)
        #expect(try counted.open(stored, key) == [7])
        cipher.ring = try KeyRing(Secret(String(repeating: "5", count: 64)))
        #expect(throws: CacheFailure.self) { try counted.open(stored, key) }
    }
}
