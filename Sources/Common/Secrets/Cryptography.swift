// SPDX-License-Identifier: Apache-2.0
import Crypto
import FoundationEssentials

/// Digests and random bytes as arrays, so that no other module needs the library.
package enum Cryptography {
    package static func sha256(_ bytes: [UInt8]) -> [UInt8] { SHA256.hash(data: bytes).withUnsafeBytes { Array($0) } }

    /// The process ends if the system gives no randomness.
    package static func randomBytes(_ count: Int) -> [UInt8] {
        SymmetricKey(size: SymmetricKeySize(bitCount: 8 * count)).withUnsafeBytes { Array($0) }
    }
}
