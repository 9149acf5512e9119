// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

/// Queues come and go, and messages are published to them.
extension QueueModel {
    /// Lanes that this entry made: declared, published to, or the first dead letter's.
    mutating func noteLanes(_ step: Step) {
        for case .declared(let name) in step.outcome.queueEffects.events {
            var settings = QueueSettings()
            var isUndeclared = true
            if case .declare(let declared, let given) = step.command, declared == name {
                settings = given
                isUndeclared = false
            } else if case .transfer(let transfer) = step.command {
                settings.lanes = rules.aimsTransfers ? 1 : transfer.publish.lanes
            } else if let given = step.givenSettings {
                settings.lanes = given.lanes
            } else if let origin = lanes.first(where: { $0.exists && Self.deadLetterLane(of: $0) == name }) {
                settings.lanes = origin.settings.lanes
            }
            let lane = Lane(
                name: name,
                tag: Receipt.tag(of: name),
                number: LaneMap.parse(name)?.lane ?? 0,
                settings: settings,
                isUndeclared: isUndeclared
            )
            laneIndex[name] = lanes.count
            lanes.append(lane)
        }
    }

    static func deadLetterLane(of lane: Lane) -> Name? {
        guard lane.settings.deadLetter.byteCount > 0 else { return nil }
        return LaneMap(queue: lane.settings.deadLetter, lanes: Int(lane.settings.lanes)).name(of: Int(lane.number))
    }

    mutating func changeLane(_ step: Step, _ violations: inout ViolationLog) {
        switch (step.command, step.response) {
        case (.declare(let name, let settings), .declared(created: false)):
            guard let lane = lane(name) else { return expect(false, "there was no such queue", step, &violations) }
            let isFirst = lanes[lane].isUndeclared
            expect(isFirst || lanes[lane].settings == settings, "the queue has other settings", step, &violations)
            lanes[lane].settings = settings
            lanes[lane].isUndeclared = false
        case (.update(let name, let settings), .updated):
            guard let lane = lane(name) else { return }
            expect(settings.lanes >= lanes[lane].settings.lanes, "lanes were lowered", step, &violations)
            var raised = lanes[lane].settings
            raised.lanes = settings.lanes
            if raised != settings { lanes[lane].isUndeclared = false }
            lanes[lane].settings = settings
        case (.create(let name, var settings, _), .queue(let view?)):
            guard let lane = lane(name) else { return expect(false, "there is no such queue", step, &violations) }
            settings.lanes = max(settings.lanes, lanes[lane].settings.lanes)
            if exchange(&lanes[lane].isUndeclared, with: false) { lanes[lane].settings = settings }
            expect(view.settings == lanes[lane].settings, "the queue has other settings", step, &violations)
        case (.amend(let name, let amendment), .queue):
            guard let lane = lane(name), amendment.withoutLabels != QueueAmendment() else { return }
            (lanes[lane].settings, lanes[lane].isUndeclared) = (amendment.applied(to: lanes[lane].settings), false)
        case (.delete(let name), .deleted(let messages)):
            probes.append(.queueDeleted)
            guard let lane = lane(name) else { return }
            endAll(lane, messages, step, &violations)
            lanes[lane].exists = false
        case (.purge(let name), .purged(let messages)):
            probes.append(.queuePurged)
            guard let lane = lane(name) else { return }
            endAll(lane, messages, step, &violations)
        case (.pause(let name, let side), .pausedOrResumed): setPaused(name, side, true)
        case (.resume(let name, let side), .pausedOrResumed): setPaused(name, side, false)
        case (.cancelMessage(let name, let id), .messageCancelled(let outcome)):
            cancel(id, name, outcome, step, &violations)
        case (_, .refused(.noQueue(let name))): expect(lane(name) == nil, "\(name) is there", step, &violations)
        default: break
        }
    }

    private mutating func endAll(_ lane: Int, _ count: UInt64, _ step: Step, _ violations: inout ViolationLog) {
        let live = lanes[lane].live
        expect(UInt64(live.count) == count, "\(live.count) messages were there", step, &violations)
        for position in live { end(position, .purged) }
        if lanes[lane].redrive != nil { lanes[lane].redrive = nil }
        lanes[lane].transfer = nil
    }

