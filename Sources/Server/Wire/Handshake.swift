// SPDX-License-Identifier: Apache-2.0
import PlacementCore
package import Primitives

/// Each side of a peer connection says this about itself before anything else.
package struct Hello: Equatable, Sendable {
    /// Peer protocol versions that the sender speaks, both inclusive.
    package var minVersion: UInt16
    package var maxVersion: UInt16
    /// Sixteen random bytes, chosen when the cluster was made.
    package var clusterID: [UInt8]
    package var node: NodeID
    package var nodeName: String
    /// Rises each time the node's data directory is opened.
    package var incarnation: UInt64
    /// Drawn at that opening: tells two copies of one directory apart.
    package var nonce: UInt64
    /// `ClusterConfiguration.hash`; 0 in the question of a node that does not know its cluster yet.
    package var configuration: UInt64
    /// Clients reach the node at this `host:port`. It is empty if the node serves none.
    package var clientAddress: String
    package var httpAddress: String
    package var shardCount: UInt32
    /// These bits are the services that the node's ports take. Older nodes send none, and they take all.
    package var served: UInt8
    /// Peers reach the node at this `host:port`. Older nodes send none.
    package var peerAddress: String = ""
    /// The node has this version of the cluster map, which is zero at level 1.
    package var mapVersion: UInt64 = 0
    /// The dialling side means this node. The address of one that is gone may be another's.
    package var target: NodeID?

    package init(
        minVersion: UInt16 = HandshakePolicy.minVersion,
        maxVersion: UInt16 = HandshakePolicy.maxVersion,
        clusterID: [UInt8],
        nodeName: String,
        incarnation: UInt64,
        nonce: UInt64,
        configuration: UInt64,
        clientAddress: String,
        httpAddress: String,
        shardCount: UInt32,
        served: UInt8 = .max
    ) {
        self.minVersion = minVersion
        self.maxVersion = maxVersion
        self.clusterID = clusterID
        self.node = NodeID(name: nodeName)
        self.nodeName = nodeName
        self.incarnation = incarnation
        self.nonce = nonce
        self.configuration = configuration
        self.clientAddress = clientAddress
        self.httpAddress = httpAddress
        self.shardCount = shardCount
        self.served = served
    }
}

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
    /// Other members, copies or quotas.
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

    package var description: String {
        switch self {
        case .wrongCluster: "it belongs to another cluster: check the peer list and the data directory"
        case .wrongVersion(let min, let max): "there is no common protocol version; it speaks \(min) to \(max)"
        case .unknownNode(let name): "node \(name) is not in its list of peers"
        case .sameNode(let name): "both nodes are called \(name): give each its own name"
        case .shardCountDiffers(let count): "it has \(count) shards: all nodes need the same number"
        case .configurationDiffers:
            "it has a different cluster configuration: --peers, --replicas, --virtual-nodes, --memory, --max-sessions, "
                + "--max-locks, --max-waiters and --max-message-bytes must be the same on all nodes, and so must the "
                + "backup and --time of a restore"
        case .restored: "its cluster was restored from a backup"
        case .otherNode(let name): "the address belongs to another node, which is called \(name)"
        case .removed: "this node was removed from its cluster: empty the data directory to join it anew"
        case .staleData(let last):
            "it has met this node with newer data (incarnation \(last)): put that data directory back, or empty "
                + "this one so that the node joins anew. While an upgrade is unfinished or a majority is lost, start "
                + "this node once with --accept-data-loss, which loses whatever was confirmed only by this node and by "
                + "one that is down now"
        case .notCertified(let name): "this node's certificate does not name \(name)"
        case .tlsRequired: "its setting tls is required: give this node tls-cert, tls-key and tls-ca"
        }
    }
}

package enum HelloReply: Equatable, Sendable {
    /// The version to speak from here on, and the accepting side's own hello.
    case accepted(version: UInt16, Hello)
    case refused(HandshakeRefusal)
}

