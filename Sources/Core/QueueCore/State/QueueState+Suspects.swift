// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A message may kill its worker, and with it the other messages of that consumer. So one that was lost with its
/// consumer has its last attempt alone, and only a loss without others can make it a dead letter.
extension QueueState {
    /// Whether the message was lost with its consumer and has one attempt left. A queue that allows only one attempt
    /// has no suspects, since its messages must not run twice.
    func isSuspect(_ extra: Slot) -> Bool {
        guard extra != noSlot, store.extras[extra].cause == .consumerExpired, rules >= .tenth else { return false }
        let maxAttempts = queues[Slot(record(store.extras[extra].id).queue)].settings.maxAttempts
        return maxAttempts > 1 && UInt64(store.extras[extra].failures) + 1 >= maxAttempts
    }

    /// Whether the consumer can get this message without a suspect running beside another.
    func mayTake(_ id: UInt64, _ consumer: Slot) -> Bool {
        guard consumer != noSlot, consumers[consumer].inFlight > 0, !isPlanted("suspectHasCompany") else { return true }
        return !isSuspect(consumers[consumer].firstInFlight) && !isSuspect(record(id).extra)
    }

    /// The consumer's receives may have been passed over for a suspect's sake, also in other queues.
    mutating func reviewWaits(of consumer: Slot) {
        var wait = consumers[consumer].firstWait
        while wait != noSlot, rules >= .tenth {
            mark(waits[wait].queue)
            wait = waits[wait].nextOfConsumer
        }
    }
}
