// SPDX-License-Identifier: Apache-2.0
import Primitives
import Synchronization
package import Wire

/// Keeps on disk the incarnation in which each peer was last met.
///
/// A peer that comes back with older data, or with none, has forgotten votes it gave and entries it confirmed. Raft
/// counts on its memory, so it must not be let in as if nothing had happened.
package final class KnownPeers: Sendable {
    private static let format = SealedFormat(magic: "SYNCPEER", version: 1, name: "a file of peers")
    private static let maxPeers = 1024

    private let path: String
    private let files: FileSystem
    private let known: Mutex<[PeerIncarnation]>

    package var incarnations: [PeerIncarnation] { known.withLock { $0 } }

    init(path: String, files: FileSystem) throws(StorageError) {
        self.path = path
        self.files = files
        known = Mutex(try Self.format.read(path, files, Self.decode) ?? [])
    }

    /// The note is durable on return.
    package func note(_ peer: PeerIncarnation) throws(StorageError) {
        // Members come and go without end, so those that were met longest ago are forgotten.
        let incarnations = Array((incarnations.filter { $0.node != peer.node } + [peer]).suffix(Self.maxPeers))
        let bytes = Self.encode(incarnations)
        try io { () throws(FileFailure) in try files.replaceFile(path, with: bytes) }
        known.withLock { $0 = incarnations }
    }

    private static func encode(_ incarnations: [PeerIncarnation]) -> [UInt8] {
        format.encode { writer in
            writer.varint(UInt64(incarnations.count))
            for peer in incarnations {
                writer.u64(peer.node.rawValue)
                writer.u64(peer.incarnation)
                writer.u64(peer.nonce)
            }
        }
    }

    private static func decode(_ reader: inout ByteReader) throws(DecodingError) -> [PeerIncarnation] {
        try (0..<reader.count(limit: maxPeers, "peers")).map { _ throws(DecodingError) in
            PeerIncarnation(node: NodeID(try reader.u64()), incarnation: try reader.u64(), nonce: try reader.u64())
        }
    }
}
