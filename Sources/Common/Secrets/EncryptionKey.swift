// SPDX-License-Identifier: Apache-2.0
import Crypto
import FoundationEssentials
import SynclinePrimitives

/// One key of `cache-keys`. It writes and reads the stored form that docs/SECURITY.md describes.
struct EncryptionKey: Sendable, CustomReflectable {
    /// No UTF-8 text begins with the first byte, and the last one numbers the form.
    private static let magic: [UInt8] = [0xf5, 0x53, 0x4c, 0x01]
    private static let idPlace = 4..<8
    private static let saltPlace = 8..<24
    private static let noncePlace = 24..<36
    private static let headerBytes = noncePlace.upperBound
    private static let tagBytes = 16
    private static let keyBytes = 32
    static let overhead = headerBytes + tagBytes

    let id: [UInt8]
    private let derived: DerivedKeys<SymmetricKey>

    /// Accepts only 64 hexadecimal digits, because HKDF does nothing to slow down the guessing of a passphrase.
    init?(_ line: Secret) {
        guard let bytes = line.keyBytes else { return nil }
        let material = SymmetricKey(data: bytes)
        derived = DerivedKeys { Self.derive(Self.keyBytes, from: material, salt: $0, "syncline value") }
        id = Self.derive(Self.idPlace.count, from: material, salt: [], "syncline key id").withUnsafeBytes { Array($0) }
    }

    var customMirror: Mirror { Mirror(self, children: ["id": id.hexadecimal]) }

    static func looksEncrypted(_ stored: [UInt8]) -> Bool { stored.starts(with: magic) }

    /// Returns nil unless the bytes have the stored form.
    static func id(in stored: [UInt8]) -> ArraySlice<UInt8>? {
        looksEncrypted(stored) && stored.count >= overhead ? stored[idPlace] : nil
    }

    /// The value opens only with the same `place`.
    func seal(_ value: [UInt8], place: [UInt8]) -> [UInt8] {
        let header = Self.magic + id + derived.nextSalt() + Cryptography.randomBytes(Self.noncePlace.count)
        do {
            let nonce = try AES.GCM.Nonce(data: header[Self.noncePlace])
            let box = try AES.GCM.seal(value, using: key(for: header), nonce: nonce, authenticating: header + place)
            return header + box.ciphertext + box.tag
        } catch {
            invariantFailure("a value could not be encrypted")
        }
    }

    /// Returns nil if the value was changed or belongs to another place.
    /// - Precondition: `id(in:)` has found an id.
    func open(_ stored: [UInt8], place: [UInt8]) -> [UInt8]? {
        let header = Array(stored[..<Self.headerBytes])
        // The nonce, the text and the tag follow each other as the library expects them.
        guard let box = try? AES.GCM.SealedBox(combined: stored[Self.noncePlace.lowerBound...]) else { return nil }
        return (try? AES.GCM.open(box, using: key(for: header), authenticating: header + place)).map { Array($0) }
    }

    /// Each salt has an AES key of its own, so random nonces do not limit how many values one line may encrypt.
    private func key(for header: [UInt8]) -> SymmetricKey { derived.key(for: header[Self.saltPlace]) }

    private static func derive(_ count: Int, from key: SymmetricKey, salt: [UInt8], _ purpose: String) -> SymmetricKey {
        HKDF<SHA256>.deriveKey(inputKeyMaterial: key, salt: salt, info: Array(purpose.utf8), outputByteCount: count)
    }
}
