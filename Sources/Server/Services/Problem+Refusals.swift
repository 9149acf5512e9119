// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineCollectionCore
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePorts
import SynclinePrimitives
package import SynclineQueueCore
package import SynclineReplica

// The refusals of the services in words, for both front ends.
extension Problem {
    private static let gone = "does not exist: it was closed, has expired or was never opened"
    private static let forgotten = "the sequence number is older than the results kept for this"
    private static let outdated = "the lock's token is out of date: another holder may have had it since"

    /// Returns nil for an answer that is not an error.
    package init?(_ response: Response) {
        switch response {
        case .lock(.refused(let refusal)): self.init(refusal)
        case .lock(.session(nil)): self.init(.noSession, "the session \(Self.gone)")
        case .lock(.notAcquired(let holders)):
            self.init(.held, "the request was not granted in the time given; the holders are listed")
            evidence = .holders(holders)
        case .cluster(.refused(let refusal, let reason)): self.init(refusal, reason)
        case .lock, .cache, .access, .cluster, .several: return nil
        case .queue:
            guard let refusal = response.queueRefusal else { return nil }
            self.init(refused: refusal)
        case .unavailable(.notDone, let reason): self.init(.unavailable, "\(reason); nothing was done, try again")
        case .unavailable(.unknown, let reason):
            let next = "ask again with the same sequence number, or look at the state"
            self.init(.unknown, "\(reason); the outcome is unknown: \(next)")
        case .busy(let reason): self = .busy(reason)
        }
    }

    static func busy(_ reason: String) -> Problem {
        Problem(.busy, "\(reason); nothing was done, try again shortly")
    }

    private init(_ refusal: Refusal) {
        switch refusal {
        case .noSession(let id): self.init(.noSession, "session '\(id)' \(Self.gone); open a new one")
        case .sessionExists(let id):
            let next = "close it first or choose another id"
            self.init(.sessionExists, "session '\(id)' is already open with other settings; \(next)")
        case .notHeld(let name): self.init(.notHeld, "the session does not hold '\(name)'; nothing was changed")
        case .reentry(let text): self.init(.reentry, text)
        case .deadlock(let cycle):
            let next = "release what you hold and try again"
            self.init(.deadlock, "waiting would never end, so this request was given up: \(cycle.text); \(next)")
            evidence = .cycle(cycle)
        case .limit(let text): self.init(.limit, text)
        case .wrongKind(let name, let kind):
            let article = kind == .election ? "an" : "a"
            self.init(.wrongKind, "'\(name)' is in use as \(article) \(kind.word); choose another name")
        case .invalid(let text): self.init(.invalid, text)
        case .cancelled: self.init(.cancelled, "the wait was cancelled; nothing was acquired")
        case .sessionEnded(let end):
            let ended = end == .closed ? "was closed" : "expired"
            self.init(.sessionEnded, "the session \(ended) while the request waited; open a new one")
        case .staleSequence: self.init(.staleSeq, "\(Self.forgotten) session; nothing was done this time")
        }
    }

    package init(refused refusal: QueueError) {
        func consumer(_ key: Name) -> String { "consumer '\(ConsumerKey.id(of: key))'" }
        switch refusal {
        case .noQueue(let name): self.init(.noQueue, "queue '\(name)' does not exist")
        case .exists(let settings):
            self.init(.exists, "the queue exists with other settings; nothing was changed, so update it instead")
            evidence = .settings(settings)
        case .lanesLowered(let lanes):
            self.init(.invalid, "the queue has \(lanes) lanes; their number can only be raised")
        case .lanes(let lanes): self.init(.busy, "the queue has grown to \(lanes) lanes; nothing was done, try again")
        case .emptyBody:
            let condition = "once all replicas of the queue run a version that supports it"
            self.init(.busy, "a message without a body is accepted \(condition); nothing was stored")
        case .tooLarge(let limit): self.init(.tooLarge, "a message may have \(limit) bytes; nothing was stored")
        case .full(let name): self.init(.full, "queue '\(name)' is full; nothing was stored")
        case .paused(let side):
            let action = side == .publish ? "publishing to" : "consuming from"
            self.init(.paused, "\(action) the queue is paused; nothing was done")
        case .fenced: self.init(.fenced, Self.outdated)
        case .noConsumer(let id): self.init(.noConsumer, "\(consumer(id)) \(Self.gone)")
        case .consumerExists(let id): self.init(.consumerExists, "\(consumer(id)) is already open with other settings")
        case .noCredit(let id):
            self.init(.noCredit, "\(consumer(id)) has as many messages in flight as its credit allows; settle some")
        case .staleSequence: self.init(.staleSeq, "\(Self.forgotten) producer; nothing was done this time")
        case .redriving: self.init(.busy, "a redrive of this queue is under way")
        case .limit(let text): self.init(.limit, text)
        case .invalid(let text): self.init(.invalid, text)
        case .cancelled: self.init(.cancelled, "the wait was cancelled; nothing was received")
        case .ended: self.init(.ended, "the queue was deleted, or its consumer ended, during the wait")
        }
    }

