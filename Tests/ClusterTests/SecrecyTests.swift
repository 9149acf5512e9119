// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Secrets, users' text and the audit", .serialized, .needsScriptTools)
    struct Secrecy {
        static let needsRedis = ConditionTrait.enabled(
            if: Installation.find("redis-server") != nil,
            "needs redis-server"
        )

        @Test("control characters, markup and formulas in names are shown as text")
        func usersText() throws { try runScript("users_text.py") }

        @Test("audit verify finds gaps and edits in the logs of real nodes")
        func audit() throws { try runScript("audit_chain.py") }

        @Test("a misplaced secret is never repeated, and Redis' password follows its file", needsRedis)
        func settings() throws { try runScript("secret_settings.py") }

        @Test("a protected cluster shows none of its secrets anywhere", needsRedis)
        func markers() throws { try runScript("secret_markers.py") }
    }
}
