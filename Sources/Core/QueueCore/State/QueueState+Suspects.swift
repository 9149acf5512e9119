// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A message may kill its worker, and with it the other messages of that consumer. So one that was lost with its
/// consumer has its last attempt alone, and only a loss without others can make it a dead letter.
extension QueueState {
    /// The milliseconds for which a suspect holds its queue up while no consumer is idle. They double with each loss
    /// that did not count, so that it runs alone in the end, however long the other jobs take.
    private static let suspectPatience: UInt64 = 10_000

    /// A short lease runs out before its dead consumer's session does.
    private func wasLost(_ extra: Slot) -> Bool {
        let cause = store.extras[extra].cause
        return rules.isolatesSuspects
            && (cause == .consumerExpired || cause == .leaseExpired && !store.extras[extra].isRequeued)
    }

    /// Notes until when a message that has just come back insists on running alone.
    mutating func noteLoss(of extra: Slot, at now: UInt64) {
        guard wasLost(extra), case let lost = store.extras[extra], !lost.isRequeued else { return }
        let spared = Int(lost.deliveries) - Int(lost.failures) - Int(lost.returns)
        store.extras[extra].due = now + Self.suspectPatience << min(max(spared, 0), 10)
    }

    /// Is due when a delay ends, whose time has taken the place of what `noteLoss` noted.
    mutating func renewPatience(of extra: Slot) {
        if rules.renewsPatienceAfterDelay { noteLoss(of: extra, at: stamp) }
    }

    /// Whether the message was lost with its consumer and has one attempt left. A queue that allows only one attempt
    /// has no suspects, since its messages must not run twice.
    func isSuspect(_ extra: Slot) -> Bool {
        guard extra != noSlot, wasLost(extra) else { return false }
        let maxAttempts = queues[Slot(record(store.extras[extra].id).queue)].settings.maxAttempts
        return maxAttempts > 1 && UInt64(store.extras[extra].failures) + 1 >= maxAttempts
    }

    /// Whether the consumer can get this message without a suspect running beside another, or has waited long enough.
    func mayTake(_ id: UInt64, _ consumer: Slot) -> Bool {
        guard consumer != noSlot, consumers[consumer].inFlight > 0, !isPlanted("suspectHasCompany") else { return true }
        let extra = record(id).extra
        let isAlone = isSuspect(extra) && (store.extras[extra].isRequeued || stamp < store.extras[extra].due)
        return !isAlone && !(consumers[consumer].inFlight == 1 && isSuspect(consumers[consumer].firstInFlight))
    }

    /// The consumer's receives may have been passed over for a suspect's sake, also in other queues.
    mutating func reviewWaits(of consumer: Slot) {
        var wait = consumers[consumer].firstWait
        while wait != noSlot, rules.isolatesSuspects {
            mark(waits[wait].queue)
            wait = waits[wait].nextOfConsumer
        }
    }
}
