// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Tokens and rate limits", .serialized, .needsScriptTools)
    struct Tokens {
        @Test("real clients get in with a valid token only, and a revocation ends what they began")
        func tokens() throws { try runScript("tokens.py") }

        @Test("tokens become required and the admin token is rotated without a failed command")
        func introduced() throws { try runScript("tokens_introduced.py") }

        @Test("a principal at its limit is slowed, keeps its sessions and does not slow another")
        func rateLimits() throws { try runScript("rate_limits.py") }
    }
}
