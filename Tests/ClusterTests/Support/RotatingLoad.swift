// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineClient
import Testing

/// One Swift client uses every kind of connection that it has, while a test changes its token.
final class RotatingLoad: Sendable {
    private final class Tokens: Sendable {
        let current = Mutex("")
        let lastUsed = Mutex("")
    }

    let client: SynclineClient
    private let name: String
    private let tokens = Tokens()
    private let rounds = Atomic(0)
    private let isEnded = Atomic(false)

    /// The key, the queue and the lock are all called `name`.
    init(_ name: String, _ endpoints: [Endpoint], folder: String) {
        self.name = name
        var configuration = SynclineClient.Configuration()
        (configuration.attemptTimeout, configuration.requestTimeout) = (.seconds(15), .seconds(30))
        configuration.tls = .authorities(file: folder + "/ca.pem")
        configuration.token = { [tokens] in
            let token = tokens.current.withLock { $0 }
            tokens.lastUsed.withLock { $0 = token }
            return token
        }
        client = SynclineClient(endpoints: endpoints, configuration: configuration)
    }

    var token: String {
        get { tokens.current.withLock { $0 } }
        set { tokens.current.withLock { $0 = newValue } }
    }

    /// Waits until the client has asked for the current token and has done some more work.
    func advance() async throws {
        let goal = rounds.load(ordering: .relaxed) + 20
        try await eventually("the load of \(name) goes on", within: .seconds(30)) {
            tokens.lastUsed.withLock { $0 } == token && rounds.load(ordering: .relaxed) >= goal
        }
    }

    func run(during body: () async throws -> Void) async throws {
        let (holder, waiter) = try await (client.openSession(), client.openSession())
        let grant = try await holder.lock(name)
        async let waited = waiter.lock(name, wait: .upTo(.seconds(120)))
        async let released = client.watch(name).first { $0.kind == .released }
        async let consumed = consume()
        let workers = (0..<8).map { number in Task { await work(publishes: number == 0) } }
        defer { isEnded.store(true, ordering: .relaxed) }
        try await advance()
        try await body()
        isEnded.store(true, ordering: .relaxed)
        for worker in workers { _ = await worker.value }
        try await client.queue(name).publish("end", key: "k")
        let (received, published) = try await (consumed, workers[0].value)
        #expect(received == (0..<published).map { "\($0)" })
        let total = rounds.load(ordering: .relaxed)
        #expect(try await client.cache.text(name) == "\(total)")
        let deadline = holder.deadline
        try await eventually("the session is renewed") { holder.deadline > deadline }
        #expect(try await client.checkToken(grant.token, of: name))
        try await holder.release(name)
        let (next, event) = try await (waited, released)
        #expect(next.token > grant.token && event?.session == holder.id)
        await client.close()
    }

    /// An increment is never repeated on suspicion, so the counter shows any that was lost or doubled.
    private func work(publishes: Bool) async -> Int {
        var count = 0
        await #expect(throws: Never.self) {
            while !isEnded.load(ordering: .relaxed) {
                try await client.cache.increment(name)
                if publishes { try await client.queue(name).publish("\(count)", key: "k") }
                count += 1
                rounds.add(1, ordering: .relaxed)
            }
        }
        return count
    }

    private func consume() async throws -> [String] {
        var bodies: [String] = []
        for try await message in client.queue(name).messages() {
            try await message.ack()
            guard let text = message.text, text != "end" else { break }
            bodies.append(text)
        }
        return bodies
    }
}
