// SPDX-License-Identifier: Apache-2.0
import SynclineSimulator
import SynclineTestSupport
import Testing

@Suite("Simulation in the tests' own build")
struct FirstSeedTests {
    @Test(
        "the first seeds pass the assertions of a debug build",
        arguments: 1...SimulatorBinary.number("SYNCLINE_SIM_SEEDS", default: 3)
    )
    func firstSeeds(_ seed: UInt64) {
        #expect(Simulation(SimulationOptions(seed: seed, scenario: .mix)).run().violation == nil)
    }
}
