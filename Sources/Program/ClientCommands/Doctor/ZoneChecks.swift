// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport
import SynclinePorts

/// The checks of the shards' spread over the zones.
enum ZoneChecks {
    static func findings(_ status: NodeSample.Status, shards: [ShardQuorum]) -> [Finding] {
        let check = Finding.Check.zones
        let zones = Set(status.nodes.compactMap(\.zone)).sorted()
        guard !zones.isEmpty else { return [check.found(.skipped, [], "No node has a zone.")] }
        func names(in zone: String?) -> [String] {
            status.nodes.filter { $0.zone == zone && $0.membership == "active" }.map(\.name)
        }
        let unzoned = names(in: nil)
        let remedy =
            if zones.count(where: { !names(in: $0).isEmpty }) + unzoned.count < 3 {
                "Bring the lost zone back or add nodes, so that three zones have active ones."
            } else if status.settings.replicas < 3 {
                "Keep three replicas with 'syncline cluster set replicas=3'."
            } else if !status.settings.moves {
                "Let the replicas move with 'syncline cluster set moves=on'."
            } else {
                "Follow the moves with 'syncline cluster status'. No zone may have to hold half of the replicas."
            }
        var findings = status.zoneRisks.map { risk in
            let message = ZoneWarnings.risk(of: risk.zone, shards: risk.shards)
            return check.found(.warning, names(in: risk.zone), message, remedy: remedy)
        }
        // The map knows nothing of links, or of nodes that have just failed.
        for zone in zones {
            let nodes = status.nodes.filter { $0.zone == zone }.map(\.name)
            let named = status.zoneRisks.first { $0.zone == zone }?.shards ?? []
            let weak = shards.filter { !named.contains($0.shard) && !$0.survives(lossOf: nodes) }.map(\.shard)
            guard !weak.isEmpty else { continue }
            let next = "Repair the links and the replicas that the check 'quorum' names."
            findings.append(check.found(.warning, nodes, ZoneWarnings.risk(of: zone, shards: weak), remedy: next))
        }
        if !unzoned.isEmpty {
            let next = "Restart these nodes one at a time with --zone."
            findings.append(check.found(.warning, unzoned, ZoneWarnings.missing(on: unzoned), remedy: next))
        }
        let members = zones.map { "\($0) (\(counted(names(in: $0).count, "node")))" }
        return findings.or(check.ok("Every shard would survive the loss of any one zone: \(members.listed)."))
    }
}
