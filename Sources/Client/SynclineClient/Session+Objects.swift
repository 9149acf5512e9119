// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

extension Session {
    // MARK: Semaphores

    /// Acquires permits of a semaphore, and joins its wait queue if too few are free.
    ///
    /// - Parameters:
    ///   - limit: the semaphore's size. All clients must give the same size while the semaphore is in use.
    ///   - permits: how many to take, 1 to `limit`.
    /// - Throws: ``SynclineError`` with ``SynclineError/Code/notAcquired`` if they were not granted in time.
    public func acquirePermits(
        _ name: String,
        limit: Int,
        permits: Int = 1,
        wait: LockWait = .upTo(.seconds(30))
    ) async throws(SynclineError) -> SemaphoreGrant {
        let request = WaitingRequest(
            command: command("SEMAPHORE.ACQUIRE", name).appending("LIMIT", "\(limit)", "PERMITS", "\(permits)"),
            undo: [releaseCommand(name, permits)]
        )
        let token = try await tokens.change(name, addingPermits: permits) { () async throws(SynclineError) in
            try await self.token(request, wait, denial: "semaphore \(name) has fewer than \(permits) free permits")
        }
        return SemaphoreGrant(name: name, permits: permits, token: token, session: id)
    }

    /// Releases permits.
    ///
    /// - Returns: how many this session still holds.
    @discardableResult
    public func releasePermits(_ name: String, permits: Int = 1) async throws(SynclineError) -> Int {
        try await release(name, permits: permits, by: numbered(releaseCommand(name, permits)))
    }

    private func releaseCommand(_ name: String, _ permits: Int) -> Command {
        command("SEMAPHORE.RELEASE", name).appending("PERMITS", "\(permits)")
    }

    // MARK: Elections

    /// Stands for election and returns once this session leads.
    ///
    /// Candidates win in the order in which they came. The leader leads until it resigns or its session ends.
    ///
    /// - Parameter value: what ``SynclineClient/leader(of:namespace:)`` tells others, such as an address.
    /// - Throws: ``SynclineError`` with ``SynclineError/Code/notAcquired`` when another leads and the wait is over.
    public func campaign(
        _ name: String,
        value: [UInt8],
        wait: LockWait = .forever
    ) async throws(SynclineError) -> ElectionLeader {
        var campaign = command("ELECTION.CAMPAIGN", name).appending("VALUE")
        campaign.append(bytes: value)
        let request = WaitingRequest(command: campaign, undo: [command("ELECTION.RESIGN", name)])
        let token = try await token(request, wait, denial: "another session leads \(name)")
        return ElectionLeader(name: name, session: id, value: value, token: token)
    }

    /// Gives up the leadership, so that the next candidate wins.
    public func resign(_ name: String) async throws(SynclineError) {
        _ = try await change(command("ELECTION.RESIGN", name))
    }
}
