// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePlacementCore
import SynclinePrimitives

/// The end of a snapshot of 0.1.0, whose two releases chose the lowest version that held what a shard had used.
struct EarlySnapshot {
    /// Version 3 has added the rules, 4 principals, 5 the cluster map, and 6 transactions.
    static let versions: ClosedRange<UInt8> = 2...6

    private(set) var rules = RuleSet.firstRelease
    private(set) var calendar = ClusterCalendar()
    private(set) var access = AccessState()
    private(set) var cluster = ClusterState()
    /// Whether they follow these fields.
    let hasTransactions: Bool

    init(version: UInt8, decoding reader: inout ByteReader) throws(DecodingError) {
        hasTransactions = version == 6
        guard version >= 3 else { return }
        (rules, calendar) = try (reader.read(), ClusterCalendar(decoding: &reader))
        if version == 4 { access = try reader.read() }
        guard version >= 5 else { return }
        access = try reader.read() as AccessState? ?? AccessState()
        cluster = try ClusterState(map: reader.read())
    }
}
