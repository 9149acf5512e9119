// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore

/// The check of the shards in which the cache's keys are.
enum KeyChecks {
    static func findings(_ newest: NodeSample, _ survey: ClusterSurvey, earlier: ClusterSurvey) -> [Finding] {
        let check = Finding.Check.keys
        let (slots, settings) = (newest.status.slots, newest.status.settings)
        let message = "The keys are \(slots.whereabouts)."
        let active = newest.status.nodes.count { $0.membership == "active" }
        let wanted = Set(slots.map(\.wanted))
        let spreading = "'syncline cluster set key-shards=\(slots.count)'"
        guard newest.status.level >= ClusterMap.pieceLevel else { return [check.ok(message)] }
        if wanted.count == 1, slots.count > 1, let leader = wanted.first.flatMap(newest.shard)?.leader,
            let load = survey[leader].flatMap({ ThreadLoad($0, since: earlier) }), load.wantedSetting == "loops"
        {
            let remedy = "Let all nodes share the work with \(spreading), unless most of it is transactions."
            return [check.found(.warning, [leader], "\(message) Its leader has a full core.", remedy: remedy)]
        }
        if settings.keyShards != 0, wanted.count < slots.count, wanted.count * Int(settings.replicas) < active {
            let remedy = "Spread them with \(spreading), if the store needs more room."
            return [check.found(.warning, [], "\(message) So not all \(active) nodes can hold keys.", remedy: remedy)]
        }
        // It is no warning, since an upgrade must not change the doctor's exit status.
        let mayGather =
            settings.keyShards == 0 && wanted.count > 1 && active <= settings.replicas
            && newest.metrics["cache_memory_connected"] ?? 0 == 0
        let advice = "Each node holds them all, so transactions are faster after 'syncline cluster set key-shards=1'."
        return [check.found(.ok, [], message, remedy: mayGather ? advice : nil)]
    }
}
