// SPDX-License-Identifier: Apache-2.0
import RESP
import Synchronization

/// Chooses which node to talk to: the last one that answered, and on failure the next in turn, with a growing pause
/// after each full round.
final class EndpointSelector: Sendable {
    private let endpoints: [Endpoint]
    private let configuration: SynclineClient.Configuration
    /// Each service has its own position, and they differ only where nodes do not serve everything.
    private let current: Mutex<[Int]>
    private let hasConnected = Atomic(false)

    init(_ endpoints: [Endpoint], _ configuration: SynclineClient.Configuration) {
        let access = Access(tls: configuration.tls, token: configuration.token)
        self.endpoints = endpoints.map { $0.with($0.access ?? access) }
        self.configuration = configuration
        // Clients that start together should not all sit on the first node.
        let first = endpoints.isEmpty || configuration.beginsWithFirst ? 0 : Int.random(in: 0..<endpoints.count)
        current = Mutex(Service.allCases.map { _ in first })
    }

    /// Turns away from an endpoint that failed; no effect when another caller has done so already.
    func avoid(_ endpoint: Endpoint, for services: [Service] = Service.allCases) {
        current.withLock { positions in
            for slot in services.map(\.rawValue) where !endpoints.isEmpty && endpoints[positions[slot]] == endpoint {
                positions[slot] = (positions[slot] + 1) % endpoints.count
            }
        }
    }

    /// A fresh connection to the first endpoint that answers before `deadline` and takes the service.
    func connect(
        for service: Service,
        deadline: ContinuousClock.Instant,
        onPush: @escaping @Sendable ([RESPValue]) -> Void = { _ in }
    ) async throws(SynclineError) -> Connection {
        let began = ContinuousClock.now
        var failures = 0
        // Endpoints in a row that refused the connection.
        var refusals = 0
        var lastMessage = "no endpoint was tried"
        // A failure of TLS or of the login says more than that of a node that is down.
        var rejection: (error: SynclineError, since: ContinuousClock.Instant)?
        var failuresAtRejection = 0
        var notServing: Set<Endpoint> = []
        var notServed: SynclineError?
        guard !endpoints.isEmpty else {
            throw SynclineError(code: .unreachable, message: "the client was given no endpoint")
        }
        while true {
            let remaining = ContinuousClock.now.duration(to: deadline)
            let isRefused = refusals >= endpoints.count && !hasConnected.load(ordering: .relaxed)
            let isHopeless = isRefused && configuration.refusalTimeout.map { began.duration(to: .now) >= $0 } ?? false
            guard remaining > .zero, !isHopeless else {
                if let rejection { throw rejection.error }
                let names = endpoints.filter { !notServing.contains($0) }.map(\.description).joined(separator: ", ")
                throw SynclineError(code: .unreachable, message: "no node answers at \(names) (\(lastMessage))")
            }
            let endpoint = current.withLock { endpoints[$0[service.rawValue]] }
            do throws(ConnectionFailure) {
                let connection = try await open(endpoint, deadline: deadline, onPush: onPush)
                notServed = connection.refusal(of: service)
                if notServed == nil {
                    hasConnected.store(true, ordering: .relaxed)
                    return connection
                }
                connection.close()
                notServing.insert(endpoint)
                refusals += 1
                avoid(endpoint, for: [service])
            } catch {
                lastMessage = error.message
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
    }

    private func open(
        _ endpoint: Endpoint,
        deadline: ContinuousClock.Instant,
        onPush: @escaping @Sendable ([RESPValue]) -> Void
    ) async throws(ConnectionFailure) -> Connection {
        let token: String?
        do throws(SynclineError) {
            token = try await endpoint.access?.token(within: min(deadline - .now, configuration.requestTimeout))
        } catch {
            throw ConnectionFailure(message: error.message, code: error.isDenial ? error.code : nil)
        }
        let timeout = min(max(deadline - .now, .milliseconds(1)), configuration.connectTimeout)
        return try await Connection.open(to: endpoint, token: token, timeout: timeout, onPush: onPush)
    }

    /// A client that was never let in is set up wrongly. Any other may be in the middle of a rotation, but it does not
    /// offer a revoked token for the whole length of a wait.
    private func isFinal(_ rejection: SynclineError, since: ContinuousClock.Instant) -> Bool {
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
