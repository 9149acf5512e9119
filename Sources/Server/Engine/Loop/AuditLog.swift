// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineTelemetry

extension Logger.Metadata {
    static func failure(_ error: Any, in shard: ShardID) -> Self {
        ["shard": "\(shard.rawValue)", "error": "\(error)"]
    }
}

extension Logger {
    package static func auditOpening(incarnation: UInt64, acceptsDataLoss: Bool) {
        var fields: Metadata = [LogKeys.incarnation: "\(incarnation)"]
        if acceptsDataLoss { fields[AuditChain.dataLossKey] = "true" }
        Logger.audit.notice("\(AuditChain.opening)", metadata: fields)
    }

}

/// A loop's part of the audit trail.
struct AuditLog {
    private let log: Logger
    private var trail: Logger

    init(trail: Logger, log: Logger) {
        self.log = log
        self.trail = trail
        self.trail[metadataKey: "loop"] = log[metadataKey: "loop"]
    }

    /// Expiries and deadlocks are nobody's act and can come by the thousand, so `log-level` may leave them out.
    private var routine: Logger? { log.logLevel <= .notice ? trail : nil }

    /// Writes down what an operator may be asked about later, once in the cluster: at the shard's leader. Watches and
    /// `/v1/events` tell the same as it happens.
    func note(_ events: [LockEvent], isLeader: Bool) {
        guard isLeader else { return }
        for event in events {
            switch event {
            case .broken(let namespace, let name, let reason):
                trail.notice(
                    "a lock was taken from its holders",
                    metadata: ["namespace": "\(namespace)", "lock": "\(name)", "reason": "\(reason)"]
                )
            case .deadlock(let namespace, let cycle, let victim):
                routine?.notice(
                    "a deadlock was ended",
                    metadata: [
                        "namespace": "\(namespace)", "victim": "\(victim)",
                        "cycle": .array(cycle.map { "\($0.session) \($0.label) wants \($0.name)" }),
                    ]
                )
            case .sessionEnded(let session, .expired):
                routine?.notice("a session expired", metadata: ["session": "\(session)"])
            case .granted, .released, .queued, .sessionOpened, .sessionEnded(_, .closed): break
            }
        }
    }

    /// What was done to queues as a whole. Dead letters are in the queue for whoever looks: they are only debugged.
    func note(_ events: [QueueEvent], isLeader: Bool) {
        guard isLeader else { return }
        for event in events {
            switch event {
            case .deleted(let queue, let messages):
                trail.notice("a queue was deleted", metadata: ["queue": "\(queue)", "messages": "\(messages)"])
            case .purged(let queue, let messages):
                trail.notice("a queue was purged", metadata: ["queue": "\(queue)", "messages": "\(messages)"])
            case .paused(let queue, let side):
                trail.notice("a queue was paused", metadata: ["queue": "\(queue)", "side": "\(side)"])
            case .resumed(let queue, let side):
                trail.notice("a queue was resumed", metadata: ["queue": "\(queue)", "side": "\(side)"])
            case .redriveEnded(let queue, let moved):
                trail.notice("a redrive ended", metadata: ["queue": "\(queue)", "moved": "\(moved)"])
            case .consumerEnded(let consumer, .expired, let returned):
                let name = consumer.text.replacing("\0", with: "/")
                routine?.notice("a consumer expired", metadata: ["consumer": "\(name)", "returned": "\(returned)"])
            case .deadLetter(let queue, let message, let cause, let reason):
                log.debug(
                    "a message became a dead letter",
                    metadata: [
                        "queue": "\(queue)", "message": "\(message)", "cause": "\(cause)", "reason": "\(reason)",
                    ]
                )
            case .declared, .consumerOpened, .consumerEnded(_, .closed, _): break
            }
        }
    }
}