    private mutating func setPaused(_ name: Name, _ side: QueueSide, _ isPaused: Bool) {
        guard let lane = lane(name) else { return }
        if isPaused { probes.append(.queuePaused) }
        switch side {
        case .publish: lanes[lane].isPublishPaused = isPaused
        case .consume: lanes[lane].isConsumePaused = isPaused
        }
    }

    private mutating func cancel(
        _ id: MessageID,
        _ name: Name,
        _ outcome: CancelOutcome,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        let position = index[id].flatMap { messages[$0].isLive && lanes[messages[$0].lane].name == name ? $0 : nil }
        let expected: CancelOutcome =
            position.map { messages[$0].place == .inFlight || messages[$0].leftFrom != nil ? .inFlight : .cancelled }
            ?? .notFound
        expect(outcome == expected, "the message is \(expected)", step, &violations)
        guard outcome == .cancelled, let position else { return }
        probes.append(.messageCancelled)
        end(position, .purged)
    }

    func expect(_ condition: Bool, _ what: @autoclosure () -> String, _ step: Step, _ violations: inout ViolationLog) {
        violations.expect(condition, .queueRules, report(what(), step))
    }

    func report(_ what: String, _ step: Step) -> String {
        "entry \(step.outcome.index) of shard \(shard), \(step.command), was answered "
            + "\(step.response.map { "\($0)" } ?? "nothing"), but \(what)"
    }

    // MARK: Publishing

    mutating func publish(_ publish: Publish, _ step: Step, _ violations: inout ViolationLog) {
        let lane = lane(publish.queue)
        switch step.response {
        case .published(let ids): stored(publish, ids, lane, step, &violations)
        case .refused(let refusal): refused(publish, refusal, lane, step, &violations)
        default: expect(step.response == nil, "it was a publish", step, &violations)
        }
    }

    private mutating func stored(
        _ publish: Publish,
        _ ids: [Published],
        _ lane: Int?,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        guard let lane else { return violations.report(.queueRules, report("there is no such queue", step)) }
        expect(!(publish.guardedBy?.isStale ?? false), "its lock token is stale", step, &violations)
        expect(
            publish.lanes == 0 || publish.lanes == lanes[lane].settings.lanes,
            "the queue has \(lanes[lane].settings.lanes) lanes",
            step,
            &violations
        )
        if let key = publish.producer, let known = result(key, lane) {
            probes.append(.publishRepeated)
            let expected = known.map {
                Published(id: $0.id, status: $0.isDuplicate || !rules.marksRepetitions ? .duplicate : .repeated)
            }
            violations.expect(ids == expected, .queueDedup, report("this sequence was \(expected)", step))
            return
        }
        expect(!lanes[lane].isPublishPaused, "publishing is paused", step, &violations)
        let expected = identify(publish, lane, step)
        violations.expect(ids == expected, .queueDedup, report("it should be \(expected)", step))
        for (message, published) in zip(publish.messages, ids) {
            if published.isDuplicate {
                probes.append(.publishRepeated)
            } else {
                store(message, published.id, lane, step)
            }
        }
        if let key = publish.producer { remember(key, ids, lane) }
    }

    private mutating func store(_ message: PublishMessage, _ id: MessageID, _ lane: Int, _ step: Step) {
        let settings = lanes[lane].settings
        var stored = Message(id: id, content: message, published: step.stamp, lane: lane)
        switch message.schedule {
        case .immediately: break
        case .after(let milliseconds): stored.due = step.stamp + UInt64(clamping: milliseconds)
        case .at(let stamp): stored.due = stamp
        }
        if stored.due > step.stamp {
            stored.place = .delayed
            stored.isInOrder = false
        }
        let ttl = message.ttlMilliseconds > 0 ? message.ttlMilliseconds : settings.ttlMilliseconds
        if ttl > 0 { stored.expires = step.stamp + ttl }
        if message.dedup.byteCount > 0, settings.dedupMilliseconds > 0 {
            lanes[lane].dedup[message.dedup] = (id, step.stamp - paused + settings.dedupMilliseconds)
        }
        probes.append(.messagePublished)
        begin(stored)
    }

