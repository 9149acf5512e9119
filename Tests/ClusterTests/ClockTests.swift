// SPDX-License-Identifier: Apache-2.0
import Testing

extension RealProcesses {
    @Suite(
        "A clock that jumps",
        .serialized,
        .enabled(if: WallClock.compiler != nil, "needs a C compiler to make the library that moves the clock")
    )
    struct Clock {
        @Test("where only the wall clock goes on, as when a machine was paused, the node's cache begins anew")
        func pause() throws {
            let clock = try WallClock()
            try withCluster(environment: clock.environment) { cluster in
                let (writer, reader) = (try cluster.nodes[0].connect(), try cluster.nodes[1].connect())
                func losses() throws -> Int64 {
                    try #require(try reader.command("CACHE.STATS").field("lease_losses_total")?.integer)
                }
                try eventually("the cache serves") { try writer.command("SET", "k", "1").text == "OK" }
                #expect(try reader.command("GET", "k").text == "1")
                let before = try losses()
                try clock.jump(seconds: 3)
                #expect(try reader.command("GET", "k").text == "1")
                #expect(try losses() > before)
                #expect(try writer.command("SET", "k", "2").text == "OK")
                #expect(try reader.command("GET", "k").text == "2")
            }
        }

        @Test(
            "an hour forward or back neither expires a session nor prolongs one",
            .tags(.alone),
            arguments: [3_600, -3_600]
        )
        func jump(seconds: Int64) throws {
            let clock = try WallClock()
            try withCluster(environment: clock.environment) { cluster in
                let holder = try LockClient(cluster.nodes[0])
                let session = try holder.openSession(ttlMilliseconds: 5_000)
                let token = try #require(try holder.acquire("timed", session: session))
                let waiter = try LockClient(cluster.nodes[1])
                let heir = try waiter.openSession(ttlMilliseconds: 60_000)
                func wallSeconds() throws -> Int64 {
                    Int64(try #require(try cluster.nodes[1].http("GET", "/status").object["time_ms"] as? Int)) / 1_000
                }
                let before = try wallSeconds()

                try holder.renew(session: session)
                let renewed = ContinuousClock.now
                try clock.jump(seconds: seconds)
                let after = try wallSeconds()
                #expect(abs(after - before - seconds) < 60, "the node's own clock did not jump")

                // Long before its time the session must live on, in every node's eyes.
                try throughout("the lock is held", .milliseconds(2_500), every: .milliseconds(100)) {
                    try waiter.check("timed", token: token)
                }
                let next = try #require(try waiter.acquire("timed", session: heir, waitMilliseconds: 12_000))
                let waited = ContinuousClock.now - renewed
                #expect(next > token)
                #expect(waited > .milliseconds(4_500), "expired after \(waited)")
                #expect(waited < .milliseconds(9_000), "expired only after \(waited)")
                #expect(try waiter.check("timed", token: next))
                for node in cluster.nodes { try node.waitUntilReady() }
            }
        }
    }
}
