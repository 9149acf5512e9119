// SPDX-License-Identifier: Apache-2.0
import Synchronization

/// Connections for commands that wait at the server, one command each: closing the connection ends the wait there.
final class ConnectionPool: Sendable {
    private struct State {
        var idle: [Connection] = []
        var isClosed = false
        /// The last question to each node whether it lives, which all waits there share.
        var probes: [Endpoint: (began: ContinuousClock.Instant, answer: Task<Bool, Never>)] = [:]
    }

    private let selector: EndpointSelector
    private let state = Mutex(State())

    static let idleLimit = 8

    init(selector: EndpointSelector) { self.selector = selector }

    func checkOut(for service: Service, deadline: ContinuousClock.Instant) async throws(SynclineError) -> Connection {
        let choice = selector.choice(for: service)
        var abandoned: [Connection] = []
        defer { for connection in abandoned { connection.close() } }
        let idle = try state.withLock { state throws(SynclineError) -> Connection? in
            guard !state.isClosed else { throw .clientClosed }
            while let index = state.idle.lastIndex(where: { $0.refusal(of: service) == nil }) {
                let connection = state.idle.remove(at: index)
                let isLeaving = connection.isLeaving.load(ordering: .relaxed)
                if connection.isOpen, !isLeaving || connection.endpoint == choice { return connection }
                abandoned.append(connection)
            }
            return nil
        }
        if let idle { return idle }
        return try await selector.connect(for: service, deadline: deadline)
    }

    /// Takes back a connection whose command has been answered.
    func checkIn(_ connection: Connection) {
        let surplus = state.withLock { state -> Connection? in
            guard connection.isOpen, !state.isClosed else { return connection }
            state.idle.append(connection)
            // The oldest one goes, or connections for one service could keep those for another out forever.
            return state.idle.count > Self.idleLimit ? state.idle.removeFirst() : nil
        }
        surplus?.close()
    }

    /// Returns whether the node has answered a fresh connection, at most `age` ago.
    func isAlive(_ endpoint: Endpoint, age: Duration) async -> Bool {
        let answer = state.withLock { state in
            state.probes = state.probes.filter { $0.value.began + age > .now }
            let probe =
                state.probes[endpoint] ?? (.now, Task { await LivenessProbe.answers(endpoint, within: .seconds(2)) })
            state.probes[endpoint] = probe
            return probe.answer
        }
        return await answer.value
    }

    func close() {
        let idle = state.withLock { state in
            state.isClosed = true
            defer { state.idle = [] }
            return state.idle
        }
        for connection in idle { connection.close() }
    }
}

/// Stands for one wait, so that it can be ended from elsewhere: by cancellation, or because the session is lost.
final class WaitHandle: Sendable {
    enum End: Sendable {
        case cancelled
        case sessionLost
    }

    private struct State {
        /// Breaks off what the wait does now: connecting, or waiting on a connection.
        var interrupt: (@Sendable () -> Void)?
        var end: End?
    }

    private let state = Mutex(State())

    /// Why the wait was ended, if it was.
    var end: End? { state.withLock { $0.end } }

    func stop(_ end: End) {
        let interrupt = state.withLock { state in
            if state.end == nil { state.end = end }
            return state.interrupt
        }
        interrupt?()
    }

    /// Runs a wait that ends when the current task is cancelled.
    func run<Value>(_ body: () async throws(SynclineError) -> Value) async throws(SynclineError) -> Value {
        try await withTaskCancellationHandler(operation: { await attempt(body) }, onCancel: { stop(.cancelled) }).get()
    }

    /// Sets what breaks off the current step of the wait. Returns false if the wait has already been ended.
    func attach(_ interrupt: @escaping @Sendable () -> Void) -> Bool {
        state.withLock { state in
            guard state.end == nil else { return false }
            state.interrupt = interrupt
            return true
        }
    }

    func detach() { state.withLock { $0.interrupt = nil } }
}
