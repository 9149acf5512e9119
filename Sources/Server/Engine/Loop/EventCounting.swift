// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePrimitives
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

extension SynclineMetrics {
    /// Counts what happened to locks and sessions, once in the cluster: at the shard's leader.
    func count(_ events: [LockEvent], isLeader: Bool) {
        guard isLeader else { return }
        for event in events {
            switch event {
            case .granted: locks.grants.increment()
            case .released: locks.releases.increment()
            case .queued: locks.waits.increment()
            case .broken: locks.breaks.increment()
            case .deadlock: locks.deadlocks.increment()
            case .sessionOpened: locks.sessionsOpened.increment()
            case .sessionEnded(_, .closed): locks.sessionsClosed.increment()
            case .sessionEnded(_, .expired): locks.sessionsExpired.increment()
            }
        }
    }
}

extension LockMetrics {
    /// Counts how a wait ended. The client's node does that, because only its clock has seen the whole wait.
    func count(_ response: Response, ofWaitSince began: Instant, clock: NodeClock) {
        switch response {
        case .lock(.granted), .lock(.converted): waitTime.observe(clock.now().since(began))
        case .lock(.notAcquired): waitTimeouts.increment()
        default: break
        }
    }
}
