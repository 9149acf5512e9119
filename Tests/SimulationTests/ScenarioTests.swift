// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineSimulator
import SynclineTestSupport
import Testing

/// Whole clusters under faults. A failure names the command that replays its seed.
@Suite("Simulation", .tiered)
struct ScenarioTests {
    /// The seeds of one scenario so far, and how often they have taken each rare path.
    private struct Search {
        let plan: SearchPlan
        let first: UInt64
        var seeds = 0
        var hits: [String: Int] = [:]

        subscript(probe: Probe) -> Int { hits["\(probe)", default: 0] }

        var missed: [Probe] { plan.reaches.filter { self[$0] == 0 } }

        /// Whether more than a tenth of the keys' histories were judged by their versions alone.
        var givesUpOften: Bool { 10 * self[.historyTooLarge] > self[.historySearched] }

        /// The seeds run in a process of their own, so that debug tests can use the optimised simulator.
        mutating func run(seeds count: Int) throws {
            let outcome = try SimulatorBinary.run([
                "--scenario", plan.scenario, "--first", "\(first + UInt64(seeds))", "--seeds", "\(count)",
                "--jobs", "\(ProcessInfo.processInfo.activeProcessorCount)", "--keep-going",
            ])
            let lines = outcome.output.split(separator: "\n")
            let status = outcome.status
            try #require(status == 0, "\(lines.filter { $0.hasPrefix("violation: ") || $0.hasPrefix("replay: ") })")
            seeds += count
            for probe in try #require(lines.first { $0.hasPrefix("probes: ") }).matches(of: /(\w+) (\d+)/) {
                hits[String(probe.1), default: 0] += try #require(Int(probe.2))
            }
            for (probe, count) in plan.hitsPerSeed { #expect(self[probe] == count * seeds, "\(probe)") }
        }
    }

    @Test("the first seeds of every scenario break no rule", .tags(.slow, .seeds), arguments: SearchPlan.all)
    func firstSeeds(_ plan: SearchPlan) throws {
        var search = Search(plan: plan, first: 1)
        try search.run(seeds: min(3, plan.seeds))
    }

    @Test("fresh seeds break no rule, and take the rare paths", .tags(.deep, .seeds), arguments: SearchPlan.all)
    func freshSeeds(_ plan: SearchPlan) throws {
        var search = Search(plan: plan, first: SimulatorBinary.number("SYNCLINE_FIRST_SEED", default: 1))
        try search.run(seeds: plan.seeds)
        // The search is as long as its probes need, so that it does not depend on where it begins.
        while !search.missed.isEmpty || search.givesUpOften, search.seeds < 10 * plan.seeds { try search.run(seeds: 4) }
        #expect(search.missed == [], "\(search.seeds) seeds from \(search.first) never take these paths.")
        let histories = "\(search[.historyTooLarge]) of \(search[.historySearched]) histories were too large to search"
        if search.givesUpOften { Issue.record("\(histories).") }
        print("In \(search.seeds) seeds of \(plan.scenario), \(histories).")
    }

    @Test("every scenario has a test")
    func coverage() { #expect(Scenario.all.map(\.name).sorted() == SearchPlan.all.map(\.scenario).sorted()) }
}
