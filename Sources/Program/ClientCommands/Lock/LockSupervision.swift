// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// What `syncline lock` does while its command runs: a value without clock, process or session, so that each rule of it
/// can be tested.
///
/// In jeopardy the command's group gets TERM, to finish while it still has the lock. KILL follows at a margin before
/// the session's deadline, which itself comes before the cluster gives the lock to anyone else. A session that is
/// renewed in between takes the KILL back, but the TERM has been sent.
struct LockSupervision {
    enum Event: Equatable {
        case session(SessionState)
        /// The moment before the session's deadline has come.
        case killDue
        case broken
        case child(ChildEvent)
        /// A signal that this process received.
        case signal(Int32)
    }

    enum Action: Equatable {
        case signalGroup(Int32)
        case say(String)
        /// The child has stopped, perhaps by a key that the rest of the shell's job has not seen.
        case stopJob
        /// Stop with the child, and go on with it.
        case stopWithChild
        /// Give the lock back if it is still there, and exit so.
        case finish(Int32)
    }

    private var state = SessionState.live
    private var wasTold = false
    private var wasKilled = false
    /// Renewals stop with this process, so it stops only when it was asked to and the child has stopped.
    private var isAskedToStop = false
    private var isChildStopped = false

    /// Between KILL and the session's deadline: time for the signal to be delivered to a busy machine's processes.
    static func margin(ttl: Duration) -> Duration { min(max(ttl / 20, .milliseconds(50)), .milliseconds(500)) }

    mutating func handle(_ event: Event) -> [Action] {
        switch event {
        case .session(let new):
            state = new
            return sessionChanged()
        case .killDue: return state == .live ? [] : kill("the cluster could not be reached in time")
        case .broken: return kill("the lock was broken")
        case .signal(SIGTSTP):
            isAskedToStop = true
            return isChildStopped ? stop() : [.signalGroup(SIGTSTP)]
        case .signal(let number): return [.signalGroup(number)]
        case .child(.stopped):
            isChildStopped = true
            return isAskedToStop ? stop() : [.stopJob]
        case .child(.exited(let code)):
            return [.finish(endedByLoss(wasSignalled: false) ? ExitStatus.lost.rawValue : code)]
        case .child(.signalled(let number)):
            return [.finish(endedByLoss(wasSignalled: true) ? ExitStatus.lost.rawValue : 128 + number)]
        }
    }

    private mutating func stop() -> [Action] {
        isAskedToStop = false
        isChildStopped = false
        return [.stopWithChild]
    }

    private mutating func sessionChanged() -> [Action] {
        switch state {
        case .live: return wasTold && !wasKilled ? [.say("the session is being renewed again")] : []
        case .inJeopardy(let remaining):
            guard !wasTold else { return [] }
            wasTold = true
            let seconds = (remaining / .milliseconds(100)).rounded(.down) / 10
            let reason = "the cluster does not answer, and the lock will be lost in \(seconds) s"
            return [.say("\(reason); sending SIGTERM to the command"), .signalGroup(SIGTERM)]
        case .lost(.closed): return []
        case .lost(.expired): return kill("the session is lost: no renewal was answered in time")
        case .lost(.ended(let reason)): return kill("the session is lost: \(reason)")
        }
    }

    private mutating func kill(_ reason: String) -> [Action] {
        guard !wasKilled else { return [] }
        wasKilled = true
        wasTold = true
        return [.say("\(reason); sending SIGKILL to the command"), .signalGroup(SIGKILL)]
    }

    /// Whether the command's end is to be laid to the loss of the lock, and not to the command.
    private func endedByLoss(wasSignalled: Bool) -> Bool { wasKilled || (wasTold && (state != .live || wasSignalled)) }
}
