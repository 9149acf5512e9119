// SPDX-License-Identifier: Apache-2.0
import Crypto
import FoundationEssentials

/// Digests and random bytes as arrays, so that no other module needs the library.
package enum Cryptography {
    package static func sha256(_ bytes: [UInt8]) -> [UInt8] { digest(bytes, by: SHA256()) }

    /// Only for checksums that a protocol prescribes.
    package static func md5(_ bytes: [UInt8]) -> [UInt8] { digest(bytes, by: Insecure.MD5()) }

    /// Returns the HMAC with SHA-256.
    package static func hmac(_ bytes: [UInt8], key: [UInt8]) -> [UInt8] {
        HMAC<SHA256>.authenticationCode(for: bytes, using: SymmetricKey(data: key)).withUnsafeBytes { Array($0) }
    }

    /// Takes a time that depends only on the lengths.
    package static func areEqual(_ left: [UInt8], _ right: [UInt8]) -> Bool {
        left.count == right.count && zip(left, right).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    private static func digest(_ bytes: [UInt8], by function: consuming some HashFunction) -> [UInt8] {
        bytes.withUnsafeBytes { function.update(bufferPointer: $0) }
        return function.finalize().withUnsafeBytes { Array($0) }
    }

    /// The process ends if the system gives no randomness.
    package static func randomBytes(_ count: Int) -> [UInt8] {
        SymmetricKey(size: SymmetricKeySize(bitCount: 8 * count)).withUnsafeBytes { Array($0) }
    }
}
