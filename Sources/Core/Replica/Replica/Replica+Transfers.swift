// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

/// A request that a leader makes for a transfer. It goes through the node's router, and comes back with its response
/// as `ReplicaInput.transferAnswered`.
package struct TransferCall: Sendable {
    let lane: Name
    let ticket: LogIndex
    let term: Term
    package let request: Request
}

/// The transfers that a leader is working on.
struct TransferAttempts: Sendable {
    /// The most transfers whose bodies are in memory at a time.
    static let limit = 16
    static let pause = Interval.milliseconds(500)

    /// Each attempt's ticket, and when it makes way for another. The router answers every call.
    var open = OrderedMap<Name, (ticket: LogIndex, end: Instant)>()
    /// The lane after which the next turn begins, so that a target that is down holds up no other for long.
    var last: Name = ""
}

/// A leader reads the bodies of each open transfer, sends them to the target and logs its answer. Every step may be
/// repeated, so a new leader simply begins again.
extension Replica {
    mutating func sendTransfers(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard !state.queues.transfers.isEmpty else { return }
        let transfers = state.queues.transfers
        for (lane, attempt) in leadership.transfers.open where attempt.end <= now || transfers[lane] != attempt.ticket {
            leadership.transfers.open[lane] = nil
        }
        let room = min(TransferAttempts.limit, transfers.count) - leadership.transfers.open.count
        guard room > 0 else { return }
        let idle = transfers.filter { leadership.transfers.open[$0.key] == nil }
        let turn = idle.firstIndex { $0.key > leadership.transfers.last } ?? 0
        for (lane, ticket) in (idle[turn...] + idle[..<turn]).prefix(room) {
            (leadership.transfers.open[lane], leadership.transfers.last) = ((ticket, .distantFuture), lane)
            let query =
                state.queues.queueToAsk(forTransferFrom: lane).map(QueueQuery.queue) ?? .transfer(lane, ticket: ticket)
            let read = Request.queueQuery(query, .readIndex)
            effects.transferCalls.append(TransferCall(lane: lane, ticket: ticket, term: raft.term, request: read))
        }
    }

    mutating func answered(_ call: TransferCall, _ response: Response, _ now: Instant, _ effects: inout ReplicaEffects)
    {
        let (lane, ticket) = (call.lane, call.ticket)
        guard isLeading, call.term == raft.term, state.queues.transfers[lane] == ticket else { return }
        leadership.transfers.open[lane] = (ticket, now + TransferAttempts.pause)
        guard case .queue(let answer) = response else { return }
        if case .transferred(let count) = answer.response {
            proposeInternal(.queue(.endTransfer(lane, ticket: ticket, taken: count)), now, &effects)
        } else if case .queue(let view) = answer.response {
            proposeInternal(.queue(.aimTransfer(lane, ticket: ticket, lanes: view?.settings.lanes ?? 1)), now, &effects)
        } else if var transfer = state.queues.transfer(from: lane, date: state.calendar.date(of:)) {
            transfer.publish.messages = MessageList(answer.contents.compactMap { try? $0?.unpacked() })
            guard transfer.publish.messages.count == transfer.items.count else { return }
            leadership.transfers.open[lane] = (ticket, .distantFuture)
            let send = Request.queue(.transfer(transfer))
            effects.transferCalls.append(TransferCall(lane: lane, ticket: ticket, term: call.term, request: send))
        }
    }
}
