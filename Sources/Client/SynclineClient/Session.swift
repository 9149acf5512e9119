// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

/// A lease in a lock namespace that owns locks, permits and elections, kept alive in the background.
///
/// It lives until you call ``close()`` or discard this object, or until the cluster has not heard from it for its time
/// to live. Its locks are then free for others. Observe ``states``, or use ``withLock(_:mode:wait:priority:_:)``.
///
/// A session is safe to use from many tasks. Locks belong to the session and not to a task: two tasks that acquire the
/// same lock through one session both have it.
public final class Session: Sendable {
    /// The id, including its namespace.
    public let id: String
    /// What every request of this session names.
    let keeper: SessionKeeper
    /// Whether other sessions may count as the same party in a deadlock.
    let hasOwner: Bool
    let client: SynclineClient
    let namespace: String
    let tokens = HeldTokens()
    private let task: Task<Void, Never>

    init(
        id: String,
        namespace: String,
        hasOwner: Bool = false,
        client: SynclineClient,
        lease: SessionLease,
        renewals: CommandChannel
    ) {
        self.id = id
        self.namespace = namespace
        self.hasOwner = hasOwner
        self.client = client
        let keeper = SessionKeeper(id: id, lease: lease, renewals: renewals, logger: client.configuration.logger)
        self.keeper = keeper
        self.task = Task { await keeper.run() }
    }

    deinit { task.cancel() }

    /// The time to live that the cluster grants with each renewal.
    public var ttl: Duration { keeper.lease.ttl }

    /// The current state, as far as the client knows.
    public var state: SessionState { keeper.lease.state }

    /// The moment at which the session counts as lost unless a renewal is answered first. It lies nine tenths of the
    /// time to live after the last answered renewal was sent.
    public var deadline: ContinuousClock.Instant { keeper.lease.deadline }

    /// A stream of the current state and each later change. It ends after ``SessionState/lost(_:)``.
    public var states: AsyncStream<SessionState> { keeper.states() }

    /// Ends the session and releases everything it holds.
    ///
    /// - Returns: how many locks, permits and elections were released.
    /// - Throws: ``SynclineError``; whatever became of the request, renewals have stopped and the session will expire.
    @discardableResult
    public func close() async throws(SynclineError) -> Int {
        task.cancel()
        keeper.end(.closed)
        // If the session is unknown, an earlier attempt has closed it or it had expired. Either way it is gone.
        let reply = try await client.commands.find(Command("SESSION.CLOSE", id), absent: .noSession)
        return try Reply.count(reply ?? .integer(0), "SESSION.CLOSE")
    }

    /// A change that does not wait, sent under one sequence number however often it has to be sent.
    func change(_ command: Command) async throws(SynclineError) -> RESPValue {
        if state.isLost { throw lostError() }
        return try await client.commands.call(numbered(command))
    }

    func command(_ verb: String, _ name: String) -> Command { Command(verb, name, "SESSION", id) }

    func numbered(_ command: Command) -> Command { command.appending("SEQ", "\(keeper.nextSequence())") }

    func lostError() -> SynclineError {
        let reason: String
        switch state {
        case .live, .inJeopardy: return SynclineError(code: .sessionLost, message: "session \(id) is lost")
        case .lost(.closed): return SynclineError(code: .closed, message: "session \(id) is closed")
        case .lost(.expired): reason = "no renewal was answered within \(ttl)"
        case .lost(.ended(let text)): reason = text
        }
        return SynclineError(code: .sessionLost, message: "session \(id) is lost: \(reason)", outcome: .unknown)
    }
}
