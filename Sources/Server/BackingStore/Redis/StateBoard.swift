// SPDX-License-Identifier: Apache-2.0
import Synchronization

/// What the event loop tells the other threads.
final class StateBoard: Sendable {
    private let state = Mutex(BackingStoreState(isConnected: false, breaker: .closed, servers: []))

    var current: BackingStoreState { state.withLock { $0 } }

    func count(_ change: (inout BackingStoreCounts) -> Void) { state.withLock { change(&$0.counts) } }

    /// All but the counts.
    func publish(_ new: BackingStoreState) {
        state.withLock { state in
            let counts = state.counts
            state = new
            state.counts = counts
        }
    }
}
