// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

/// A message that was lost with its consumer has its last attempt alone.
extension QueueModel {
    func isSuspect(_ position: Int) -> Bool {
        let message = messages[position]
        let maxAttempts = lanes[message.lane].settings.maxAttempts
        return rules.isolatesSuspects && message.cause == .consumerExpired && maxAttempts > 1
            && message.failures + 1 >= maxAttempts
    }

    /// A message whose lease ran out may be treated as one too.
    private func mayBeSuspect(_ position: Int) -> Bool {
        let message = messages[position]
        return isSuspect(position)
            || rules.isolatesSuspects && message.cause == .leaseExpired
                && lanes[message.lane].settings.maxAttempts <= message.failures + 1
    }

    /// A change of settings can make a suspect of a message that already has company.
    func runsSuspect(_ consumer: Int) -> Bool {
        consumers[consumer].inFlight == 1
            && consumers[consumer].inherited.contains {
                messages[$0].consumer == consumer && messages[$0].isLive && isSuspect($0)
            }
    }

    /// Whether a suspect could be the reason why the receive gets nothing.
    func mayBeHeldUp(_ receive: Receive, in lane: Int) -> Bool {
        guard let consumer = consumer(receive.consumer), consumers[consumer].inFlight > 0 else { return false }
        return consumers[consumer].inherited.contains { messages[$0].consumer == consumer }
            || lanes[lane].live.contains { messages[$0].place == .ready && mayBeSuspect($0) }
    }

    func mayAllBeHeldUp(_ requests: ArraySlice<RequestID>, in lane: Int) -> Bool {
        requests.allSatisfy { waits[$0].map { mayBeHeldUp($0.receive, in: lane) } ?? false }
    }
}
