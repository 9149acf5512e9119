// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineClientCommands

@Suite("The ports of local clusters")
struct LocalPortTests {
    @Test("two clusters get different ports, although neither has started a node")
    func reservation() throws {
        let first = try LocalPorts.reserveBase()
        #expect(try LocalPorts.reserveBase() != first)
    }
}
