// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("The dashboard", .serialized, .needsScriptTools)
    struct Dashboard {
        @Test("one node reports on all nodes, finds every lock and moves any leader")
        func routes() throws { try runScript("cluster_routes.py") }

        @Test(
            "a real browser shows what the API says, and acts only after it has asked",
            .enabled(if: Installation.find("chromium") != nil, "needs chromium")
        )
        func page() throws { try runScript("dashboard.py") }
    }
}
