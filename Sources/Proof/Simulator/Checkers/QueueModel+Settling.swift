// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// Receipts, consumers, and how messages come back or die.
extension QueueModel {
    mutating func settle(
        _ settle: Settle,
        _ step: Step,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        if settle.settlement == .ack, let response = step.response {
            for (receipt, own) in Self.answers(to: settle, response) { ackAnswers[receipt, default: []].append(own) }
        }
        if step.outcome.envelope.request == .internal, let lane = lane(settle.queue) {
            // The leader gives back what a dead node took, and nobody is answered.
            for receipt in settle.receipts where receipt.tag == lanes[lane].tag && judge(receipt, step) == .done {
                if let position = index[receipt.message] {
                    carryOut(settle.settlement, position, step, state, &violations)
                }
            }
        }
        guard case .settled(let outcomes) = step.response else {
            if case .refused(.noQueue) = step.response {
                expect(lane(settle.queue) == nil, "the queue is there", step, &violations)
            }
            return
        }
        guard let lane = lane(settle.queue), outcomes.count == settle.receipts.count else {
            return expect(false, "there is no such queue", step, &violations)
        }
        for (receipt, outcome) in zip(settle.receipts, outcomes) {
            var expected = receipt.tag == lanes[lane].tag ? judge(receipt, step) : .foreign
            if expected == .stale, settle.settlement.outlastsLease {
                expected = judgeLate(receipt, settle.settlement, lane)
            }
            // One that died before it in this command may have had it dropped to make room.
            let isDropped = expected == .stale && outcome == .gone && !state.isLive(receipt.message)
            violations.expect(
                outcome == expected || isDropped,
                .queueReceipts,
                report("the receipt \(receipt) of message \(receipt.message) is \(expected)", step)
            )
            guard violations.isClean else { return }
            switch outcome {
            case .gone: probes.append(.settledAgain)
            case .stale: probes.append(.receiptStale)
            case .done:
                if let position = index[receipt.message] {
                    carryOut(settle.settlement, position, step, state, &violations)
                }
            case .foreign, .forged: break
            }
        }
    }

    private func judge(_ receipt: Receipt, _ step: Step) -> SettleOutcome {
        guard Int(receipt.shard.rawValue) == shard else { return .foreign }
        guard receipt.message.entry < step.outcome.index, receipt.delivery > 0 else { return .forged }
        guard let position = index[receipt.message], messages[position].isLive else { return .gone }
        let message = messages[position]
        guard receipt.delivery <= message.deliveries else { return .forged }
        let isCurrent =
            message.place == .inFlight && receipt.delivery == message.deliveries
            && receipt.tag == lanes[message.lane].tag
        return isCurrent ? .done : .stale
    }

    private mutating func judgeLate(_ receipt: Receipt, _ settlement: Settlement, _ lane: Int) -> SettleOutcome {
        probes.append(.settledLate)
        guard let message = message(receipt.message), message.lane == lane, message.leftFrom == nil else {
            return .gone
        }
        if settlement == .remove || settlement == .hold(milliseconds: 0) && message.place == .ready { return .done }
        let isWaiting = message.place == .ready || message.place == .delayed
        let mayHold = rules.takesEarlierReceipts || message.deliveries == receipt.delivery
        return isWaiting && message.content.key == "" && mayHold ? .done : .stale
    }

    private mutating func carryOut(
        _ settlement: Settlement,
        _ position: Int,
        _ step: Step,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        switch settlement {
        case .ack, .remove:
            probes.append(.messageAcked)
            leaveConsumer(position)
            end(position, .acked)
        case .nack(let delay, _):
            comeBack(position, .nacked, delay: UInt64(clamping: delay), step, state, &violations)
        case .giveBack(let delay):
            comeBack(position, .givenBack, delay: UInt64(clamping: delay), step, state, &violations)
        case .hold(let time) where messages[position].place != .inFlight:
            (messages[position].place, messages[position].due) = (time > 0 ? .delayed : .ready, step.stamp + time)
        case .hold(0): comeBack(position, .nacked, step, state, &violations)
        case .extend(let lease), .hold(let lease): messages[position].due = step.stamp + lease
        case .reject:
            leaveConsumer(position)
            messages[position].failures += 1
            die(position, .rejected, step, state, &violations)
        }
    }

