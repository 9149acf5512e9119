// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineClient

extension RealProcesses {
    @Suite("The Swift client in a crowd, and its broken locks", .serialized)
    struct ClientCrowd {
        private func withClient(waitingLimit: Int = 256, _ body: (SynclineClient) async throws -> Void) async throws {
            let cluster = try TestCluster(nodes: 1)
            defer { try? cluster.killAll() }
            try cluster.startAll()
            try cluster.waitForNewestLevel()
            var configuration = SynclineClient.Configuration()
            configuration.waitingLimit = waitingLimit
            let endpoints = cluster.nodes.map { Endpoint(host: $0.host, port: $0.clientPort) }
            let client = SynclineClient(endpoints: endpoints, configuration: configuration)
            try await body(client)
            await client.close()
        }

        @Test("a thousand tasks get one lock in turn, and hold up nobody who wants another")
        func thousand() async throws {
            try await withClient(waitingLimit: 32) { client in
                let holder = try await client.openSession()
                _ = try await holder.lock("stock")
                let tokens = try await withThrowingTaskGroup(of: UInt64.self) { group in
                    for _ in 0..<1_000 {
                        group.addTask {
                            try await client.withLock("stock", wait: .upTo(.seconds(300)), ttl: .seconds(60)) { grant in
                                grant.token
                            }
                        }
                    }
                    try await eventually("the places are taken", within: .seconds(60)) {
                        try await client.lockInfo("stock")?.waiters.count == 32
                    }
                    _ = try await holder.lock("other", wait: .forever)
                    let late = try await client.openSession()
                    let error = await #expect(throws: SynclineError.self) {
                        try await late.lock("other", wait: .upTo(.milliseconds(50)))
                    }
                    #expect(error?.code == .notAcquired)
                    try await holder.close()
                    return try await group.reduce(into: Set()) { $0.insert($1) }
                }
                #expect(tokens.count == 1_000)
            }
        }

        @Test("a deadlock is found although the client's places for waiters are taken")
        func deadlockBeyondLimit() async throws {
            try await withClient(waitingLimit: 1) { client in
                let (one, other) = try await (client.openSession(), client.openSession())
                _ = try await (one.lock("left"), other.lock("right"))
                let crowd = Task { try await client.withLock("left", wait: .forever) { _ in } }
                defer { crowd.cancel() }
                try await eventually("the place is taken") { try await client.lockInfo("left")?.waiters.count == 1 }
                let code = await withTaskGroup(of: SynclineError.Code?.self) { group in
                    for (session, name) in [(one, "right"), (other, "left")] {
                        group.addTask {
                            do { _ = try await session.lock(name, wait: .upTo(.seconds(30))) } catch {
                                return (error as? SynclineError)?.code
                            }
                            return nil
                        }
                    }
                    defer { group.cancelAll() }
                    return await group.next() ?? nil
                }
                #expect(code == .deadlock)
            }
        }

        @Test("more receives than may wait at the node all get their messages")
        func receives() async throws {
            try await withClient(waitingLimit: 2) { client in
                let queue = client.queue("jobs")
                try await queue.declare()
                let count = try await withThrowingTaskGroup(of: Int.self) { group in
                    for _ in 0..<20 { group.addTask { try await queue.receive(wait: .seconds(120)).count } }
                    try await eventually("two wait") { try await queue.stats()?.waiters == 2 }
                    for _ in 0..<20 { _ = try await queue.publish("job") }
                    return try await group.reduce(0, +)
                }
                #expect(count == 20)
            }
        }

        @Test(
            "a break is noticed although the session has the name again",
            .timeLimit(.minutes(1)),
            arguments: [true, false]
        )
        func hiddenBreak(isSemaphore: Bool) async throws {
            try await withClient { client in
                let session = try await client.openSession(ttl: .seconds(3))
                func take() async throws -> UInt64 {
                    if isSemaphore { return try await session.acquirePermits("a", limit: 9).token }
                    let token = try await session.lock("a", mode: .update).token
                    _ = try await session.convert("a", to: .exclusive)
                    return token
                }
                let first = try await take()
                #expect(await session.mayHold("a", token: first))
                _ = try await client.breakLock("a", reason: "test")
                let second = try await take()
                #expect(await !session.mayHold("a", token: first))
                #expect(await session.mayHold("a", token: second))
                _ = try await client.breakLock("a", reason: "test")
                await session.waitForLoss(of: "a", token: second)
                #expect(session.tokens.count == 0 && !session.state.isLost)
            }
        }
    }
}
