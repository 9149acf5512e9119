// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineClientTestSupport
import Testing

@testable import SynclineClient

@Suite("The client's database", .timeLimit(.minutes(1)))
struct DatabaseTests {
    private static let refused = LoopbackServer.Answer.error("ERR DB index is out of range")

    /// Each node gives its answers in turn. Returns the commands that each has received.
    private func sent(
        database: Int = 1,
        _ nodes: [[LoopbackServer.Answer]],
        _ body: (SynclineClient) async throws -> Void
    ) async throws -> [[String]] {
        var servers: [LoopbackServer] = []
        for answers in nodes {
            let left = Mutex(answers[...])
            let server = try await LoopbackServer.start { _, _ in
                left.withLock { $0.popFirst() } ?? LoopbackServer.Answer.close
            }
            servers.append(server)
        }
        var configuration = SynclineClient.Configuration()
        (configuration.database, configuration.beginsWithFirst) = (database, true)
        let endpoints = servers.map { Endpoint(host: "127.0.0.1", port: $0.port) }
        let client = SynclineClient(endpoints: endpoints, configuration: configuration)
        try await body(client)
        await client.close()
        for server in servers { await server.stop() }
        return servers.map { server in server.received.map { $0.joined(separator: " ") } }
    }

    @Test("each new connection selects it, and a node that refuses it gets no command")
    func failover() async throws {
        let words = try await sent([[.ok, .close], [Self.refused], [.ok, .null, .ok]]) { client in
            _ = try await client.cache.get("k")
            try await client.cache.removeAll()
        }
        #expect(words == [["SELECT 1", "GET k"], ["SELECT 1"], ["SELECT 1", "GET k", "FLUSHDB"]])
    }

    @Test("a SELECT that is lost or put off is sent again, and does not fail the write behind it")
    func repeated() async throws {
        let words = try await sent([[.close, .error("LOADING wait"), .ok, .ok]]) { try await $0.cache.removeAll() }
        #expect(words == [["SELECT 1", "SELECT 1", "SELECT 1", "FLUSHDB"]])
    }

    @Test("the connection that replaces one to a leaving node selects it too")
    func move() async throws {
        let words = try await sent([[.ok]]) { client in
            let connection = await client.selector.connectToStayingNode(for: .cache)
            connection?.close()
        }
        #expect(words == [["SELECT 1"]])
    }

    @Test("a refusal has its own code, and concerns only the cache")
    func refusal() async throws {
        let words = try await sent([[.integer(0), Self.refused]]) { client in
            try await client.closeSession("s")
            let error = await #expect(throws: SynclineError.self) { try await client.cache.increment("n") }
            #expect(error?.code == .noDatabase && error?.outcome == .notDone)
        }
        #expect(words == [["SESSION.CLOSE s", "SELECT 1"]])
    }

    @Test("a number out of range is refused before anything is sent", arguments: [-1, 16])
    func outOfRange(database: Int) async throws {
        let words = try await sent(database: database, [[.ok]]) { client in
            let error = await #expect(throws: SynclineError.self) { try await client.cache.increment("n") }
            #expect(error?.code == .invalid)
        }
        #expect(words[0].isEmpty)
    }
}
