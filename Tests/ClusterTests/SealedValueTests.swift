// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Sealed values", .needsScriptTools, .enabled(if: Installation.find("redis-server") != nil, "needs Redis"))
    struct SealedValues {
        @Test("disks, peers and Redis see no sealed value, and keys change under load")
        func script() throws { try runScript("sealed_values.py") }
    }
}
