// SPDX-License-Identifier: Apache-2.0
import Synchronization
import Testing

@testable import SynclineSecrets

@Suite("Salts and the keys that are derived from them")
struct DerivedKeysTests {
    @Test("a salt is replaced after 2²⁰ values")
    func rotation() {
        let keys = DerivedKeys { $0 }
        let first = keys.nextSalt()
        for _ in 2..<1 << 20 { _ = keys.nextSalt() }
        #expect(keys.nextSalt() == first)
        #expect(keys.nextSalt() != first)
    }

    @Test("a key is derived once, until another salt takes its place")
    func reuse() {
        let derivations = Mutex<[[UInt8]]>([])
        let keys = DerivedKeys { salt in
            derivations.withLock { $0.append(salt) }
            return salt
        }
        let (first, neighbour, rival): ([UInt8], [UInt8], [UInt8]) = ([255, 255, 1], [255, 254, 1], [255, 255, 2])
        for salt in [first, neighbour, first, rival, first, neighbour] { #expect(keys.key(for: salt[...]) == salt) }
        #expect(derivations.withLock { $0 } == [first, neighbour, rival, first])
    }
}
