// SPDX-License-Identifier: Apache-2.0
import SynclineSimulator
import SynclineTestSupport
import Testing

/// The simulator has to find classic bugs: otherwise its silence would mean nothing.
@Suite("Planted bugs", .tags(.deep), .tiered, .enabled(if: PlantedBug.isAvailable, "make test-deep runs it"))
struct PlantedBugTests {
    /// The search begins at the seed that found the bug last. Most changes to the server change every run, and it then
    /// goes on from there.
    @Test(
        "is found by the checker of its rule, on a seed that is clean without it",
        arguments: PlantedBug.all.map(\.name)
    )
    func isFound(_ name: String) throws {
        let bug = try #require(PlantedBug.named(name))
        let outcome = try SimulatorBinary.run([
            "--scenario", bug.scenario, "--planted", bug.name, "--first", "\(bug.knownSeed)", "--seeds", "\(bug.seeds)",
            "--brief",
        ])
        let found = try #require(
            outcome.output.firstMatch(of: /violation: (\S+) (?:.*\n)+?replay: .* --seed (\d+)/),
            "not found in \(bug.seeds) seeds"
        )
        #expect(([bug.checker] + bug.others).contains { $0.rawValue == found.1 }, "\(found.0)")
        let without = try SimulatorBinary.run(["--scenario", bug.scenario, "--seed", String(found.2), "--brief"])
        #expect(without.status == 0, "\(without.output)")
    }
}
