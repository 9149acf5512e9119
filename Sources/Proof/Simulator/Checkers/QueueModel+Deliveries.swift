// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// Who gets what, in which order, and why again.
extension QueueModel {
    /// Answers that became due in this entry, in their order, and the wait that it begins.
    mutating func answer(_ step: Step, _ violations: inout ViolationLog) {
        if case .publish(let publish) = step.command, case .published(let ids) = step.response,
            ids.contains(where: { !$0.isDuplicate }), let lane = lane(publish.queue)
        {
            expect(!isOverfull(lane), "\(publish.queue) has more than it may", step, &violations)
        }
        for (request, response) in step.outcome.queueEffects.responses {
            if request == step.outcome.envelope.request {
                guard case .receive(let receive) = step.command else { continue }
                answerAtOnce(receive, response, step, &violations)
            } else {
                answerWait(request, response, step, &violations)
            }
        }
        guard case .receive(let receive) = step.command, step.response == nil,
            step.outcome.envelope.request.origin != 0
        else { return }
        guard let lane = lane(receive.queue), receive.waitMilliseconds > 0 else {
            return violations.report(.queueRules, report("nobody knows what the receive waits for", step))
        }
        let request = step.outcome.envelope.request
        waits[request] = Wait(receive: receive, deadline: step.stamp + receive.waitMilliseconds)
        lanes[lane].waits.append(request)
    }

    private mutating func answerAtOnce(
        _ receive: Receive,
        _ response: QueueResponse,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        let refusal = expectedRefusal(receive)
        switch response {
        case .received(let deliveries):
            guard refusal == nil, let lane = lane(receive.queue) else {
                return expect(false, "\(refusal.map { "\($0)" } ?? "") was to be said", step, &violations)
            }
            expect(
                deliveries.isEmpty || mayAllBeHeldUp(lanes[lane].waits[...], in: lane),
                "others of \(receive.queue) have waited longer",
                step,
                &violations
            )
            if deliveries.isEmpty, lanes[lane].waits.isEmpty, !mayBeHeldUp(receive, in: lane) {
                expectNothing(lane, step, &violations)
            }
            deliver(deliveries, receive, lane, step, &violations)
        case .refused(.limit), .refused(.invalid): break
        case .refused(let given):
            if case .noCredit = given { probes.append(.noCredit) }
            if case .lanes = given { probes.append(.wrongLanes) }
            expect(given == refusal, "\(refusal.map { "\($0)" } ?? "nothing") was to be refused", step, &violations)
        default: expect(false, "it was a receive", step, &violations)
        }
    }

    private func expectedRefusal(_ receive: Receive) -> QueueError? {
        guard let lane = lane(receive.queue) else { return .noQueue(receive.queue) }
        let count = lanes[lane].settings.lanes
        if receive.lanes != 0, receive.lanes != count { return .lanes(count) }
        guard receive.consumer.byteCount > 0 else { return nil }
        guard let consumer = consumer(receive.consumer) else { return .noConsumer(receive.consumer) }
        return hasCredit(consumer) ? nil : .noCredit(receive.consumer)
    }

    func consumer(_ id: Name) -> Int? { consumerIndex[id].flatMap { consumers[$0].isOpen ? $0 : nil } }

    private func hasCredit(_ consumer: Int) -> Bool {
        UInt64(consumers[consumer].inFlight) < consumers[consumer].open.credit
    }

