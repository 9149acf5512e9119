// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineWire

/// Says whose data a directory holds.
package struct NodeIdentity: Equatable, Sendable {
    /// Sixteen bytes.
    package var clusterID: [UInt8]
    package var nodeName: String
    package var shardCount: UInt32
    /// The number of times that the directory was opened.
    package var incarnation: UInt64
    /// A number drawn at each opening, to tell two copies of one directory apart.
    package var nonce: UInt64
    /// No setting can change this after the first start.
    package var configuration: ClusterConfiguration
    /// Whether the first log segment was made: from then on a missing log is an error, not a new node.
    var hasLog: Bool
    /// A restored cluster keeps its id. This tells it from the original, and from other restores.
    package var restoreID: UInt64?
    /// The id that the cluster map has for the node. It is set from level 2 on, and only then is the file written in a
    /// form that the programs of level 1 refuse.
    package var member: NodeID?
    /// The node has left the cluster or was removed from it.
    package var isRemoved: Bool = false

    package var node: NodeID { member ?? NodeID(name: nodeName) }

    /// The hash on which nodes must agree to talk to each other.
    package var configurationHash: UInt64 {
        restoreID.map { StableHash.combine(configuration.hash, $0) } ?? configuration.hash
    }
}

extension NodeIdentity {
    static let format = ChecksummedFile(magic: "SYNCNODE", version: 3, name: "an identity file")
    private static let maxMembers = 1024
    private static let maxQuotas = 64

    func encoded() -> [UInt8] {
        Self.format.encode { writer in
            writer.raw(clusterID)
            writer.text(nodeName)
            writer.u32(shardCount)
            writer.u64(incarnation)
            writer.u64(nonce)
            writer.varint(UInt64(configuration.names.count))
            for name in configuration.names { writer.text(name) }
            writer.u32(configuration.copies)
            writer.varint(UInt64(configuration.quotas.count))
            for quota in configuration.quotas { writer.u64(quota) }
            writer.bool(hasLog)
            if let member {
                writer.put(Fixed(restoreID ?? 0), restoreID != nil, member, isRemoved)
            } else if let restoreID {
                writer.u64(restoreID)
            }
        }
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        clusterID = try reader.raw(16)
        nodeName = try reader.text(limit: 255, "node name")
        shardCount = try reader.u32()
        incarnation = try reader.u64()
        nonce = try reader.u64()
        let count = try reader.count(limit: Self.maxMembers, "members")
        var names: [String] = []
        for _ in 0..<count { names.append(try reader.text(limit: 255, "member")) }
        let copies = try reader.u32()
        var quotas: [UInt64] = []
        for _ in 0..<(try reader.count(limit: Self.maxQuotas, "quotas")) { quotas.append(try reader.u64()) }
        configuration = ClusterConfiguration(names: names, copies: copies, quotas: quotas)
        hasLog = try reader.bool()
        if !reader.isAtEnd { restoreID = try reader.u64() }
        guard !reader.isAtEnd else { return }
        if try !reader.bool() { restoreID = nil }
        member = try NodeID(decoding: &reader)
        isRemoved = try reader.bool()
    }

    /// The cluster id in hexadecimal.
    package var clusterText: String { Self.hex(clusterID) }

    static func hex(_ bytes: [UInt8]) -> String { bytes.map { padded($0, to: 2, radix: 16) }.joined() }
}
