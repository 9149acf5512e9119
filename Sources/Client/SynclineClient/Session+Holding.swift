// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineRESP

extension Session {
    /// Runs `body` while holding a lock, and releases it afterwards however `body` ends.
    ///
    /// If the session is lost or the lock is broken meanwhile, the task of `body` is cancelled. Once it has returned,
    /// ``SynclineError/Code/sessionLost`` or ``SynclineError/Code/notHeld`` is thrown. Cancellation is cooperative, so
    /// the protected resource should also check the fencing token. A release that fails goes on in the background.
    ///
    /// - Throws: ``SynclineError``, or what `body` throws.
    public func withLock<Value: Sendable>(
        _ name: String,
        mode: LockMode = .exclusive,
        wait: LockWait = .upTo(.seconds(30)),
        priority: Int64 = 0,
        _ body: @escaping @Sendable (LockGrant) async throws -> Value
    ) async throws -> Value {
        try await holding(lock(name, mode: mode, wait: wait, priority: priority, isScoped: true), body)
    }

    /// Returns when the session no longer holds this lock, semaphore or election, or when the task is cancelled.
    ///
    /// It notices a `LOCK.BREAK` within the time to live, which ``states`` does not show because the session lives on.
    /// - Parameter token: the fencing token of the grant.
    public func waitForLoss(of name: String, token: UInt64) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { for await _ in self.states {} }
            group.addTask {
                while (try? await Task.sleep(for: self.ttl / 3)) != nil, await self.mayHold(name, token: token) {}
            }
            await group.next()
            group.cancelAll()
        }
    }

    func holding<Value: Sendable>(_ grant: LockGrant, _ body: @escaping @Sendable (LockGrant) async throws -> Value)
        async throws -> Value
    {
        keeper.catchUp()
        if state.isLost { throw lostError() }
        let (result, wasLost) = await whileHeld(grant, body)
        if state.isLost { throw lostError() }
        if wasLost || tokens[grant.name]?.first ?? 0 > grant.token {
            throw SynclineError(code: .notHeld, message: "lock \(grant.name) was broken")
        }
        let release = numbered(command("LOCK.RELEASE", grant.name))
        // Not under this task's cancellation: the lock is to be given back all the same.
        let released = await Task { try await self.release(grant.name, by: release) }.result
        if case .failure(let error as SynclineError) = released, error.isOutage {
            Task { [keeper] in await keeper.insist(on: release) }
        }
        let value = try result.get()
        _ = try released.get()
        return value
    }

    private func whileHeld<Value: Sendable>(
        _ grant: LockGrant,
        _ body: @escaping @Sendable (LockGrant) async throws -> Value
    ) async -> (result: Result<Value, any Error>, wasLost: Bool) {
        let wasLost = Atomic(false)
        let work = Task { try await body(grant) }
        // The end of the block must not wait for a check that is under way.
        let watch = Task {
            await waitForLoss(of: grant.name, token: grant.token)
            guard !Task.isCancelled else { return }
            wasLost.store(true, ordering: .sequentiallyConsistent)
            work.cancel()
        }
        defer { watch.cancel() }
        let result = await withTaskCancellationHandler {
            await work.result
        } onCancel: {
            work.cancel()
        }
        return (result, wasLost.load(ordering: .sequentiallyConsistent))
    }

    func mayHold(_ name: String, token: UInt64) async -> Bool {
        let hold = tokens[name]
        guard token >= hold?.first ?? 0 else { return false }
        let check = Command("LOCK.CHECK", name, "TOKEN", "\(max(token, hold?.latest ?? 0))").inNamespace(namespace)
        guard await keeper.insist(on: check) == .integer(0) else {
            if let hold, hold.permits > 0, token < hold.latest { await checkPermits(of: name, hold) }
            return token >= tokens[name]?.first ?? 0
        }
        guard let hold else { return false }
        if hold.isUncertain {
            guard let own = try? await client.sessionInfo(id), !own.held.contains(name), own.heldCount <= own.held.count
            else { return true }
        }
        // A change that has come in between may explain the answer, so the next check decides.
        guard tokens[name] == hold else { return true }
        tokens.replace(hold, of: name, with: nil)
        return false
    }

    /// Further permits bring a new token with or without a break before them, so only their number shows one.
    private func checkPermits(of name: String, _ hold: HeldTokens.Hold) async {
        guard !hold.isUncertain, let info = try? await client.lockInfo(name, namespace: namespace),
            let own = info.holders.first(where: { $0.session == id }), own.count < hold.permits
        else { return }
        tokens.replace(hold, of: name, with: .init(first: hold.latest, latest: hold.latest, permits: Int(own.count)))
    }
}

extension SynclineClient {
    /// Runs `body` while holding a lock in a session of its own, as ``Session/withLock(_:mode:wait:priority:_:)`` does.
    ///
    /// The wait lasts through an outage of the cluster, in a new session if the first one expires.
    public func withLock<Value: Sendable>(
        _ name: String,
        mode: LockMode = .exclusive,
        wait: LockWait = .upTo(.seconds(30)),
        ttl: Duration = .seconds(10),
        namespace: String = "default",
        _ body: @escaping @Sendable (LockGrant) async throws -> Value
    ) async throws -> Value {
        let (session, grant) = try await take(name, mode: mode, wait: wait) { () async throws(SynclineError) in
            try await openSession(ttl: ttl, namespace: namespace)
        }
        defer { Task { try? await session.close() } }
        return try await session.holding(grant, body)
    }

    /// Waits for a lock in one session after another, and returns the one that holds it.
    /// - Parameter waitsForCluster: whether the wait goes on although not even the first session could be opened.
    package func take(
        _ name: String,
        mode: LockMode,
        wait: LockWait,
        priority: Int64 = 0,
        waitsForCluster: Bool = true,
        open: () async throws(SynclineError) -> Session
    ) async throws(SynclineError) -> (Session, LockGrant) {
        let began = ContinuousClock.now
        var session: Session?
        while true {
            do throws(SynclineError) {
                if Task.isCancelled { throw .taskCancelled }
                let fresh = try await open()
                // The cluster gives the old session a new life after an outage, and its wait would be granted first.
                _ = try? await session?.close()
                session = fresh
                let grant = try await fresh.lock(name, mode: mode, wait: wait.left(since: began), priority: priority)
                fresh.keeper.catchUp()
                if fresh.state.isLost { throw fresh.lostError() }
                return (fresh, grant)
            } catch {
                session?.keeper.catchUp()
                let hasExpired =
                    [.sessionLost, .sessionEnded, .noSession].contains(error.code) && session?.state == .lost(.expired)
                guard hasExpired || error.isOutage && (waitsForCluster || session != nil),
                    wait.left(since: began) != .none
                else {
                    _ = await Task { [session] in try await session?.close() }.result
                    throw error
                }
                try? await Backoff.pause(round: 3, deadline: requestDeadline)
            }
        }
    }
}

extension LockWait {
    fileprivate func left(since began: ContinuousClock.Instant) -> LockWait {
        guard case .upTo(let whole) = self else { return self }
        let left = whole - began.duration(to: .now)
        return left >= .milliseconds(1) ? .upTo(left) : .none
    }
}
