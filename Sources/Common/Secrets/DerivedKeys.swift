// SPDX-License-Identifier: Apache-2.0
import Synchronization

/// The keys that were lately derived from salts, and the salt for the next value.
///
/// Deriving a key costs more than encrypting a short value, so values share their salt.
final class DerivedKeys<Key: Sendable>: Sendable {
    static var saltBytes: Int { 16 }
    /// A number of random 96-bit nonces among which two are equal with a probability below 2⁻⁵⁷.
    static var valuesPerSalt: Int { 1 << 20 }
    static var maxKeys: Int { 4_096 }

    private let derive: @Sendable (_ salt: [UInt8]) -> Key
    private let writing = Mutex<(salt: [UInt8], usesLeft: Int)>(([], 0))
    /// Salts are random, so their first bytes choose the place.
    private let places: Mutex<[(salt: [UInt8], key: Key)?]>

    init(derive: @escaping @Sendable (_ salt: [UInt8]) -> Key) {
        self.derive = derive
        places = Mutex(Array(repeating: nil, count: Self.maxKeys))
    }

    func nextSalt() -> [UInt8] {
        writing.withLock {
            if $0.usesLeft == 0 { $0 = (Cryptography.randomBytes(Self.saltBytes), Self.valuesPerSalt) }
            $0.usesLeft -= 1
            return $0.salt
        }
    }

    func key(for salt: ArraySlice<UInt8>) -> Key {
        let place = salt.prefix(2).reduce(0) { $0 << 8 | Int($1) } % Self.maxKeys
        if let known = places.withLock({ $0[place] }), known.salt[...] == salt { return known.key }
        let salt = Array(salt)
        let key = derive(salt)
        places.withLock { $0[place] = (salt, key) }
        return key
    }
}
