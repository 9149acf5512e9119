// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
package import SynclinePrimitives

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
    /// The bits of the services that the node's ports take.
    package var served: UInt8
    /// Peers reach the node at this `host:port`.
    package var peerAddress: String = ""
    /// The node's version of the cluster map, which is zero at level 1.
    package var mapVersion: UInt64 = 0
    /// The dialling side means this node. The address of one that is gone may be another's.
    package var target: NodeID?
    package var lineage: Lineage = Lineage()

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

package enum HelloReply: Equatable, Sendable {
    /// The version to speak from here on, and the accepting side's own hello.
    case accepted(version: UInt16, Hello)
    case refused(HandshakeRefusal)
}

/// Handshake frames: the codec. Who is let in is `HandshakePolicy`'s.
package enum Handshake {
    /// A hello is small; a sender must not make a node allocate more than this before it is known.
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
        writer.put(peerAddress, mapVersion, target, lineage)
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
        served = .max
        // That is enough of an older program's hello to refuse it with a reason.
        guard maxVersion >= PeerVersion.previous else { return }
        served = try reader.u8()
        peerAddress = try reader.text(limit: Registration.maxAddressBytes, "peer address")
        mapVersion = try reader.position("map version")
        target = try reader.read()
        lineage = try reader.read()
        // Only the map knows which other ids belong to a name.
        guard mapVersion > 0 || node == NodeID(name: nodeName) else { throw .invalidValue(what: "node id") }
    }
}
