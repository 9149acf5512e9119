// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineClientTestSupport
import SynclineTestSupport
import Testing

@testable import SynclineClient

@Suite("Blocks that hold a lock, against a canned node", .timeLimit(.minutes(1)))
struct HoldingTests {
    /// Runs `body` against a node that grants and renews everything, unless `special` answers.
    private func withNode(
        _ special: @escaping @Sendable (String) -> LoopbackServer.Answer?,
        _ body: (LoopbackServer, SynclineClient) async throws -> Void
    ) async throws {
        let server = try await LoopbackServer.start { words, _ in
            special(words[0]) ?? (words[0] == "SESSION.OPEN" ? .bulk(words[2]) : .integer(60_000))
        }
        var configuration = SynclineClient.Configuration()
        configuration.requestTimeout = .seconds(5)
        let client = SynclineClient(
            endpoints: [Endpoint(host: "127.0.0.1", port: server.port)],
            configuration: configuration
        )
        try await body(server, client)
        await client.close()
        await server.stop()
    }

    @Test func aBreakCancelsTheBody() async throws {
        try await withNode({ $0 == "LOCK.CHECK" ? .integer(0) : nil }) { _, client in
            let error = await #expect(throws: SynclineError.self) {
                try await client.withLock("a") { _ in for await _ in AsyncStream<Never>.makeStream().stream {} }
            }
            #expect(error?.code == .notHeld)
        }
    }

    @Test func aBrokenBlockDoesNotReleaseWhatItsSessionHasTakenSince() async throws {
        let token = Atomic(0)
        try await withNode({ $0 == "LOCK.ACQUIRE" ? .integer(token.add(1, ordering: .relaxed).newValue) : nil }) {
            server,
            client in
            let session = try await client.openSession(ttl: .seconds(60))
            let error = await #expect(throws: SynclineError.self) {
                try await session.withLock("a") { _ in try await session.lock("a") }
            }
            #expect(error?.code == .notHeld && server.received("LOCK.RELEASE").isEmpty)
        }
    }

    @Test(arguments: ["LOCK.ACQUIRE", "LOCK.RELEASE"]) func aBlockWithAnUnknownOutcomeIsReleasedLater(verb: String)
        async throws
    {
        let isDown = Atomic(true)
        let isReleased = Atomic(false)
        try await withNode { asked in
            if asked == verb, isDown.load(ordering: .relaxed) { return .error("UNKNOWN no leader") }
            if asked == "LOCK.RELEASE" { isReleased.store(true, ordering: .relaxed) }
            return nil
        } _: { server, client in
            let session = try await client.openSession(ttl: .seconds(60))
            await #expect(throws: SynclineError.self) { try await session.withLock("a", wait: .none) { _ in } }
            isDown.store(false, ordering: .relaxed)
            try await eventually { isReleased.load(ordering: .relaxed) }
            #expect(Set(server.received(verb)).count == 1 && !session.state.isLost)
        }
    }

}
