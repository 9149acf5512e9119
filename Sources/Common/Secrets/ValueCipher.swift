// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives

/// Encrypts and decrypts the cache's values on all loops of a node. A *name* is a key of the cache, and a *key*
/// encrypts.
package final class ValueCipher: Sendable {
    package enum Failure: Error, Equatable {
        case keyMissing(id: String)
        /// The value was changed, or it was encrypted for another name or cluster.
        case damaged
        case notSealed
        /// The value is to be stored unencrypted, but it would then be taken for an encrypted one.
        case ambiguous
    }

    /// What two nodes send each other encrypted as a whole.
    package enum Message {
        /// It opens only at a node with the same prefixes and key file, which treats each value as its sender would.
        case batch
        case answer
    }

    /// The number of bytes that encryption adds to a value.
    package static let overhead = EncryptionKey.overhead

    package let prefixes: EncryptedPrefixes
    private let cluster: [UInt8]
    private let file: SecretFile?
    private let current: Mutex<KeyRing>
    private let changes = Atomic<UInt64>(0)

    /// - Parameter cluster: All ids have the same length, so the id and the name need nothing between them.
    package init(_ prefixes: EncryptedPrefixes, _ ring: KeyRing, cluster: [UInt8], file: SecretFile? = nil) {
        self.file = file
        self.prefixes = prefixes
        self.cluster = cluster
        current = Mutex(ring)
    }

    package var ring: KeyRing {
        get { current.withLock { $0 } }
        set {
            current.withLock { $0 = newValue }
            changes.add(1, ordering: .releasing)
        }
    }

    /// A number that rises with each new ring, after which a value that opened before may no longer do so.
    package var ringNumber: UInt64 { changes.load(ordering: .acquiring) }

    /// Each prefix, and whether values under it are written encrypted.
    package var uses: [(prefix: String, isSealed: Bool)] {
        prefixes.prefixes.map { (String(decoding: $0, as: UTF8.self), ring.writingKey($0, prefixes) != nil) }
    }

    /// Whether the keys in the file are not the ones in force. Each call reads the file.
    package var isBehindFile: Bool { file.map { (try? KeyRing($0.read()))?.ids != ring.ids } ?? false }

    /// - Parameter place: What the value is bound to, if that is more than its name.
    package func seal(_ value: [UInt8], name: [UInt8], place: [UInt8]? = nil) throws(Failure) -> [UInt8] {
        if let key = ring.writingKey(name, prefixes) { return key.seal(value, place: cluster + (place ?? name)) }
        guard !EncryptionKey.looksEncrypted(value) else { throw .ambiguous }
        return value
    }

    package func open(_ stored: [UInt8], name: [UInt8], place: [UInt8]? = nil) throws(Failure) -> [UInt8] {
        guard EncryptionKey.looksEncrypted(stored) else {
            guard ring.readsPlain(name, prefixes) else { throw .notSealed }
            return stored
        }
        guard let id = EncryptionKey.id(in: stored) else { throw .damaged }
        guard let key = ring.keys.first(where: { $0.id[...] == id }) else {
            throw .keyMissing(id: id.hexadecimal)
        }
        guard let value = key.open(stored, place: cluster + (place ?? name)) else { throw .damaged }
        return value
    }

    package func seal(_ bytes: [UInt8], as message: Message) -> [UInt8] {
        let ring = ring
        return ring.keys[0].seal(bytes, place: place(of: message, under: ring))
    }

    package func open(_ sealed: [UInt8], as message: Message) -> [UInt8]? {
        let (ring, id) = (ring, EncryptionKey.id(in: sealed))
        return ring.keys.first { $0.id[...] == id }?.open(sealed, place: place(of: message, under: ring))
    }

    /// A value's place begins with the cluster's id, so no message can pass for a value.
    private func place(of message: Message, under ring: KeyRing) -> [UInt8] {
        var writer = ByteWriter()
        writer.put(message == .batch ? "syncline batch" : "syncline answer", Blob(cluster))
        if message == .batch { writer.put(ring.ids, prefixes.prefixes.map(Blob.init)) }
        return writer.bytes
    }

    /// Whether the bytes have the form of an encrypted value, which takes no key to see.
    package static func isCiphertext(_ stored: [UInt8]) -> Bool { EncryptionKey.id(in: stored) != nil }

    /// Tells whether a value that can be decrypted is stored as `seal` would store it.
    package func isCurrent(_ stored: [UInt8], name: [UInt8]) -> Bool {
        EncryptionKey.id(in: stored) == ring.writingKey(name, prefixes)?.id[...]
    }
}
