// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// One shard's side of transfers. `TransferRules` compares the two sides.
extension QueueModel {
    /// No answer tells that a transfer has begun, so the state is asked, and its choice of letters is checked.
    mutating func noteTransfers(_ step: Step, _ state: QueueState, _ violations: inout ViolationLog) {
        if case .aimTransfer = step.command { return }
        for (name, ticket) in state.transfers where ticket == step.outcome.index {
            guard let lane = lane(name), lanes[lane].transfer == nil,
                let transfer = state.transfer(from: name, date: { $0 })
            else { return expect(false, "no transfer from \(name) can begin", step, &violations) }
            let job = transfer.publish.declares ? nil : lanes[lane].redrive?.command
            for item in transfer.items {
                guard let position = index[item.id], case let message = messages[position], let letter = message.letter,
                    message.lane == lane, message.place == .dead || message.place == .ready && job != nil
                else { return expect(false, "message \(item.id) is no waiting letter of \(name)", step, &violations) }
                let target =
                    job.map { $0.target == "" ? letter.origin : $0.target } ?? Self.deadLetterLane(of: lanes[lane])
                let isMeant = job?.cause ?? letter.cause == letter.cause && job?.message ?? item.id == item.id
                let isWhole = item.letter == (job == nil ? letter : nil) && item.deliveries == message.deliveries
                expect(
                    isMeant && isWhole && target == transfer.publish.queue,
                    "\(item) may not leave",
                    step,
                    &violations
                )
                (messages[position].place, messages[position].leftFrom) = (.dead, message.place)
            }
            lanes[lane].transfer = (transfer, isCounted: job != nil)
        }
    }

    mutating func noteAim(of name: Name, _ state: QueueState) {
        guard let lane = lane(name), let aimed = state.transfer(from: name, date: { $0 }) else { return }
        lanes[lane].transfer?.command = aimed
    }

    mutating func endTransfer(_ name: Name, _ ticket: LogIndex, _ taken: UInt64) {
        guard let lane = lane(name), let (transfer, isCounted) = lanes[lane].transfer, transfer.ticket == ticket else {
            return
        }
        lanes[lane].transfer = nil
        for (place, position) in transfer.items.compactMap({ index[$0.id] }).enumerated() {
            messages[position].place = messages[position].leftFrom.take() ?? .dead
            endedTransfers.append((messages[position].id, hasLeft: place < taken))
            guard place < taken else { continue }
            end(position, .transferred)
            if !transfer.publish.declares { redriven += 1 }
            if isCounted { lanes[lane].redrive?.moved += 1 }
        }
        if taken < transfer.items.count { probes.append(.transferRefused) }
    }

    mutating func accept(_ transfer: Transfer, _ step: Step, _ state: QueueState) {
        // A letter may be dropped again for one behind it, so only the count tells which were stored.
        let count = Int(state.totals.movedIn - arrived)
        if count == 0, step.response != .transferred(0) { probes.append(.transferRepeated) }
        guard let lane = lane(transfer.publish.queue) else { return }
        for (ordinal, item) in transfer.items.prefix(count).enumerated() {
            let id = MessageID(entry: step.outcome.index, ordinal: ordinal)
            var message = Message(
                id: id,
                content: transfer.publish.messages[ordinal],
                published: step.stamp,
                lane: lane
            )
            (message.deliveries, message.cause) = (item.deliveries, item.cause)
            (message.letter, message.origin) = (item.letter, item.origin)
            message.letter?.died = step.stamp
            // A tenant too many shares the common turn, so it is not ordered with its own messages.
            message.isAtHome = Self.view(of: id, in: lanes[lane].name, state)?.tenant == message.content.tenant
            begin(message)
            move(messages.count - 1, to: lane, step)
            arrived += 1
            probes.append(item.letter == nil ? .redriveTransferred : .deadLetterTransferred)
        }
    }
}

/// A message that changes its shard is never in neither queue, and never stored twice.
struct TransferRules {
    /// The messages that a target has stored, by their place in the source.
    private var stored = LookupTable<[UInt64], Bool>()

    mutating func apply(
        _ outcome: Witness.Outcome,
        _ shard: Int,
        _ models: [QueueModel],
        _ violations: inout ViolationLog
    ) {
        for (id, hasLeft) in models[shard].endedTransfers {
            violations.expect(
                stored[[UInt64(shard), id.rawValue]] ?? false == hasLeft,
                .queueTransfer,
                "message \(id) of shard \(shard) ends up in \(hasLeft ? "neither queue" : "both queues")"
            )
        }
        guard case .queue(.transfer(let transfer)) = outcome.envelope.command else { return }
        let source = models[Int(transfer.sourceShard.rawValue)]
        for (ordinal, item) in transfer.items.enumerated() {
            guard let copy = models[shard].message(MessageID(entry: outcome.index, ordinal: ordinal)) else { return }
            let original = source.message(item.id)
            let isFirst = exchange(&stored[[UInt64(source.shard), item.id.rawValue]], with: true) == nil
            let isSame =
                original?.content == copy.content && original?.origin?.uuid.id ?? item.id == item.origin.uuid.id
            violations.expect(
                isFirst && isSame && original?.leftFrom != nil,
                .queueTransfer,
                "entry \(outcome.index) of shard \(shard) stores message \(item.id) of shard \(source.shard), "
                    + "which is \(!isFirst ? "there already" : isSame ? "not leaving" : "another")"
            )
        }
    }
}
