// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineClientCommands

@Suite("The demo's ports")
struct DemoPortTests {
    @Test("two demos get different ports, although neither has started a node")
    func reservation() throws {
        let first = try DemoCluster.reserveBase()
        #expect(try DemoCluster.reserveBase() != first)
    }
}
