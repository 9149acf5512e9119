// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// The promises of SQS that one shard's log shows: the order of FIFO groups, the place of a message that has failed,
/// changes of visibility, and the repetition of receives.
struct SQSRules {
    /// The receipts of each attempt id, by lane and id, and the receipts that any command has named.
    private var attempts = LookupTable<[Name], [Receipt]>()
    private var named = LookupTable<Receipt, Bool>()
    private var receives = LookupTable<RequestID, Receive>()
    /// Whether each lane's latest delivery was a retry.
    private var hasRetried = LookupTable<Name, Bool>()

    /// `state` is that after the entry.
    mutating func apply(_ outcome: Witness.Outcome, _ state: QueueState, _ violations: inout ViolationLog) {
        guard case .queue(let command) = outcome.envelope.command, !outcome.isDuplicate else { return }
        if case .receive(let receive) = command { receives[outcome.envelope.request] = receive }
        if case .settle(let settle) = command {
            for receipt in settle.receipts { named[receipt] = true }
            checkVisibility(after: settle, outcome, state, &violations)
        }
        for case (let request, .received(let deliveries)) in outcome.queueEffects.responses {
            guard let receive = receives[request] else { continue }
            let isRepeated = checkAttempt(
                receive,
                deliveries,
                isAnsweredAtOnce: request == outcome.envelope.request,
                state,
                &violations
            )
            guard !isRepeated else { continue }
            checkOrder(of: deliveries.map(\.id), leaving: receive.queue, state, &violations)
            for delivery in deliveries { checkTurn(of: delivery, from: receive.queue, state, &violations) }
        }
        for (lane, ticket) in state.transfers where ticket == outcome.index {
            guard let transfer = state.transfer(from: lane, date: { $0 }), !transfer.publish.declares else { continue }
            checkOrder(of: transfer.items.map(\.id), leaving: lane, state, &violations)
        }
        if outcome.index.rawValue % 4 == 0, let fault = state.inconsistency() {
            violations.report(.queueAccounting, fault)
        }
    }

    /// Returns whether the receive has the deliveries of an earlier one.
    private mutating func checkAttempt(
        _ receive: Receive,
        _ deliveries: [Delivery],
        isAnsweredAtOnce: Bool,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) -> Bool {
        guard let id = receive.terms?.attempt, id != "", isAnsweredAtOnce || !deliveries.isEmpty else { return false }
        let receipts = deliveries.map(\.receipt)
        guard let earlier = exchange(&attempts[[receive.queue, id]], with: receipts), !earlier.isEmpty else {
            return false
        }
        let flight = state.messages(in: receive.queue, [.inFlight]).map(\.id)
        let isUntouched = earlier.allSatisfy {
            state.isOutstanding($0) && named[$0] == nil && flight.contains($0.message)
        }
        violations.expect(
            !isUntouched || receipts == earlier,
            .queueDelivery,
            "the repetition of receive \(id) gets other messages"
        )
        return earlier.first == receipts.first
    }

    /// Retries and the backlog take turns while both have messages. A message without attempts left keeps its place, so
    /// this looks at the standard queue that never has a redrive policy.
    private mutating func checkTurn(
        of delivery: Delivery,
        from lane: Name,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        guard state.rules.alternatesRetries, lane.text.hasPrefix(SQSUsers.pairs[0].dead.text) else { return }
        let isRetry = delivery.attempt > 1
        guard exchange(&hasRetried[lane], with: isRetry) == isRetry,
            let passed = state.messages(in: lane, [.ready]).first(where: { ($0.failures > 0) != isRetry })
        else { return }
        violations.report(.queueOrder, "message \(delivery.id) leaves \(lane), where it is the turn of \(passed.id)")
    }

    /// In a standard queue, any receipt of a message changes its visibility.
    private func checkVisibility(
        after settle: Settle,
        _ outcome: Witness.Outcome,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        guard state.rules.takesEarlierReceipts, !LaneMap.isFIFO(settle.queue), case .hold(let time) = settle.settlement,
            let id = settle.receipts.first?.message, let view = QueueModel.view(of: id, in: settle.queue, state),
            view.state != .dead
        else { return }
        var isDone = false
        var isVisible = view.state == .ready
        for (_, response) in outcome.queueEffects.responses {
            if case .settled(let outcomes) = response { isDone = outcomes[0] == .done }
            if case .received(let taken) = response, taken.contains(where: { $0.id == id }) { isVisible = true }
        }
        violations.expect(
            isDone && (time == 0 ? isVisible : !isVisible && view.due == state.stamp + time),
            .queueReceipts,
            "message \(id) of \(settle.queue) was to be hidden for \(time) ms from \(state.stamp), and is \(view)"
        )
    }

    /// Ids rise in the order of arrival. So the messages of a group leave by rising ids, ahead of all that stay, and
    /// while none of those is in flight. Only one that has failed need not wait for the later ones of its batch.
    private func checkOrder(
        of ids: [MessageID],
        leaving lane: Name,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        guard LaneMap.isFIFO(lane), !ids.isEmpty else { return }
        let all = state.messages(in: lane, MessageState.allCases)
        for (place, id) in ids.enumerated() {
            guard let own = all.first(where: { $0.id == id }) else { continue }
            for other in all where other.key == own.key && other.id != id {
                let isInOrder =
                    ids.firstIndex(of: other.id).map { ($0 < place) == (other.id < id) }
                    ?? (other.state == .dead || other.id > id && (other.state != .inFlight || own.failures > 0))
                violations.expect(
                    isInOrder,
                    .queueOrder,
                    "message \(id) leaves \(lane) out of order with \(other.id), which is \(other.state)"
                )
            }
        }
    }
}

extension QueueState {
    fileprivate func messages(in lane: Name, _ states: [MessageState]) -> [MessageView] {
        states.flatMap { state -> [MessageView] in
            let page = QueueQuery.page(
                lane,
                state,
                after: MessagePlace(time: 0, id: .zero),
                limit: QueueLimits.pageEntries
            )
            if case .page(let views, _) = query(page, stamp: stamp) { return views }
            return []
        }
    }
}
