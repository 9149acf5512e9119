// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    /// `make growth-run` and `make upgrade-run` are the long forms.
    @Suite("Growing and shrinking", .serialized, .needsScriptTools)
    struct Growth {
        @Test("each check of the load fails when its promise is broken")
        func planted() throws { try runScript("checked_load_planted.py") }

        @Test("three nodes become five and three again under load and a kill, and nothing is lost")
        func scaling() throws { try runScript("growth_run.py", "--short") }

        @Test("watches follow a shard, a grown cluster is restored, and a node leaves when it stops")
        func scenes() throws { try runScript("growth_scenes.py") }

        @Test(
            "a move to a full disk is refused, and one that fills it is called off and harms nothing",
            .enabled(if: Installation.hasLoopMounts, "needs root and mounts")
        )
        func fullDisk() throws { try runScript("growth_full_disk.py") }
    }
}
