// SPDX-License-Identifier: Apache-2.0
package import SynclinePlacementCore
package import SynclinePrimitives

/// What a node asks in place of a hello when it has no link: it has no cluster yet, or has lost its peers' addresses.
/// The connection carries one question and one answer.
package enum DiscoveryRequest: Sendable, Equatable {
    /// A member sends its map along if that is newer than this version.
    case who(mapVersion: UInt64)
    case found(BootstrapRequest)
    case join(clusterID: [UInt8], ticket: [UInt8], Registration)
}

package enum DiscoveryAnswer: Sendable, Equatable {
    case empty(EmptyNode)
    case member(MemberInfo)
    case founding(BootstrapReply)
    case cluster(ClusterAnswer)
    /// The node cannot answer, for the reason given. It may be asked again.
    case declined(String)
}

/// A member says this about itself and its cluster.
package struct MemberInfo: FieldList, Sendable, Equatable {
    package static let vacant = MemberInfo()

    package var clusterID: [UInt8] = Handshake.noCluster
    package var restoreID: UInt64?
    package var node: NodeID = NodeID(0)
    package var incarnation: UInt64 = 0
    package var peerAddress: String = ""
    package var configuration: ClusterConfiguration = ClusterConfiguration(names: [], copies: 1)
    /// The cluster map. It is nil at feature level 1, and if the asker's map is as new.
    package var map: ClusterMap?

    package init() {}

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        var (names, copies, quotas) = (configuration.names, configuration.copies, configuration.quotas)
        try coder.bytes(&clusterID, limit: Handshake.clusterIDBytes)
        try coder.field(&restoreID)
        try coder.field(&node)
        try coder.field(&incarnation)
        try coder.field(&peerAddress)
        try coder.field(&names)
        try coder.number(&copies)
        try coder.field(&quotas)
        try coder.field(&map)
        configuration = ClusterConfiguration(names: names, copies: copies, quotas: quotas)
        // The asker writes these into its identity, which it must be able to read again.
        let fits =
            names.count <= PlacementLimits.members && names.allSatisfy { $0.utf8.count <= Handshake.maxNameBytes }
            && quotas.count <= BootstrapTerms.maxQuotas
        try coder.require(fits && clusterID.count == Handshake.clusterIDBytes && map?.isFormed != false, "member")
    }
}

/// Both frames begin with the sender's name, which its certificate must have. Bytes after the known fields are ignored,
/// so that a later version can add some.
package enum DiscoveryFrame {
    /// A size in which a bootstrap plan of the most founders fits. Only an empty node takes so much from an unknown
    /// sender.
    package static let maxQuestionBytes: Int = 256 << 10
    /// The largest map fits.
    package static let maxAnswerBytes: Int = 4 << 20

    package static func encode(_ discovery: DiscoveryRequest, from name: String) throws(WireError) -> [UInt8] {
        try encode(.discovery, name, discovery, limit: maxQuestionBytes)
    }

    package static func encode(_ answer: DiscoveryAnswer, from name: String) throws(WireError) -> [UInt8] {
        try encode(.discoveryAnswer, name, answer, limit: maxAnswerBytes)
    }

    package static func decodeDiscovery(_ header: FrameHeader, body: [UInt8]) throws(WireError) -> (
        String, DiscoveryRequest
    ) {
        try decode(.discovery, header, body)
    }

    package static func decodeAnswer(_ header: FrameHeader, body: [UInt8]) throws(WireError) -> (
        String, DiscoveryAnswer
    ) {
        try decode(.discoveryAnswer, header, body)
    }

    private static func encode(
        _ type: FrameType,
        _ name: String,
        _ content: some ByteEncodable,
        limit: Int
    ) throws(WireError) -> [UInt8] {
        var writer = ByteWriter()
        let start = PeerFrame.begin(type, into: &writer)
        writer.put(name, content)
        try PeerFrame.finish(type, start, into: &writer, maxFrameBytes: limit)
        return writer.bytes
    }

    private static func decode<Content: ByteCodable>(
        _ type: FrameType,
        _ header: FrameHeader,
        _ body: [UInt8]
    ) throws(WireError) -> (String, Content) {
        guard header.type == type else { throw .unexpectedFrame(header.type) }
        try PeerFrame.check(header, body: body)
        do throws(DecodingError) {
            var reader = ByteReader(body)
            return (try reader.text(limit: Handshake.maxNameBytes, "node name"), try reader.read())
        } catch {
            throw .malformed(error)
        }
    }
}

extension DiscoveryRequest: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        // 0.14.0 would keep a map with zones from an asker that names no level.
        case .who(let version): writer.put(Byte(1), version, ClusterMap.newestLevel)
        case .found(let request): writer.put(Byte(2), request)
        case .join(let cluster, let ticket, let own): writer.put(Byte(3), Blob(cluster), Blob(ticket), own)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1:
            self = try .who(mapVersion: reader.read())
            _ = try reader.varint()
        case 2: self = try .found(reader.read())
        case 3:
            self = try .join(
                clusterID: reader.blob(limit: Handshake.clusterIDBytes),
                ticket: reader.blob(limit: ClusterNode.ticketBytes),
                reader.read()
            )
        case let tag: throw .unknownTag(what: "inquiry", value: UInt64(tag))
        }
    }
}

extension DiscoveryAnswer: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .empty(let node): writer.put(Byte(1), node)
        case .member(let card): writer.put(Byte(2), card)
        case .founding(let reply): writer.put(Byte(3), reply)
        case .cluster(let answer): writer.put(Byte(4), answer)
        case .declined(let reason): writer.put(Byte(5), reason)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .empty(reader.read())
        case 2: self = try .member(reader.read())
        case 3: self = try .founding(reader.read())
        case 4: self = try .cluster(reader.read())
        case 5: self = try .declined(reader.read())
        case let tag: throw .unknownTag(what: "answer to an inquiry", value: UInt64(tag))
        }
    }
}