    /// Where Redis has the same refusal, the words are Redis' own, because clients look for them.
    package init(_ refusal: CacheRefusal) {
        switch refusal {
        case .notInteger: self.init(.invalid, "value is not an integer or out of range")
        case .overflow: self.init(.invalid, "increment or decrement would overflow")
        case .notFloat: self.init(.invalid, "value is not a valid float")
        case .notFinite: self.init(.invalid, "increment would produce NaN or Infinity")
        case .tooLong: self = Problem(.invalid, "string exceeds maximum allowed size (proto-max-bulk-len)").asOwnLimit
        case .keyTooLong:
            self = Problem(.invalid, "a key may have \(CacheLimits.keyBytes) bytes; nothing was done").asOwnLimit
        case .outOfMemory:
            let text =
                "command not allowed when used memory > 'maxmemory'. The write does not fit into "
                + "cache-store-bytes beside the keys that cache-store-policy keeps (all, if the nodes differ in it)."
            self.init(.oom, text)
        case .fenced: self.init(.fenced, "\(Self.outdated); nothing was done")
        case .tooDirty: self = .busy("too much is waiting to be written to the backing store")
        case .wrongType:
            self.init(
                .wrongType,
                "the key holds a collection, which only Redis' commands can read; nothing was done",
                inRedis: "Operation against a key holding the wrong kind of value"
            )
        case .notHyperLogLog: self.init(.wrongType, "Key is not a valid HyperLogLog string value.")
        case .damagedHyperLogLog:
            self = Problem(.wrongType, "Corrupted HLL object detected").beginning(with: "INVALIDOBJ")
        case .answerTooLong: self = .busy("the answer did not fit beside those of other clients")
        case .operationTooLong:
            self.init(
                .limit,
                "a command may have \(TransactionLimits.members) members and \(TransactionLimits.bytes >> 20) MiB; "
                    + "nothing was done"
            )
        case .encrypted:
            self.init(.unsupported, "a key with an encrypted prefix cannot have a collection; nothing was done")
        case .backingStoreDown:
            self.init(.backendDown, "the backing store cannot be reached; nothing was done, try again")
        }
    }

    package init(_ failure: CacheFailure) {
        switch failure {
        case .busy(let reason): self = .busy(reason)
        case .unavailable(let reason): self.init(.unavailable, "\(reason); nothing was done, try again")
        case .unknown(let reason):
            self.init(.unknown, "\(reason); the outcome is unknown: read the key to see whether it was done")
        case .partly(let reason): self.init(.partlyDone, "\(reason); the rest was done")
        case .keyMissing(let reason): self.init(.keyMissing, "\(reason); nothing was done")
        case .badSeal(let reason): self.init(.badSeal, "\(reason); nothing was done")
        case .unsupported(let reason): self.init(.unsupported, "\(reason); nothing was done")
        case .backingStoreDown(let reason): self.init(.backendDown, "\(reason); nothing was done, try again")
        }
    }
}

extension [CycleEdge] {
    /// A cycle reads `s1 (label) waits for a exclusive → s2 waits for b exclusive → s1`.
    package var text: String {
        let waits = map {
            "\($0.session)\($0.label.isEmpty ? "" : " (\($0.label))") waits for \($0.name) \($0.mode.word)"
        }
        return (waits + prefix(1).map { "\($0.session)" }).joined(separator: " → ")
    }
}