    // MARK: Coming back

    mutating func comeBack(
        _ position: Int,
        _ cause: ReturnCause,
        delay: UInt64 = 0,
        isAmongOthers: Bool = false,
        _ step: Step,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        leaveConsumer(position)
        messages[position].cause = cause
        if rules.isolatesSuspects { messages[position].aloneUntil = step.stamp + 10_000 }
        let settings = lanes[messages[position].lane].settings
        switch cause {
        case .consumerExpired where isAmongOthers && isSuspect(position): probes.append(.neighbourSpared)
        case .nacked, .leaseExpired, .consumerExpired:
            messages[position].failures += 1
            if settings.maxAttempts > 0, messages[position].failures >= settings.maxAttempts {
                return die(position, .attempts, step, state, &violations)
            }
        case .none, .givenBack, .consumerClosed, .notResumed, .redriven: break
        }
        let expires = messages[position].expires
        if expires > 0, expires <= step.stamp {
            probes.append(.messageExpired)
            return end(position, .lost)
        }
        messages[position].place = delay > 0 ? .delayed : .ready
        messages[position].due = step.stamp + delay
        if delay > 0, messages[position].content.key.byteCount > 0 { probes.append(.keyHeld) }
    }

    /// Its event has to tell of it, and the state where it went.
    private mutating func die(
        _ position: Int,
        _ cause: DeadCause,
        _ step: Step,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        let message = messages[position]
        let lane = message.lane
        probes.append(.messageDied)
        guard let event = step.died(lanes[lane].name, message.id), event.cause == cause else {
            return expect(false, "message \(message.id) has to die of \(cause)", step, &violations)
        }
        messages[position].letter = DeadLetter(
            cause: cause,
            reason: event.reason,
            origin: message.letter?.origin ?? lanes[lane].name,
            attempts: message.failures,
            died: step.stamp
        )
        messages[position].place = .dead
        guard let target = Self.deadLetterLane(of: lanes[lane]).flatMap({ self.lane($0) }), target != lane,
            LaneMap.areTogether(lanes[lane].name, lanes[target].name)
        else {
            return
        }
        let isHere = Self.view(of: message.id, in: lanes[lane].name, state)?.deadLetter != nil
        let isThere = Self.view(of: message.id, in: lanes[target].name, state) != nil
        // In neither: the same entry has dropped it again, or redriven it.
        let mayGoOn = lanes[target].settings.overflow == .dropOldest || lanes[target].redrive != nil
        guard isThere || (!isHere && mayGoOn) else { return }
        probes.append(.deadLetterMoved)
        messages[position].failures = 0
        move(position, to: target, step)
    }

    /// To the end of another lane, or of its own.
    mutating func move(_ position: Int, to target: Int, _ step: Step) {
        let lane = messages[position].lane
        if let place = lanes[lane].live.firstIndex(of: position) { lanes[lane].live.remove(at: place) }
        lanes[target].live.append(position)
        let ttl = lanes[target].settings.ttlMilliseconds
        messages[position].lane = target
        messages[position].place = .ready
        messages[position].expires = ttl > 0 ? step.stamp + ttl : 0
        messages[position].isInOrder = false
        messages[position].isAtHome = messages[position].isAtHome && target == lane
    }

    static func view(of id: MessageID, in lane: Name, _ state: QueueState) -> MessageView? {
        if case .message(let view) = state.query(.message(lane, id), stamp: 0) { view } else { nil }
    }

    // MARK: Consumers

