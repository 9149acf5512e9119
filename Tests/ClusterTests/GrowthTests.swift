// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import Testing

extension RealProcesses {
    /// `make growth-run` and `make upgrade-run` are the long forms.
    @Suite("Growing and shrinking", .serialized, .needsScriptTools)
    struct Growth {
        @Test("each check of the load fails when its promise is broken")
        func planted() throws { try runScript("checked_load_planted.py") }

        @Test("three nodes become five and three again under load and a kill, and nothing is lost")
        func scaling() throws { try runScript("growth_run.py", "--short") }

        @Test("watches follow a shard, a grown cluster is restored, a node leaves when it stops, and one is given up")
        func scenes() throws { try runScript("growth_scenes.py") }

        @Test("the Swift client goes on when the only node that it was given leaves", .timeLimit(.minutes(3)))
        func clientFollows() async throws {
            let cluster = try TestCluster(nodes: 4, settings: ["--shards", "4"])
            defer { try? cluster.killAll() }
            let leaver = cluster.nodes[3]
            try cluster.startAll()
            try cluster.waitForNewestLevel()
            let client = SynclineClient(endpoints: [Endpoint(host: leaver.host, port: leaver.clientPort)])
            try await client.cache.set("kept", "before")
            _ = try leaver.http("POST", "/v1/cluster/nodes/\(leaver.name)/leave")
            #expect(try leaver.waitForEnd(within: .seconds(60)) == .exited(0))
            #expect(try await client.cache.get("kept") == Array("before".utf8))
            await client.close()
        }

        @Test(
            "a move to a full disk is refused, and one that fills it is called off and harms nothing",
            .enabled(if: Installation.hasLoopMounts, "needs root and mounts")
        )
        func fullDisk() throws { try runScript("growth_full_disk.py") }
    }
}
