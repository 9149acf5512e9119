// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclineRESP

/// Whether a command may be sent again when it is not known if the first sending was carried out.
enum Repeatable: Sendable {
    /// The command is a read, or a change whose identity makes a second attempt harmless.
    case yes
    case no
}

/// An answer with the moments that leases are counted from.
struct TimedReply: Sendable {
    let value: RESPValue
    /// The moment before the command was first sent.
    let firstSent: ContinuousClock.Instant
    /// The moment before the attempt that was answered.
    let lastSent: ContinuousClock.Instant
}

/// One pipelined connection for commands that are answered at once, moved to another node when it breaks.
///
/// Commands that wait must not use it: answers come in order, so one wait would hold up everything behind it.
actor CommandChannel {
    private let service: Service
    private let selector: EndpointSelector
    private let configuration: SynclineClient.Configuration
    private var connection: Connection?
    private var connecting: (task: Task<Connection, any Error>, deadline: ContinuousClock.Instant)?
    private var moving: Task<Void, Never>?
    private var isClosed = false

    init(_ service: Service, _ selector: EndpointSelector, _ configuration: SynclineClient.Configuration) {
        self.service = service
        self.selector = selector
        self.configuration = configuration
    }

    /// Sends one command and returns its answer. Refusals and failures are thrown.
    func call(_ command: Command, repeatable: Repeatable = .yes) async throws(SynclineError) -> RESPValue {
        try await call([command], repeatable: repeatable)[0].get().value
    }

    /// Sends a command whose answer is a count.
    func count(_ command: Command, repeatable: Repeatable = .yes) async throws(SynclineError) -> Int {
        try await Reply.count(call(command, repeatable: repeatable), command.verb)
    }

    /// Returns nil if the answer is null or a refusal with the code `absent`.
    func find(_ command: Command, absent: SynclineError.Code? = nil) async throws(SynclineError) -> RESPValue? {
        switch await call([command])[0] {
        case .success(let reply): reply.value.isNull ? nil : reply.value
        case .failure(let error) where error.code == absent: nil
        case .failure(let error): throw error
        }
    }

    /// Pipelines commands in their order until each is answered or the deadline has passed. When the connection breaks,
    /// the unanswered ones go to the next connection, again in order. Once an attempt may have been carried out, only
    /// an answer can show that the command was not.
    ///
    /// - Parameter doubtful: a refusal that the command's own first attempt may have caused.
    func call(
        _ commands: [Command],
        repeatable: Repeatable = .yes,
        deadline: ContinuousClock.Instant? = nil,
        attempt: Duration? = nil,
        doubtful: SynclineError.Code? = nil
    ) async -> [Result<TimedReply, SynclineError>] {
        let deadline = deadline ?? .now + configuration.requestTimeout
        let encoded = commands.map { $0.encoded() }
        var results = [Result<TimedReply, SynclineError>?](repeating: nil, count: encoded.count)
        // Each entry is set by the first attempt that may have been carried out.
        var firstSent = [ContinuousClock.Instant?](repeating: nil, count: encoded.count)
        var lastError: SynclineError?
        var round = 0
        while case let open = encoded.indices.filter({ results[$0] == nil }), !open.isEmpty {
            let connection: Connection
            do throws(SynclineError) {
                connection = try await readyConnection(round: round, deadline: deadline, after: lastError)
            } catch {
                for index in open { results[index] = .failure(error.after(unknownSending: firstSent[index] != nil)) }
                break
            }
            let sent = ContinuousClock.now
            let timeout = min(attempt ?? configuration.attemptTimeout, max(deadline - sent, .milliseconds(1)))
            let answers = open.map { connection.enqueue(encoded[$0], timeout: timeout) }
            for (index, answer) in zip(open, answers) {
                let first = firstSent[index] ?? sent
                let failure: SynclineError
                var isFinal = false
                do {
                    let value = try await answer.get()
                    guard case .error(let text) = value else {
                        results[index] = .success(TimedReply(value: value, firstSent: first, lastSent: sent))
                        continue
                    }
                    failure = SynclineError(serverText: text, ofCache: service == .cache)
                    isFinal = !failure.isTransient
                    if failure.outcome == .unknown { firstSent[index] = first }
                } catch {
                    let broken = ConnectionFailure.from(error)
                    failure = SynclineError(
                        code: broken.code ?? .timeout,
                        message: "\(connection.endpoint): \(broken.message)"
                    )
                    if broken.wasSent { firstSent[index] = first }
                    drop(connection)
                }
                let isUnknown = firstSent[index] != nil
                if isFinal || (isUnknown && repeatable == .no) {
                    results[index] = .failure(failure.after(unknownSending: isUnknown, doubtful: doubtful))
                } else {
                    // An attempt that the deadline has cut short says less than the node's refusal before it.
                    let isCutShort = failure.code == .timeout && ContinuousClock.now >= deadline
                    if !isCutShort || lastError?.isTransient != true { lastError = failure }
                    configuration.logger?.debug(
                        "a request is sent again",
                        metadata: ["command": "\(commands[index].verb)", "code": "\(failure.code.rawValue)"]
                    )
                }
            }
            round += 1
        }
        return results.compactMap { $0 }
    }

    func close() {
        isClosed = true
        connecting?.task.cancel()
        moving?.cancel()
        connection?.close()
        connection = nil
    }

    /// Returns a connection for the next attempt, after a pause if an earlier one failed.
    private func readyConnection(
        round: Int,
        deadline: ContinuousClock.Instant,
        after lastError: SynclineError?
    ) async throws(SynclineError) -> Connection {
        if round > 1 || (round == 1 && connection?.isOpen == true) {
            try await Backoff.pause(round: round, deadline: deadline)
        }
        guard ContinuousClock.now < deadline else { throw lastError ?? .deadlinePassed }
        return try await connect(deadline: deadline)
    }

    /// Returns the current connection. Callers that find none share one attempt to make one.
    private func connect(deadline: ContinuousClock.Instant) async throws(SynclineError) -> Connection {
        while true {
            guard !isClosed else { throw .clientClosed }
            if let connection, connection.isOpen {
                if moving == nil, connection.isLeaving.exchange(false, ordering: .relaxed) {
                    moving = Task { await move(from: connection) }
                }
                return connection
            }
            let attempt =
                connecting ?? (Task { try await selector.connect(for: service, deadline: deadline) }, deadline)
            connecting = attempt
            let result = await attempt.task.result
            if connecting?.task == attempt.task {
                connecting = nil
                if case .success(let fresh) = result {
                    if isClosed { fresh.close() } else { connection = fresh }
                }
            }
            let now = ContinuousClock.now
            if case .failure(let error) = result, now >= deadline || now < attempt.deadline || isClosed {
                throw error as? SynclineError ?? SynclineError(code: .unreachable, message: ConnectionCause.text(error))
            }
            // An attempt of a caller with a nearer deadline has failed for that reason alone: go round again.
        }
    }

    /// Leaves a node that is leaving the cluster, once another has answered. Until then it carries the commands.
    private func move(from old: Connection) async {
        defer { moving = nil }
        guard let fresh = await selector.connectToStayingNode(for: service) else { return }
        guard connection === old, connecting == nil else { return fresh.close() }
        // Commands wait until those before them are answered, so that none overtakes another.
        let last = old.enqueue(Command("PING").encoded(), timeout: configuration.attemptTimeout)
        let change = Task<Connection, any Error> {
            _ = try? await last.get()
            old.close()
            return fresh
        }
        (connection, connecting) = (nil, (change, .now + configuration.attemptTimeout))
        _ = try? await connect(deadline: .now + configuration.requestTimeout)
    }

    private func drop(_ broken: Connection) {
        broken.close()
        selector.avoid(broken.endpoint)
        if connection === broken { connection = nil }
    }
}

