// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

extension Session {
    /// Acquires a lock, and joins its wait queue if others hold it.
    ///
    /// A session that already holds the lock in this mode gets it again immediately, and must release it once for each
    /// grant. Cancelling the waiting task removes the request from the wait queue, and nothing is held afterwards.
    ///
    /// - Parameters:
    ///   - name: at most 512 bytes of UTF-8.
    ///   - mode: the mode in which to hold the lock.
    ///   - wait: how long to wait for the lock.
    ///   - priority: in a deadlock, the victim is the youngest of the requests with the lowest priority.
    /// - Throws: ``SynclineError``, with ``SynclineError/Code/notAcquired`` if the lock was not granted in time and
    ///   with ``SynclineError/Code/deadlock`` if the request was the victim of a deadlock.
    public func lock(
        _ name: String,
        mode: LockMode = .exclusive,
        wait: LockWait = .upTo(.seconds(30)),
        priority: Int64 = 0
    ) async throws(SynclineError) -> LockGrant {
        try await lock(name, mode: mode, wait: wait, priority: priority, isScoped: false)
    }

    func lock(_ name: String, mode: LockMode, wait: LockWait, priority: Int64, isScoped: Bool)
        async throws(SynclineError) -> LockGrant
    {
        let acquire = command("LOCK.ACQUIRE", name).appending("MODE", mode.rawValue.uppercased())
        var request = WaitingRequest(command: acquire, undo: [command("LOCK.RELEASE", name)], isScoped: isScoped)
        if priority != 0 { request.options = ["PRIORITY", "\(priority)"] }
        let token = try await token(request, wait, denial: "lock \(name) is held by others")
        tokens.granted(name, token: token)
        return LockGrant(name: name, mode: mode, token: token, session: id)
    }

    /// Acquires a lock if it is free for this mode now.
    ///
    /// - Returns: nil when others hold it.
    public func tryLock(_ name: String, mode: LockMode = .exclusive) async throws(SynclineError) -> LockGrant? {
        do throws(SynclineError) {
            return try await lock(name, mode: mode, wait: .none)
        } catch {
            if error.code == .notAcquired { return nil }
            throw error
        }
    }

    /// Acquires several locks, all of them or none, with one wait for all.
    ///
    /// - Returns: the grants, in the order given.
    public func lockAll(
        _ locks: [(name: String, mode: LockMode)],
        wait: LockWait = .upTo(.seconds(30))
    ) async throws(SynclineError) -> [LockGrant] {
        guard !locks.isEmpty else { return [] }
        let verb = "LOCK.ACQUIREALL"
        let request = WaitingRequest(
            command: Command(verb, "SESSION", id),
            operands: locks.flatMap { [$0.name, $0.mode.rawValue.uppercased()] },
            undo: locks.map { command("LOCK.RELEASE", $0.name) }
        )
        let names = locks.map(\.name).joined(separator: ", ")
        let reply = try await acquire(request, wait, denial: "some of \(names) are held by others")
        guard let tokens = reply.elements, tokens.count == locks.count else { throw Reply.unexpected(verb) }
        return try zip(locks, tokens).map { lock, token throws(SynclineError) in
            let token = try Reply.token(token, verb)
            self.tokens.granted(lock.name, token: token)
            return LockGrant(name: lock.name, mode: lock.mode, token: token, session: id)
        }
    }

    /// Changes the mode of a lock that this session holds, without releasing it in between.
    ///
    /// A weaker mode is granted immediately, and a stronger one waits for the other holders. If two shared holders both
    /// ask for exclusive, the second is refused as a deadlock, which ``LockMode/update`` avoids. If a cancelled
    /// conversion was granted anyway, the error has the outcome `done`.
    public func convert(
        _ name: String,
        to mode: LockMode,
        wait: LockWait = .upTo(.seconds(30))
    ) async throws(SynclineError) -> LockGrant {
        let convert = command("LOCK.CONVERT", name).appending("MODE", mode.rawValue.uppercased())
        let request = WaitingRequest(command: convert, undo: nil)
        let token = try await tokens.change(name) { () async throws(SynclineError) in
            try await self.token(request, wait, denial: "lock \(name) is held by others, so its mode is unchanged")
        }
        return LockGrant(name: name, mode: mode, token: token, session: id)
    }

    /// Releases a lock.
    ///
    /// - Returns: how often this session still holds it; at 0 it is free for others.
    @discardableResult
    public func release(_ name: String) async throws(SynclineError) -> Int {
        try await release(name, by: numbered(command("LOCK.RELEASE", name)))
    }

    func release(_ name: String, permits: Int = 0, by numbered: Command) async throws(SynclineError) -> Int {
        if state.isLost { throw lostError() }
        return try await tokens.release(name, permits: permits) { () async throws(SynclineError) in
            try await Reply.count(client.commands.call(numbered), numbered.verb)
        }
    }
}
