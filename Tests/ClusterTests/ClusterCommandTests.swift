// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite("Commands that change the cluster", .needsScriptTools)
    struct ClusterCommands {
        @Test("an operator moves a copy, changes settings, lets a node leave and removes a dead one")
        func commands() throws { try runScript("cluster_commands.py") }
    }
}
