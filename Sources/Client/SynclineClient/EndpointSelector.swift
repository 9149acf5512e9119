// SPDX-License-Identifier: Apache-2.0
import Logging
import Synchronization
import SynclineRESP

/// Chooses which node to talk to: the last one that answered, and on failure the next in turn, with a growing pause
/// after each full round.
final class EndpointSelector: Sendable {
    private let follower: NodeFollower
    private let configuration: SynclineClient.Configuration
    /// Each service has its own endpoint, and they differ only where nodes do not serve everything.
    private let current: Mutex<[Endpoint?]>
    private let hasConnected = Atomic(false)

    init(_ endpoints: [Endpoint], _ configuration: SynclineClient.Configuration) {
        let access = Access(tls: configuration.tls, token: configuration.token, loops: configuration.eventLoopGroup)
        var seen: Set<Endpoint> = []
        let given = endpoints.filter { seen.insert($0).inserted }.map { $0.with($0.access ?? access) }
        follower = NodeFollower(given, configuration)
        self.configuration = configuration
        // Clients that start together should not all sit on the first node.
        let first = configuration.beginsWithFirst ? given.first : given.randomElement()
        current = Mutex(Service.allCases.map { _ in first })
    }

    /// The given endpoints and the learned ones.
    var endpoints: [Endpoint] { follower.endpoints }

    /// Turns away from an endpoint that failed; no effect when another caller has done so already.
    func avoid(_ endpoint: Endpoint, for services: [Service] = Service.allCases) {
        let all = endpoints
        let next = all.drop { $0 != endpoint }.dropFirst().first ?? all.first
        current.withLock { current in
            for slot in services.map(\.rawValue) where current[slot] == endpoint { current[slot] = next }
        }
    }

    /// Returns the endpoint that the next connection for the service goes to.
    func choice(for service: Service) -> Endpoint? { current.withLock { $0[service.rawValue] } }

    /// Connects to a node that takes the service and stays in the cluster, and makes it the choice. Each endpoint is
    /// tried once, even that of a node that leaves, because a name may stand for several nodes.
    func connectToStayingNode(for service: Service) async -> Connection? {
        await follower.finishTrials()
        let (all, chosen) = (endpoints.shuffled(), choice(for: service))
        for endpoint in all.filter({ $0 == chosen }) + all.filter({ $0 != chosen }) where !Task.isCancelled {
            let deadline = ContinuousClock.now + configuration.requestTimeout
            guard let connection = try? await open(endpoint, for: service, deadline: deadline) else { continue }
            let isStaying = !connection.isLeaving.load(ordering: .relaxed)
            if isStaying, connection.refusal(of: service) == nil {
                current.withLock { $0[service.rawValue] = endpoint }
                return connection
            }
            connection.close()
        }
        return nil
    }

    /// A fresh connection to the first endpoint that answers before `deadline` and takes the service.
    func connect(
        for service: Service,
        deadline: ContinuousClock.Instant,
        onPush: @escaping @Sendable ([RESPValue]) -> Void = { _ in }
    ) async throws(SynclineError) -> Connection {
        if service == .cache, !SynclineClient.Configuration.databases.contains(configuration.database) {
            throw SynclineError(code: .invalid, message: "database \(configuration.database) is not between 0 and 15")
        }
        let began = ContinuousClock.now
        var failures = 0
        // Endpoints in a row that refused the connection.
        var refusals = 0
        var lastMessage = "no endpoint was tried"
        // A failure of TLS, the login or the database says more than that of a node that is down.
        var rejection: (error: SynclineError, since: ContinuousClock.Instant)?
        var failuresAtRejection = 0
        var notServing: Set<Endpoint> = []
        var notServed: SynclineError?
        while let endpoint = choice(for: service) {
            let remaining = ContinuousClock.now.duration(to: deadline)
            let isRefused = refusals >= endpoints.count && !hasConnected.load(ordering: .relaxed)
            let isHopeless = isRefused && configuration.refusalTimeout.map { began.duration(to: .now) >= $0 } ?? false
            guard remaining > .zero, !isHopeless else {
                if let rejection { throw rejection.error }
                let names = endpoints.filter { !notServing.contains($0) }.map(\.description).joined(separator: ", ")
                throw SynclineError(code: .unreachable, message: "no node answers at \(names) (\(lastMessage))")
            }
            do throws(ConnectionFailure) {
                let connection = try await open(endpoint, for: service, deadline: deadline, onPush: onPush)
                notServed = connection.refusal(of: service)
                if notServed == nil {
                    hasConnected.store(true, ordering: .relaxed)
                    configuration.logger?.debug("connected to a node", metadata: ["endpoint": "\(endpoint)"])
                    return connection
                }
                connection.close()
                notServing.insert(endpoint)
                // The node may have named others that serve it.
                if notServing.isSuperset(of: endpoints) { await follower.finishTrials() }
                refusals += 1
                avoid(endpoint, for: [service])
            } catch {
                lastMessage = error.message
                configuration.logger?.debug("a connection failed", metadata: ["reason": "\(error.message)"])
                if let code = error.code {
                    let since = rejection?.error.code == code ? rejection?.since : nil
                    rejection = (SynclineError(code: code, message: error.message), since ?? .now)
                    failuresAtRejection = failures
                } else if failures - failuresAtRejection >= endpoints.count {
                    // A whole round went by without it, so what remains is an outage.
                    rejection = nil
                }
                refusals = error.isRefusal ? refusals + 1 : 0
                avoid(endpoint)
            }
            if let notServed, notServing.isSuperset(of: endpoints) { throw notServed }
            failures += 1
            if failures % endpoints.count == 0 {
                if let (error, since) = rejection, isFinal(error, since: since) { throw error }
                try await Backoff.pause(round: failures / endpoints.count, deadline: deadline)
            }
        }
        throw SynclineError(code: .unreachable, message: "the client was given no endpoint")
    }

    /// Only the cache's connections select the database, so that locks and queues work even where it is refused.
    private func open(
        _ endpoint: Endpoint,
        for service: Service,
        deadline: ContinuousClock.Instant,
        onPush: @escaping @Sendable ([RESPValue]) -> Void = { _ in }
    ) async throws(ConnectionFailure) -> Connection {
        let connection = try await follower.open(endpoint, deadline: deadline, onPush: onPush)
        if service == .cache, configuration.database != 0, connection.refusal(of: service) == nil {
            let timeout = min(max(deadline - .now, .milliseconds(1)), configuration.connectTimeout)
            try await connection.select(database: configuration.database, timeout: timeout)
        }
        return connection
    }

    /// A client that was never let in is set up wrongly. Any other may be in the middle of a rotation, but it does not
    /// offer a revoked token for the whole length of a wait.
    private func isFinal(_ rejection: SynclineError, since: ContinuousClock.Instant) -> Bool {
        if rejection.code == .noDatabase { return true }
        guard hasConnected.load(ordering: .relaxed) else { return !rejection.isTransient }
        return rejection.isDenial && since.duration(to: .now) >= configuration.attemptTimeout
    }
}

enum Backoff {
    /// 25 ms doubling to 800 ms, less up to half of it by chance, and never past the deadline.
    static func pause(round: Int, deadline: ContinuousClock.Instant) async throws(SynclineError) {
        let full = Duration.milliseconds(25) * (1 << min(max(round, 1) - 1, 5))
        let pause = full * Double.random(in: 0.5...1)
        do {
            try await Task.sleep(until: min(ContinuousClock.now + pause, deadline), clock: .continuous)
        } catch {
            throw .taskCancelled
        }
    }
}
