// SPDX-License-Identifier: Apache-2.0
import SynclineCStageCounts

/// `stage-bench set|publish|lock TOGETHER COUNT [counts]`: carries out so many replicated operations for a profiler of
/// instructions, or counts references and allocations itself; `benchmarks/stages` makes a table of both.
@main
struct StageBench {
    static func main() throws {
        let arguments = CommandLine.arguments
        guard arguments.count >= 4, let workload = Workload(rawValue: arguments[1]),
            let together = Int(arguments[2]), let count = Int(arguments[3]), together > 0, count >= together
        else {
            print("usage: stage-bench set|publish|lock TOGETHER COUNT [counts]")
            return
        }
        let cluster = try StageCluster()
        guard arguments.last == "counts" else { return workload.run(on: cluster, together: together, count: count) }
        let before = Self.counts
        workload.run(on: cluster, together: together, count: count)
        for (stage, (after, before)) in zip(Stage.allCases, zip(Self.counts, before)) {
            print("\(stage)\t\(after.retains - before.retains)\t\(after.mallocs - before.mallocs)\t\(stage.text)")
        }
    }

    private static var counts: [(retains: UInt64, mallocs: UInt64)] {
        Stage.allCases.map { (stage_retains(Int32($0.rawValue)), stage_mallocs(Int32($0.rawValue))) }
    }
}
