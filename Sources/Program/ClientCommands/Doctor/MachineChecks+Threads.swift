// SPDX-License-Identifier: Apache-2.0
import SynclineCommandSupport

/// The shares of a core that a node's threads have used.
struct ThreadLoad {
    /// The share from which a thread counts as full. docs/OPERATING.md lists it too.
    private static let fullShare = 0.85

    let loops: Double
    let ioThreads: Double
    let hasIOThreads: Bool

    var percent: Int { Int(min(1, max(loops, ioThreads)) * 100) }

    /// The setting to raise, if any. More loops divide the batches, so they come last.
    var wantedSetting: String? {
        guard max(loops, ioThreads) >= Self.fullShare else { return nil }
        return hasIOThreads && loops > ioThreads ? "loops" : "io-threads"
    }
}

extension ThreadLoad {
    init?(_ node: NodeSample, since earlier: ClusterSurvey) {
        guard let count = node.metrics["io_threads"], let (used, seconds) = node.growth(since: earlier), seconds > 0
        else { return nil }
        self.init(
            loops: (used["loop_processor_seconds_total"] ?? 0) / seconds,
            ioThreads: (used["io_thread_processor_seconds_total"] ?? 0) / seconds,
            hasIOThreads: count > 0
        )
    }
}

extension MachineChecks {
    var threads: [Finding] {
        judge(.threads, "processor time of threads") {
            ThreadLoad($0, since: earlier)
        } problem: { name, load in
            load.wantedSetting.map {
                (
                    .warning,
                    "The threads of \(name) for \(load.loops > load.ioThreads ? "shards" : "connections") "
                        + "are \(load.percent) % busy.",
                    "Raise \($0) if the machine has a free core."
                )
            }
        } summary: {
            "The busiest threads use \($0.map(\.percent).max() ?? 0) % of their cores."
        }
    }
}
