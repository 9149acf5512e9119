// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineTestSupport
import Testing

@Suite("Replay", .tags(.slow, .seeds), .tiered)
struct ReplayTests {
    @Test(
        "the same seeds give the same trace hashes in two processes",
        arguments: ["mix", "trouble", "membership", "commits-redis", "rounds"]
    )
    func sameTrace(scenario: String) throws {
        let arguments = ["--scenario", scenario, "--seeds", "3", "--trace"]
        let first = try SimulatorBinary.run(arguments)
        let second = try SimulatorBinary.run(arguments)
        #expect(first.status == 0, "\(first.output)")
        #expect(traces(first).count == 3)
        #expect(traces(first) == traces(second))
    }

    @Test("other seeds give other traces")
    func otherTrace() throws {
        let outcome = try SimulatorBinary.run(["--seeds", "3", "--scenario", "calm", "--trace"])
        #expect(Set(traces(outcome).map { $0.suffix(16) }).count == 3)
    }

    @Test("several jobs find what one finds")
    func jobs() throws {
        let one = try SimulatorBinary.run(["--seeds", "4", "--scenario", "calm", "--trace"])
        let two = try SimulatorBinary.run(["--seeds", "4", "--scenario", "calm", "--trace", "--jobs", "2"])
        #expect(traces(one).sorted() == traces(two).sorted())
    }

    @Test("an unknown scenario or bug is refused with the way to the list")
    func refusals() throws {
        for arguments in [["--scenario", "nonsense"], ["--planted", "nonsense"], ["--jobs", "0"]] {
            #expect(try SimulatorBinary.run(arguments).status != 0)
        }
        #expect(try SimulatorBinary.run(["--list"]).output.contains("stale-read"))
    }

    private func traces(_ outcome: SimulatorBinary.Outcome) -> [Substring] {
        outcome.output.split(separator: "\n").filter { $0.contains(" trace ") }
    }
}