    private mutating func answerWait(
        _ request: RequestID,
        _ response: QueueResponse,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        guard let wait = waits.removeValue(forKey: request), let lane = laneIndex[wait.receive.queue] else {
            return violations.report(.queueRules, report("request \(request) does not wait: \(response)", step))
        }
        let place = lanes[lane].waits.firstIndex(of: request) ?? 0
        let isFirst = mayAllBeHeldUp(lanes[lane].waits.prefix(place), in: lane)
        let isLast = mayAllBeHeldUp(lanes[lane].waits.dropFirst(place + 1), in: lane)
        lanes[lane].waits.removeAll { $0 == request }
        switch response {
        case .received(let deliveries) where deliveries.isEmpty:
            probes.append(.receiveTimedOut)
            expect(step.stamp >= wait.deadline, "request \(request) was to wait longer", step, &violations)
        case .received(let deliveries):
            probes.append(.deliveredToWaiting)
            // After every other end of a lease it is the turn of who came last.
            let isUnread = deliveries.first.map { $0.cause == .leaseExpired && $0.attempt % 2 == 0 } ?? false
            expect(isFirst || (isLast && isUnread), "it is not the turn of request \(request)", step, &violations)
            deliver(deliveries, wait.receive, lane, step, &violations)
        case .refused(.cancelled):
            probes.append(.receiveCancelled)
            if case .cancelWait(request) = step.command { return }
            if rules.endsWaitsOnResume, case .resumeConsumer(wait.receive.consumer, _) = step.command { return }
            expect(false, "nobody cancelled request \(request)", step, &violations)
        case .refused(.noCredit(let id)):
            probes.append(.noCredit)
            expect(consumer(id).map { !hasCredit($0) } ?? false, "\(id) has credit left", step, &violations)
        case .refused(.ended):
            let isOver = !lanes[lane].exists || consumer(wait.receive.consumer) == nil
            expect(isOver, "what request \(request) waits for goes on", step, &violations)
        default: expect(false, "request \(request) is a receive: \(response)", step, &violations)
        }
    }

    // MARK: Deliveries

    private mutating func deliver(
        _ deliveries: [Delivery],
        _ receive: Receive,
        _ lane: Int,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        guard !deliveries.isEmpty else { return }
        expect(!lanes[lane].isConsumePaused && lanes[lane].exists, "the queue does not deliver", step, &violations)
        let bytes = deliveries.reduce(0) { $0 + $1.bytes }
        expect(
            UInt64(deliveries.count) <= receive.count
                && (receive.maxBytes == 0 || deliveries.count == 1 || bytes <= receive.maxBytes),
            "that is more than \(receive) asks for",
            step,
            &violations
        )
        for delivery in deliveries {
            deliver(delivery, receive, lane, step, &violations)
            guard violations.isClean else { return }
        }
    }

    private mutating func deliver(
        _ delivery: Delivery,
        _ receive: Receive,
        _ lane: Int,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        func wrong(_ checker: CheckerName, _ what: String) {
            violations.report(
                checker,
                "entry \(step.outcome.index) of shard \(shard) delivers \(delivery) of \(lanes[lane].name), but \(what)"
            )
        }
        guard let position = index[delivery.id] else { return wrong(.queueDelivery, "nobody published it") }
        let message = messages[position]
        guard message.lane == lane else { return wrong(.queueDelivery, "it is in \(lanes[message.lane].name)") }
        switch message.place {
        case .gone(let end): return wrong(.queueDelivery, "it was \(end)")
        case .dead: return wrong(.queueDelivery, "it is dead")
        case .inFlight: return wrong(.queueLease, "it is leased until \(message.due), and it is \(step.stamp)")
        case .delayed: return wrong(.queueLease, "it is delayed until \(message.due), and it is \(step.stamp)")
        case .ready: break
        }
        guard message.expires == 0 || message.expires > step.stamp else {
            return wrong(.queueDelivery, "its lifetime ended at \(message.expires)")
        }
        let lease = receive.leaseMilliseconds > 0 ? receive.leaseMilliseconds : lanes[lane].settings.leaseMilliseconds
        if message.firstDelivered == 0, rules.notesFirstDelivery { messages[position].firstDelivered = step.stamp }
        let expected = expectedDelivery(of: messages[position], in: lanes[lane], lease)
        guard delivery == expected else { return wrong(.queueDelivery, "\(expected) is right") }
        if let fault = misordered(position, lane, step.stamp) { return wrong(.queueOrder, fault) }
        if message.deliveries > 0 {
            redelivered.append((message.id, message.cause))
            probes.append(.messageRedelivered)
        }
        probes.append(.messageDelivered)
        messages[position].deliveries += 1
        messages[position].place = .inFlight
        messages[position].due = step.stamp + lease
        delivered += 1
        guard receive.consumer.byteCount > 0 else { return }
        guard let consumer = consumer(receive.consumer), hasCredit(consumer) else {
            return wrong(.queueRules, "\(receive.consumer) may have no more")
        }
        if [.consumerExpired, .leaseExpired].contains(message.cause) { consumers[consumer].inherited.append(position) }
        if isSuspect(position) { probes.append(.suspectDelivered) }
        guard !runsSuspect(consumer),
            consumers[consumer].inFlight == 0 || !isSuspect(position) || step.stamp >= message.aloneUntil
        else {
            return wrong(.queueRules, "\(receive.consumer) would run a suspect beside another message")
        }
        messages[position].consumer = consumer
        consumers[consumer].inFlight += 1
    }

