// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineClientCommands

@Suite("syncline doctor: busy threads")
struct ThreadLoadTests {
    @Test("more loops are advised only where I/O threads have not helped")
    func advice() {
        let loads = [(0.8, 0.8, false), (0.9, 0.1, false), (0.1, 0.9, false), (0.5, 0.9, true), (0.9, 0.5, true)]
        let settings = loads.map { ThreadLoad(loops: $0, ioThreads: $1, hasIOThreads: $2).wantedSetting }
        #expect(settings == [nil, "io-threads", "io-threads", "io-threads", "loops"])
    }
}
