// SPDX-License-Identifier: Apache-2.0
import Synchronization

/// The tokens of what a session holds, by which a break is told from a change that the session made itself.
final class HeldTokens: Sendable {
    /// A lock or a semaphore that the session has held without a break, as far as it knows.
    struct Hold: Equatable {
        /// The token of the first grant, and that which the last conversion or further permits have brought.
        var first: UInt64
        var latest: UInt64
        var permits = 0
        /// Whether a change has gone unanswered, so that the token and the permits may be others.
        var isUncertain = false
    }

    private struct State {
        var holds: [String: Hold] = [:]
        /// The number of changes under way, by name.
        var changes: [String: Int] = [:]
    }

    private let state = Mutex(State())

    var count: Int { state.withLock { $0.holds.count } }

    /// A hold counts as uncertain during a change.
    subscript(name: String) -> Hold? {
        state.withLock { state in
            var hold = state.holds[name]
            if state.changes[name] != nil { hold?.isUncertain = true }
            return hold
        }
    }

    /// Notes the grant of a lock. A new token that no change explains shows that the earlier hold was broken.
    func granted(_ name: String, token: UInt64) {
        let hold = self[name]
        guard token > hold?.latest ?? 0, hold?.isUncertain != true else { return }
        state.withLock { $0.holds[name] = Hold(first: token, latest: token) }
    }

    /// Runs a request that brings a new token for the same hold.
    func change(_ name: String, addingPermits permits: Int = 0, _ request: () async throws(SynclineError) -> UInt64)
        async throws(SynclineError) -> UInt64
    {
        try await during(name, request) { hold, token in
            var changed = hold ?? Hold(first: token, latest: token)
            changed.first = min(changed.first, token)
            changed.latest = max(changed.latest, token)
            changed.permits += permits
            return changed
        }
    }

    /// Runs a release, which returns what is left of the hold.
    func release(_ name: String, permits: Int, _ request: () async throws(SynclineError) -> Int)
        async throws(SynclineError) -> Int
    {
        try await during(name, request) { hold, left in
            var changed = left > 0 ? hold : nil
            changed?.permits -= permits
            return changed
        }
    }

    /// Notes what the cluster has shown of a hold, unless that has changed since.
    func replace(_ hold: Hold, of name: String, with found: Hold?) {
        state.withLock { state in
            if state.holds[name] == hold, state.changes[name] == nil { state.holds[name] = found }
        }
    }

    private func during<Value>(
        _ name: String,
        _ request: () async throws(SynclineError) -> Value,
        then update: (Hold?, Value) -> Hold?
    ) async throws(SynclineError) -> Value {
        state.withLock { $0.changes[name, default: 0] += 1 }
        let result = await attempt(request)
        state.withLock { state in
            state.changes[name] = state.changes[name].flatMap { $0 > 1 ? $0 - 1 : nil }
            switch result {
            case .success(let value): state.holds[name] = update(state.holds[name], value)
            case .failure(let error) where error.outcome != .notDone: state.holds[name]?.isUncertain = true
            case .failure(let error) where error.code == .notHeld && state.holds[name]?.permits == 0:
                state.holds[name] = nil
            case .failure: break
            }
        }
        return try result.get()
    }
}
