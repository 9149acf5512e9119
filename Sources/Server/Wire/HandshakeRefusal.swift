// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Why a peer is turned away. The text goes into both sides' logs.
package enum HandshakeRefusal: Error, Equatable, Sendable, CustomStringConvertible {
    /// The refusing side's cluster id: a node that has none yet (sixteen zero bytes) joins by it.
    case wrongCluster(own: [UInt8])
    /// The versions that the refusing side speaks.
    case wrongVersion(min: UInt16, max: UInt16)
    /// The node is not in the refusing side's list of nodes.
    case unknownNode(name: String)
    /// The peer calls itself what the refusing side is called.
    case sameNode(name: String)
    /// The refusing side's number of shards.
    case shardCountDiffers(UInt32)
    /// Other members, numbers of replicas or quotas.
    case configurationDiffers
    /// The incarnation in which the refusing side last met the node.
    case staleData(lastMet: UInt64)
    /// The name in the hello is not among those of the sender's certificate.
    case notCertified(name: String)
    /// The node of this name came without TLS.
    case tlsRequired(name: String)
    /// A restored cluster gives this answer to a node that has no cluster id yet.
    case restored(cluster: [UInt8], restoreID: UInt64)
    /// The refusing side's map lists the node as removed.
    case removed
    /// The refusing side is not the node that was meant, and has this name.
    case otherNode(name: String)
    /// The directory is a copy of that of this member, which was running when the copy came.
    case copy(name: String)
    /// The refusing side has the name that was dialled, but in this other cluster. `born` is its lineage's.
    case rival(cluster: [UInt8], born: UInt64)

    package static let upgradeAdvice =
        "If it runs an older program, finish the upgrade to 0.14.0, or stop all nodes and start this version. "
        + "The first way needs 0.14.0 on every node, and is closed once the cluster has finished an upgrade beyond it"

    package var description: String {
        switch self {
        case .wrongCluster: "it belongs to another cluster: check the peer list and the data directory"
        case .wrongVersion(let min, let max):
            "there is no common protocol version; it speaks \(min) to \(max). \(Self.upgradeAdvice)"
        case .unknownNode(let name): "node \(name) is not in its list of peers"
        case .sameNode(let name): "both nodes are called \(name): give each its own name"
        case .shardCountDiffers(let count): "it has \(count) shards: all nodes need the same number"
        case .configurationDiffers:
            "it has a different cluster configuration: --peers, --replicas, --virtual-nodes, --memory, --max-sessions, "
                + "--max-locks, --max-waiters and --max-message-bytes must be the same on all nodes, and so must the "
                + "backup and --time of a restore"
        case .restored: "its cluster was restored from a backup"
        case .otherNode(let name): "the address belongs to another node, which is called \(name)"
        case .copy(let name):
            "this data directory is a copy of that of \(name), which was running. To look at its data, back the "
                + "cluster up and restore it elsewhere. To replace \(name), stop it and start an empty directory"
        case .rival: "it has the expected name, but belongs to another cluster"
        case .removed: "this node was removed from its cluster: empty the data directory to join it anew"
        case .staleData(let last):
            "it has met this node with newer data (incarnation \(last)): put that data directory back, or empty "
                + "this one so that the node joins anew. If the cluster has never had all its founders or has lost its "
                + "majority, start this node once with --accept-data-loss"
        case .notCertified(let name): "this node's certificate does not name \(name)"
        case .tlsRequired: "its setting tls is required: give this node tls-cert, tls-key and tls-ca"
        }
    }
}

extension HandshakeRefusal {
    func encode(into writer: inout ByteWriter) {
        switch self {
        case .wrongCluster(let own):
            writer.u8(1)
            writer.raw(own)
        case .wrongVersion(let min, let max):
            writer.u8(2)
            writer.u16(min)
            writer.u16(max)
        case .unknownNode(let name):
            writer.u8(3)
            writer.text(name)
        case .sameNode(let name):
            writer.u8(4)
            writer.text(name)
        case .shardCountDiffers(let count):
            writer.u8(5)
            writer.u32(count)
        case .configurationDiffers: writer.u8(6)
        case .staleData(let last):
            writer.u8(7)
            writer.u64(last)
        case .notCertified(let name):
            writer.u8(8)
            writer.text(name)
        case .tlsRequired(let name):
            writer.u8(9)
            writer.text(name)
        case .restored(let cluster, let restoreID):
            writer.u8(10)
            writer.raw(cluster)
            writer.u64(restoreID)
        case .removed: writer.u8(11)
        case .otherNode(let name): writer.put(Byte(12), name)
        case .copy(let name): writer.put(Byte(13), name)
        case .rival(let cluster, let born):
            writer.u8(14)
            writer.raw(cluster)
            writer.u64(born)
        }
    }

    init(tag: UInt8, decoding reader: inout ByteReader) throws(DecodingError) {
        switch tag {
        case 1: self = .wrongCluster(own: try reader.raw(Handshake.clusterIDBytes))
        case 2: self = .wrongVersion(min: try reader.u16(), max: try reader.u16())
        case 3: self = .unknownNode(name: try reader.text(limit: Handshake.maxNameBytes, "node name"))
        case 4: self = .sameNode(name: try reader.text(limit: Handshake.maxNameBytes, "node name"))
        case 5: self = .shardCountDiffers(try reader.u32())
        case 6: self = .configurationDiffers
        case 7: self = .staleData(lastMet: try reader.u64())
        case 8: self = .notCertified(name: try reader.text(limit: Handshake.maxNameBytes, "node name"))
        case 9: self = .tlsRequired(name: try reader.text(limit: Handshake.maxNameBytes, "node name"))
        case 10: self = try .restored(cluster: reader.raw(Handshake.clusterIDBytes), restoreID: reader.u64())
        case 11: self = .removed
        case 12: self = .otherNode(name: try reader.text(limit: Handshake.maxNameBytes, "node name"))
        case 13: self = .copy(name: try reader.text(limit: Handshake.maxNameBytes, "node name"))
        case 14: self = try .rival(cluster: reader.raw(Handshake.clusterIDBytes), born: reader.u64())
        default: throw .unknownTag(what: "refusal", value: UInt64(tag))
        }
    }
}
