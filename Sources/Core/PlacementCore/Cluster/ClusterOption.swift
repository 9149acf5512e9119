// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The settings that belong to the cluster and not to a node, and that an operator changes while it runs.
package enum ClusterOption: UInt8, ByteCodable, Sendable, CaseIterable {
    /// The number of replicas of each shard, as far as there are nodes.
    case replicas = 0
    /// With 0 the driver moves only what a repair needs.
    case moves = 1
    /// The most replicas that may be on their way to one node.
    case movesIn = 2
    /// The most replicas that may be on their way off one node.
    case movesOut = 3
    /// A node sends this many bytes of snapshots to learners in a second.
    case moveBytes = 4
    /// A node is replaced after this many milliseconds of silence, and with 0 never.
    case replaceAfter = 5
    /// The number of shards that are to have the cache's keys. With 0 the cluster chooses.
    case keyShards = 6

    /// The options that every map lists. A map has further ones only from feature level 7 on, once one is set.
    static let first = allCases.prefix(6)

    package var range: ClosedRange<UInt64> {
        switch self {
        case .replicas: 1...9
        case .moves: 0...1
        case .movesIn, .movesOut: 1...64
        case .moveBytes: (1 << 20)...(1 << 40)
        case .replaceAfter: 0...2_592_000_000
        case .keyShards: 0...UInt64(PlacementLimits.shards)
        }
    }

    var initial: UInt64 {
        switch self {
        case .replicas: 3
        case .moves: 1
        case .movesIn, .movesOut: 2
        case .moveBytes: 64 << 20
        case .replaceAfter: 600_000
        case .keyShards: 0
        }
    }
}

/// One option with the value that it is to have.
package struct ClusterSetting: ByteCodable, Sendable, Equatable {
    package let option: ClusterOption
    package let value: UInt64

    package init(_ option: ClusterOption, _ value: UInt64) { (self.option, self.value) = (option, value) }

    package func encode(into writer: inout ByteWriter) { writer.put(option, value) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read(), reader.read())
    }
}
