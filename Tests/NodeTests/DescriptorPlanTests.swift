// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineNode
@testable import SynclineSettings

@Suite("File descriptors")
struct DescriptorPlanTests {
    private let settings: Settings

    init() throws { settings = try Settings.resolve(flags: ["--max-clients", "500"], environment: [:]) }

    @Test("where there is room for all, max-clients holds")
    func enough() {
        let plan = DescriptorPlan(limit: 20_000, settings: settings)
        #expect(plan.clients == 500)
        #expect(plan.httpConnections == 2_000)
        #expect(plan.bodyFiles == 128)
        #expect(plan.wantedLimit == nil)
    }

    @Test("max-http-connections may have all that max-clients leaves")
    func manyWorkers() throws {
        let flags = ["--max-clients", "500", "--max-http-connections", "15000"]
        let plan = DescriptorPlan(limit: 20_000, settings: try Settings.resolve(flags: flags, environment: [:]))
        #expect(plan.clients == 500 && plan.httpConnections == 15_000)
    }

    @Test("clients leave room for the log, the other nodes and health checks", arguments: [200, 256, 512, 700])
    func few(limit: Int) throws {
        let plan = DescriptorPlan(limit: limit, settings: settings)
        #expect(plan.clients > 0 && plan.clients < 500)
        #expect(plan.httpConnections > 0)
        #expect(plan.clients + plan.httpConnections + plan.bodyFiles + 64 <= limit)
        let wanted = try #require(plan.wantedLimit)
        #expect(DescriptorPlan(limit: wanted, settings: settings).clients == 500)
    }

    @Test("a limit below what the node needs for itself still lets somebody connect")
    func hardlyAny() {
        let plan = DescriptorPlan(limit: 64, settings: settings)
        #expect(plan.clients > 0 && plan.httpConnections > 0)
    }
}
