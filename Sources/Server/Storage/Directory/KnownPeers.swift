// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives
package import SynclineWire

/// Keeps on disk the incarnation in which each peer was last met, and the copies that were turned away.
///
/// A peer that comes back with older data, or with none, has forgotten votes it gave and entries it confirmed. Raft
/// counts on its memory, so it must not be let in as if nothing had happened.
package final class KnownPeers: Sendable {
    private static let format = ChecksummedFile(magic: "SYNCPEER", version: 1, name: "a file of peers")

    private let inventory: InventoryFile
    private let known: Mutex<PeerMemory>

    package var memory: PeerMemory { known.withLock { $0 } }

    init(_ memory: PeerMemory, inventory: InventoryFile) {
        self.inventory = inventory
        known = Mutex(memory)
    }

    static func read(in directory: String, _ files: FileSystem) throws(StorageError) -> (
        memory: PeerMemory, revision: UInt64
    ) {
        try format.read(directory + "/peers", files) { reader throws(DecodingError) in
            try (decode(&reader), reader.revision())
        } ?? (PeerMemory(), 0)
    }

    /// The memory is durable on return.
    package func store(_ memory: PeerMemory) throws(StorageError) {
        known.withLock { $0 = memory }
        try inventory.replace(.peers, format: Self.format) { writer in
            Self.encode(memory.met, into: &writer)
            // Older programs stop reading before this.
            Self.encode(memory.copies, into: &writer)
        }
    }

    private static func encode(_ starts: [PeerIncarnation], into writer: inout ByteWriter) {
        writer.varint(UInt64(starts.count))
        for start in starts { writer.put(Fixed(start.node.rawValue), Fixed(start.incarnation), Fixed(start.nonce)) }
    }

    private static func decode(_ reader: inout ByteReader) throws(DecodingError) -> PeerMemory {
        func starts(limit: Int) throws(DecodingError) -> [PeerIncarnation] {
            try (0..<reader.count(limit: limit, "peers")).map { _ throws(DecodingError) in
                PeerIncarnation(node: NodeID(try reader.u64()), incarnation: try reader.u64(), nonce: try reader.u64())
            }
        }
        let met = try starts(limit: PeerMemory.maxPeers)
        return PeerMemory(met: met, copies: reader.isAtEnd ? [] : try starts(limit: PeerMemory.maxCopies))
    }
}