    private func expectedDelivery(of message: Message, in lane: Lane, _ lease: UInt64) -> Delivery {
        Delivery(
            id: message.id,
            receipt: Receipt(
                shard: ShardID(UInt16(shard)),
                lane: lane.number,
                tag: lane.tag,
                message: message.id,
                delivery: message.deliveries + 1
            ),
            attempt: message.failures + 1,
            key: message.content.key,
            priority: message.content.priority,
            published: message.published,
            bytes: UInt64(message.content.storedBytes),
            leaseMilliseconds: lease,
            cause: message.cause,
            deadLetter: message.letter,
            firstDelivered: message.firstDelivered,
            origin: message.origin
        )
    }

    /// Why another message of the lane had to go before this one; nil when none had.
    private func misordered(_ position: Int, _ lane: Int, _ stamp: UInt64) -> String? {
        let message = messages[position]
        let key = message.content.key
        for other in lanes[lane].live where other != position {
            let rival = messages[other]
            if key.byteCount > 0, rival.content.key == key {
                switch rival.place {
                case .inFlight: return "\(rival.id) of its key is in flight"
                case .delayed where rival.deliveries > 0: return "\(rival.id) of its key was put off and holds it"
                case .ready where rival.isInOrder && message.isInOrder && rival.id < message.id:
                    return "\(rival.id) of its key comes first"
                default: continue
                }
            }
            guard rival.place == .ready, rival.isAtHome, message.isAtHome, rival.content.key.byteCount == 0,
                rival.content.tenant == message.content.tenant, rival.expires == 0 || rival.expires > stamp
            else { continue }
            if rival.content.priority > message.content.priority { return "\(rival.id) has a higher priority" }
            if rival.content.priority == message.content.priority, rival.id < message.id {
                return "\(rival.id) is older"
            }
        }
        return nil
    }

    // MARK: Idle receives

    /// After each entry: nobody waits at a queue that could deliver.
    func checkNobodyStarves(_ step: Step, _ violations: inout ViolationLog) {
        for lane in lanes.indices where lanes[lane].exists && !mayAllBeHeldUp(lanes[lane].waits[...], in: lane) {
            expectNothing(lane, step, &violations)
        }
    }

    private func expectNothing(_ lane: Int, _ step: Step, _ violations: inout ViolationLog) {
        guard !lanes[lane].isConsumePaused, limits.deliveriesPerCommand >= 1_024 else { return }
        var inFlight = 0
        var deliverable: MessageID?
        for position in lanes[lane].live {
            let message = messages[position]
            if message.place == .inFlight { inFlight += 1 }
            guard message.place == .ready, message.content.key.byteCount == 0, deliverable == nil,
                message.expires == 0 || message.expires > step.stamp
            else { continue }
            deliverable = message.id
        }
        guard let deliverable, inFlight < limits.inFlightPerQueue else { return }
        violations.report(
            .queueRules,
            report("\(deliverable) of \(lanes[lane].name) could be delivered to a receive that got nothing", step)
        )
    }
}