    mutating func changeConsumer(_ step: Step, _ state: QueueState, _ violations: inout ViolationLog) {
        if case .openConsumer(let open) = step.command { opened(open, step, &violations) }
        if case .resumeConsumer(let id, let receipts) = step.command {
            resumed(id, receipts, step, state, &violations)
        }
        for case .consumerEnded(let id, let why, let returned) in step.outcome.queueEffects.events {
            guard let consumer = consumer(id) else {
                return expect(false, "\(id) was not open", step, &violations)
            }
            switch (why, step.command) {
            case (.closed, .closeConsumer(id)): break
            case (.expired, .expireConsumer(id, _, let term)):
                probes.append(.consumerExpired)
                expect(term == step.outcome.term, "the leader of term \(term) is deposed", step, &violations)
            default: expect(false, "nobody ended \(id)", step, &violations)
            }
            expect(
                Int(returned) == consumers[consumer].inFlight,
                "\(consumers[consumer].inFlight) deliveries of \(id) have to return",
                step,
                &violations
            )
            let cause: ReturnCause = why == .closed ? .consumerClosed : .consumerExpired
            for position in flight(of: consumer) {
                if messages[position].isLive {
                    comeBack(position, cause, isAmongOthers: returned > 1, step, state, &violations)
                } else {
                    leaveConsumer(position)
                }
            }
            consumers[consumer].isOpen = false
        }
        if case .closeConsumer(let id) = step.command {
            expect(consumer(id) == nil, "\(id) is still open", step, &violations)
        }
    }

    /// Returns the consumer's messages in flight, those of purged queues included, until they are swept.
    private func flight(of consumer: Int) -> [Int] {
        guard consumers[consumer].inFlight > 0 else { return [] }
        return messages.indices.filter { messages[$0].consumer == consumer }
    }

    private mutating func opened(_ open: OpenConsumer, _ step: Step, _ violations: inout ViolationLog) {
        switch step.response {
        case .consumerOpened:
            probes.append(.consumerOpened)
            if let known = consumer(open.id) {
                expect(consumers[known].open == open, "it is open with other settings", step, &violations)
            } else {
                consumerIndex[open.id] = consumers.count
                consumers.append(Consumer(open: open))
            }
        case .refused(.consumerExists):
            let isOther = consumer(open.id).map { consumers[$0].open != open } ?? false
            expect(isOther, "no other consumer has this name", step, &violations)
        default: break
        }
    }

    private mutating func resumed(
        _ id: Name,
        _ receipts: [Receipt],
        _ step: Step,
        _ state: QueueState,
        _ violations: inout ViolationLog
    ) {
        guard case .consumerResumed(let outcomes, let returned) = step.response else {
            if case .refused(.noConsumer) = step.response {
                expect(consumer(id) == nil, "\(id) is open", step, &violations)
            }
            return
        }
        guard let consumer = consumer(id) else { return expect(false, "\(id) is not open", step, &violations) }
        probes.append(.consumerResumed)
        var kept: [MessageID] = []
        let expected = receipts.map { receipt in
            var outcome = judge(receipt, step)
            if outcome == .done {
                if message(receipt.message)?.consumer == consumer {
                    kept.append(receipt.message)
                } else {
                    outcome = .stale
                }
            }
            return outcome
        }
        violations.expect(outcomes == expected, .queueReceipts, report("it should be \(expected)", step))
        var count: UInt64 = 0
        for position in flight(of: consumer) {
            if kept.contains(messages[position].id) {
                let lease = lanes[messages[position].lane].settings.leaseMilliseconds
                messages[position].due = max(messages[position].due, step.stamp + lease)
                continue
            }
            count += 1
            probes.append(.notResumed)
            if messages[position].isLive {
                comeBack(position, .notResumed, step, state, &violations)
            } else {
                leaveConsumer(position)
            }
        }
        expect(returned == count, "\(count) deliveries have to return", step, &violations)
    }
}