    /// What the ids have to be: new ones, but for application ids that are known.
    private func identify(_ publish: Publish, _ lane: Int, _ step: Step) -> [Published] {
        var own: [(name: Name, id: MessageID)] = []
        return publish.messages.enumerated().map { ordinal, message in
            let id = MessageID(entry: step.outcome.index, ordinal: ordinal)
            guard message.dedup.byteCount > 0, lanes[lane].settings.dedupMilliseconds > 0 else {
                return Published(id: id)
            }
            if let known = lanes[lane].dedup[message.dedup], known.expires > step.stamp - paused,
                !hasFreedID(known.id, in: lane)
            {
                return Published(id: known.id, status: .duplicate)
            }
            if let earlier = own.first(where: { $0.name == message.dedup }) {
                return Published(id: earlier.id, status: .duplicate)
            }
            own.append((message.dedup, id))
            return Published(id: id)
        }
    }

    /// Whether the message was cancelled or purged, in this lane or as a dead letter of it.
    private func hasFreedID(_ id: MessageID, in lane: Int) -> Bool {
        guard let since = freesIDsSince, let message = message(id), message.place == .gone(.purged) else {
            return false
        }
        let home = message.letter?.origin ?? lanes[message.lane].name
        return home == lanes[lane].name && (message.swept ?? since) >= since
    }

    private func result(_ key: ProducerSequence, _ lane: Int) -> [Published]? {
        lanes[lane].producers[key.producer]?.results.first { $0.sequence == key.sequence }?.ids
    }

    private mutating func remember(_ key: ProducerSequence, _ ids: [Published], _ lane: Int) {
        var producer = lanes[lane].producers[key.producer] ?? Producer()
        producer.results.append((key.sequence, ids))
        if producer.results.count > QueueLimits.rememberedResults {
            producer.floor = max(producer.floor, producer.results.removeFirst().sequence)
        }
        lanes[lane].producers[key.producer] = producer
    }

    private mutating func refused(
        _ publish: Publish,
        _ refusal: QueueError,
        _ lane: Int?,
        _ step: Step,
        _ violations: inout ViolationLog
    ) {
        switch refusal {
        case .fenced:
            probes.append(.publishFenced)
            expect(publish.guardedBy?.isStale ?? false, "its lock token is good", step, &violations)
        case .noQueue: expect(lane == nil, "the queue is there", step, &violations)
        case .lanes(let count):
            probes.append(.wrongLanes)
            expect(lane.map { lanes[$0].settings.lanes == count } ?? false, "that is wrong", step, &violations)
        case .paused: expect(lane.map { lanes[$0].isPublishPaused } ?? false, "it is not paused", step, &violations)
        case .full:
            probes.append(.queueFull)
            guard let lane, lanes[lane].settings.overflow == .reject else { return }
            let fresh = zip(publish.messages, identify(publish, lane, step)).filter { !$1.isDuplicate }.map(\.0)
            let held = undelivered(lane)
            let isFull =
                (lanes[lane].settings.maxLength > 0
                    && held.count + UInt64(fresh.count) > lanes[lane].settings.maxLength)
                || (lanes[lane].settings.maxBytes > 0
                    && held.bytes + fresh.reduce(0) { $0 + UInt64($1.storedBytes) } > lanes[lane].settings.maxBytes)
            expect(isFull, "there are only \(held)", step, &violations)
        case .staleSequence:
            let floor = publish.producer.flatMap { key in lane.flatMap { lanes[$0].producers[key.producer]?.floor } }
            expect((publish.producer?.sequence ?? 0) <= floor ?? 0, "the sequence is not old", step, &violations)
        case .limit, .invalid, .emptyBody, .tooLarge: break
        default: expect(false, "a publish cannot be refused so", step, &violations)
        }
    }

    /// What counts against a queue's length and bytes.
    func undelivered(_ lane: Int) -> (count: UInt64, bytes: UInt64) {
        var held: (count: UInt64, bytes: UInt64) = (0, 0)
        for position in lanes[lane].live where messages[position].place != .dead {
            held.count += 1
            held.bytes += UInt64(messages[position].content.storedBytes)
        }
        return held
    }

    /// A publish that was let in has to fit.
    func isOverfull(_ lane: Int) -> Bool {
        let settings = lanes[lane].settings
        guard settings.maxLength > 0 || settings.maxBytes > 0 else { return false }
        let held = undelivered(lane)
        return (settings.maxLength > 0 && held.count > settings.maxLength)
            || (settings.maxBytes > 0 && held.bytes > settings.maxBytes)
    }
}