extension SynclineError {
    /// Parses a node's error line, whose first word is the code.
    package init(serverText: String, ofCache: Bool = false) {
        let parts = serverText.split(separator: " ", maxSplits: 1)
        var code = Code(rawValue: parts.first.map(String.init) ?? "ERR")
        // Nodes before 0.14 say ERR for these, and programs rely on that code.
        if ofCache, code == .limit || code.rawValue == "UPGRADEFIRST" { code = .invalid }
        let message = parts.count > 1 ? String(parts[1]) : serverText
        self.init(
            code: code,
            message: message,
            outcome: code == .unknownOutcome || code == .partlyDone ? .unknown : .notDone,
            cycle: code == .deadlock ? DeadlockEdge.cycle(inServerText: message) : []
        )
    }

    /// Whether the request is worth another try, perhaps at another node.
    var isTransient: Bool { [.unavailable, .unknownOutcome, .busy, .loading].contains(code) }

    /// Whether the token is missing, is wrong or does not allow the request.
    package var isDenial: Bool { [.unauthenticated, .wrongToken, .forbidden].contains(code) }

    /// Makes the outcome unknown if an earlier attempt may have been carried out, unless this error is a verdict on
    /// the request. A forgotten sequence number is no verdict, nor is a refusal that the earlier attempt may have
    /// caused.
    func after(unknownSending isUnknown: Bool, doubtful: Code? = nil) -> SynclineError {
        guard isUnknown, outcome == .notDone, !isVerdict || code == doubtful else { return self }
        return SynclineError(code: code, message: message, outcome: .unknown, cycle: cycle)
    }

    /// Whether a node has decided on the request.
    private var isVerdict: Bool {
        !isTransient && !isDenial && code != .notServed && code != .noDatabase
            && ![.timeout, .unreachable, .tlsFailed, .keyMissing, .badSeal, .cancelled, .closed, .staleSequence]
                .contains(code)
    }
}

extension SynclineError.Code {
    /// The node lost sight of the request.
    static let unknownOutcome = SynclineError.Code(rawValue: "UNKNOWN")
}
