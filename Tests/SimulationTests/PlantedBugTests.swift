// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineSimulator
import SynclineTestSupport
import Testing

/// The simulator has to find classic bugs: otherwise its silence would mean nothing.
@Suite("Planted bugs", .deep, .enabled(if: PlantedBug.isAvailable, "make test-deep runs it"))
struct PlantedBugTests {
    @Test("is found by the checker of its rule", arguments: PlantedBug.all.map(\.name))
    func isFound(_ name: String) throws {
        let bug = try #require(PlantedBug.named(name))
        let outcome = try SimulatorBinary.run(
            ["--scenario", bug.scenario, "--planted", bug.name, "--seeds", "\(bug.seeds)"]
        )
        #expect(outcome.status == 1, "not found in \(bug.seeds) seeds")
        let violation = outcome.output.split(separator: "\n").first { $0.hasPrefix("violation: ") } ?? ""
        let checkers = [bug.checker] + bug.others
        #expect(checkers.contains { violation.hasPrefix("violation: \($0.rawValue) ") }, "\(violation)")
    }
}
