// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
package import SynclineServices

extension ClusterNode.State: Worded {
    package var word: String { "\(self)" }
}

extension ClusterGrowth {
    static let members: [Member<Self>] = [
        Member("moves", \.moves),
        Member("slots", \.slots, "The parts into which the keys of the cache are divided."),
        Member("warnings", \.warnings, "The risks of zones, and the reasons why replicas are not replaced."),
    ]
}

extension ClusterGrowth.Move: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Move")
    private static let members: [Member<Self>] = [
        Member("shard", \.shard), Member("arriving", \.arriving), Member("leaving", \.leaving),
        Member("percent", \.percent, "The share of its replica that the receiving node has."),
        Member("waits_for", \.waitsFor, "The obstacle, as text for people. It may change."),
    ]
}

extension ClusterGrowth.SlotView: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "Slot")
    private static let members: [Member<Self>] = [
        Member("slot", \.place.slot),
        Member("shard", { $0.place.shard(at: SlotPlace.end - 1) }, "The shard that has the keys, or the last of them."),
        Member(
            "moving_to",
            { $0.place.isMoving ? $0.place.target : nil },
            "The shard that is taking the keys, or null."
        ),
        Member("wanted", \.wanted, "The shard in which the keys are to be."),
    ]
}

extension ZoneRisk: ReplyFormatted {
    static let view = ReplyFormat.record(members, named: "ZoneRisk")
    private static let members: [Member<Self>] = [
        Member("zone", \.zone.description),
        Member("shards", \.shards, "The shards that would have no majority without the zone."),
    ]
}

extension UpgradeState: ReplyFormatted {
    package static let view = ReplyFormat.record(members, named: "Upgrade")
    private static let members: [Member<Self>] = [
        Member("level", \.level),
        Member(
            "newest_level",
            { _ in ClusterMap.newestLevel },
            "The newest feature level of the asked node's program."
        ),
        Member("waits_for", \.waitsFor, "The obstacle, as text for people. It is null at the newest feature level."),
        .named("nodes", ReplyFormat.record(node).list.of(\.nodes)),
    ]
    private static let node: [Member<Node>] = [
        Member("name", \.name), Member("version", \.version), Member("level", \.level),
    ]
}

extension Roster: ReplyFormatted {
    package static let view = ReplyFormat.record(members)
    private static let members: [Member<Self>] = [
        Member("cluster_id", \.clusterID), Member("state", \.state),
        .named("nodes", ReplyFormat.record(node).list.of(\.nodes)),
    ]
    private static let node: [Member<MemberStatus>] = [
        Member("name", \.name), Member("address", \.clientAddress), Member("state", \.membership),
        Member("connected", { $0.isSelf || $0.isConnected }), Member("serve", { $0.served?.names }),
    ]
}