/// Handshake frames: the codec. Who is let in is `HandshakePolicy`'s.
package enum Handshake {
    /// A hello is small; a stranger must not make a node allocate more than this before it is known.
    package static let maxFrameBytes = 4096

    static let magic: [UInt8] = Array("SYNC".utf8)
    package static let clusterIDBytes = 16
    /// The cluster id of a node that belongs to no cluster yet.
    package static let noCluster = [UInt8](repeating: 0, count: clusterIDBytes)
    static let maxNameBytes = 255

    package static func encode(_ hello: Hello, into writer: inout ByteWriter) throws(WireError) {
        let start = PeerFrame.begin(.hello, into: &writer)
        hello.encode(into: &writer)
        try PeerFrame.finish(.hello, start, into: &writer, maxFrameBytes: maxFrameBytes)
    }

    package static func encode(_ reply: HelloReply, into writer: inout ByteWriter) throws(WireError) {
        let start = PeerFrame.begin(.helloReply, into: &writer)
        writer.raw(magic)
        switch reply {
        case .accepted(let version, let hello):
            writer.u8(0)
            writer.u16(version)
            hello.encode(into: &writer)
        case .refused(let refusal):
            refusal.encode(into: &writer)
        }
        try PeerFrame.finish(.helloReply, start, into: &writer, maxFrameBytes: maxFrameBytes)
    }

    package static func decodeHello(_ header: FrameHeader, body: [UInt8]) throws(WireError) -> Hello {
        guard header.type == .hello else { throw .unexpectedFrame(header.type) }
        try PeerFrame.check(header, body: body)
        do throws(DecodingError) {
            var reader = ByteReader(body)
            let hello = try Hello(decoding: &reader)
            // Bytes after it are fields that a newer version added; the version negotiated is one that both know.
            return hello
        } catch {
            throw .malformed(error)
        }
    }

    package static func decodeReply(_ header: FrameHeader, body: [UInt8]) throws(WireError) -> HelloReply {
        guard header.type == .helloReply else { throw .unexpectedFrame(header.type) }
        try PeerFrame.check(header, body: body)
        do throws(DecodingError) {
            var reader = ByteReader(body)
            guard try reader.raw(magic.count) == magic else { throw DecodingError.invalidValue(what: "magic") }
            let tag = try reader.u8()
            guard tag == 0 else { return .refused(try HandshakeRefusal(tag: tag, decoding: &reader)) }
            let version = try reader.u16()
            return .accepted(version: version, try Hello(decoding: &reader))
        } catch {
            throw .malformed(error)
        }
    }
}

extension Hello {
    fileprivate func encode(into writer: inout ByteWriter) {
        invariant(clusterID.count == Handshake.clusterIDBytes, "a cluster id has sixteen bytes")
        writer.raw(Handshake.magic)
        writer.u16(minVersion)
        writer.u16(maxVersion)
        writer.raw(clusterID)
        writer.nodeID(node)
        writer.text(nodeName)
        writer.u64(incarnation)
        writer.u64(nonce)
        writer.u64(configuration)
        writer.text(clientAddress)
        writer.text(httpAddress)
        writer.u32(shardCount)
        writer.u8(served)
        writer.put(peerAddress, mapVersion, target)
    }

    fileprivate init(decoding reader: inout ByteReader) throws(DecodingError) {
        guard try reader.raw(Handshake.magic.count) == Handshake.magic else { throw .invalidValue(what: "magic") }
        minVersion = try reader.u16()
        maxVersion = try reader.u16()
        guard minVersion <= maxVersion else { throw .invalidValue(what: "versions") }
        clusterID = try reader.raw(Handshake.clusterIDBytes)
        node = try reader.nodeID()
        nodeName = try reader.text(limit: Handshake.maxNameBytes, "node name")
        guard !nodeName.isEmpty else { throw .invalidValue(what: "node name") }
        incarnation = try reader.u64()
        nonce = try reader.u64()
        configuration = try reader.u64()
        clientAddress = try reader.text(limit: Handshake.maxNameBytes, "client address")
        httpAddress = try reader.text(limit: Handshake.maxNameBytes, "http address")
        shardCount = try reader.u32()
        served = (try? reader.u8()) ?? .max
        if maxVersion >= ClusterMap.peerVersion {
            peerAddress = try reader.text(limit: Registration.maxAddressBytes, "peer address")
            mapVersion = try reader.position("map version")
            target = try reader.read()
        }
        // Only the map knows which other ids belong to a name.
        guard mapVersion > 0 || node == NodeID(name: nodeName) else { throw .invalidValue(what: "node id") }
    }
}

extension HandshakeRefusal {
    fileprivate func encode(into writer: inout ByteWriter) {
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
        }
    }

    fileprivate init(tag: UInt8, decoding reader: inout ByteReader) throws(DecodingError) {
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
        default: throw .unknownTag(what: "refusal", value: UInt64(tag))
        }
    }
}
