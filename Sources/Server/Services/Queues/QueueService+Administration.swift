// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// The operations that concern a queue as a whole. All of it can be repeated: what was done is found done.
extension QueueService {
    // MARK: Declaring

    func declare(
        _ name: Name,
        _ wanted: QueueSettings,
        _ timeout: Interval?,
        _ completion: @escaping Completion
    ) {
        var settings = wanted
        settings.lanes = max(1, wanted.lanes)
        port.submit(.queue(.declare(name, settings)), timeout: timeout) { [settings] response in
            if case .exists(let present) = response.queueRefusal {
                var same = wanted
                if wanted.lanes == 0, present.lanes > 1 { same.lanes = present.lanes }
                if wanted.perKey == 0 { same.perKey = present.perKey }
                if same != wanted { return self.declare(name, same, timeout, completion) }
            }
            guard case .declared(let created) = response.queueResponse else {
                return completion(.failed(response.ofQueue))
            }
            self.learn(settings.lanes, of: name)
            let lanes = LaneMap(queue: name, lanes: Int(clamping: settings.lanes))
            // The first lane is there: what fails from here on leaves something behind.
            let begun = Self.begun("the queue's first lane was made", completion)
            self.put(Array(lanes.names.dropFirst()), settings, timeout, begun) {
                self.provide(deadLettersOf: name, settings, timeout, begun) {
                    completion(.declared(created: created))
                }
            }
        }
    }

    /// Once an operation has begun to take effect, nobody may be told that nothing was done.
    private static func begun(_ what: String, _ completion: @escaping Completion) -> Completion {
        { result in
            guard case .failed(let response) = result, let text = Problem(response) else {
                return completion(result)
            }
            let reason = "\(what), then: \(text.detail); repeat it to complete it"
            completion(.failed(.unavailable(.unknown, reason: reason)))
        }
    }

    /// Makes lanes with these settings, or gives them to those that exist.
    private func put(
        _ laneNames: [Name],
        _ settings: QueueSettings,
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        then: @escaping () -> Void
    ) {
        gather(laneNames.map { .declare($0, settings) }, timeout) { responses in
            var others: [Name] = []
            var done: [Response] = []
            for (laneName, response) in zip(laneNames, responses) {
                if case .exists = response.queueRefusal { others.append(laneName) } else { done.append(response) }
            }
            if let failure = done.failure(of: "the change") { return completion(.failed(failure)) }
            self.gather(others.map { .update($0, settings) }, timeout) { responses in
                if let failure = responses.failure(of: "the change") { return completion(.failed(failure)) }
                then()
            }
        }
    }

    /// The dead-letter queue has a lane for each of the queue's. One of the same tag has been made with the queue's
    /// lanes, unless there were too many queues.
    private func provide(
        deadLettersOf name: Name,
        _ settings: QueueSettings,
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        then: @escaping () -> Void
    ) {
        let other = settings.deadLetter
        guard other.byteCount > 0, other != name else { return then() }
        find(other, timeout, completion) { view in
            let carryOn: Completion = { result in
                if case .failed = result { completion(result) } else { then() }
            }
            if view == nil, !LaneMap.areTogether(name, other) {
                return self.change(.provide(other), timeout, completion) { _ in
                    self.provide(deadLettersOf: name, settings, timeout, completion, then: then)
                }
            }
            guard let view else {
                var plain = QueueSettings()
                plain.lanes = settings.lanes
                return self.declare(other, plain, timeout, carryOn)
            }
            // The letters of several lanes can share one, which keeps the order of a FIFO queue.
            guard view.settings.lanes < settings.lanes, !LaneMap.isFIFO(other) || LaneMap.areTogether(name, other)
            else { return then() }
            self.update(other, { $0.lanes = settings.lanes }, timeout, depth: 1, carryOn)
        }
    }

    func update(
        _ name: Name,
        _ change: @escaping QueueSettingsChange,
        _ timeout: Interval?,
        depth: Int = 0,
        _ completion: @escaping Completion
    ) {
        look(at: name, timeout, completion) { view in
            var settings = view.settings
            change(&settings)
            guard settings.lanes >= view.settings.lanes else {
                let refusal = QueueError.lanesLowered(from: view.settings.lanes)
                return completion(.failed(.queue(QueueAnswer(.refused(refusal)))))
            }
            guard settings.lanes <= UInt64(QueueLimits.lanes) else {
                let refusal = QueueError.invalid("a queue has 1 to \(QueueLimits.lanes) lanes")
                return completion(.failed(.queue(QueueAnswer(.refused(refusal)))))
            }
            if let refusal = view.settings.refusal(ofChangeTo: settings, in: name) {
                return completion(.failed(.queue(QueueAnswer(.refused(refusal)))))
            }
            self.apply(settings, to: name, from: view.settings.lanes, timeout) { result in
                // A ring of dead-letter queues ends here.
                guard case .updated = result, depth < 2 else { return completion(result) }
                let begun = Self.begun("the queue was changed", completion)
                self.provide(deadLettersOf: name, settings, timeout, begun) { completion(result) }
            }
        }
    }

    /// New lanes are made first, so that whoever learns of them finds them. The first lane announces them, so it
    /// changes last.
    private func apply(
        _ settings: QueueSettings,
        to name: Name,
        from old: UInt64,
        _ timeout: Interval?,
        _ completion: @escaping Completion
    ) {
        let laneNames = LaneMap(queue: name, lanes: Int(clamping: settings.lanes)).names
        let isOne = old == 1 && settings.lanes == 1
        let begun = isOne ? completion : Self.begun("some of its lanes were changed", completion)
        put(Array(laneNames[Int(clamping: old)...]), settings, timeout, completion) {
            self.put(Array(laneNames[..<Int(clamping: old)].dropFirst()), settings, timeout, begun) {
                self.port.submit(.queue(.update(name, settings)), timeout: timeout) { response in
                    guard case .updated = response.queueResponse else {
                        return begun(.failed(response.ofQueue))
                    }
                    self.learn(settings.lanes, of: name)
                    completion(.updated(settings))
                }
            }
        }
    }

    // MARK: With labels

    func create(
        _ name: Name,
        _ settings: QueueSettings,
        _ labels: QueueLabels,
        _ timeout: Interval?,
        _ completion: @escaping Completion
    ) {
        change(.create(name, settings, labels), timeout, completion) { view in
            var wanted = settings
            wanted.lanes = view.settings.lanes
            guard wanted == view.settings else { return completion(.stats(view)) }
            let others = LaneMap(queue: name, lanes: Int(clamping: wanted.lanes)).names.dropFirst()
            let begun = Self.begun("the queue's first lane was made", completion)
            self.put(Array(others), view.settings, timeout, begun) {
                self.provide(deadLettersOf: name, view.settings, timeout, begun) { completion(.stats(view)) }
            }
        }
    }

    func amend(_ name: Name, _ amendment: QueueAmendment, _ timeout: Interval?, _ completion: @escaping Completion) {
        change(.amend(name, amendment), timeout, completion) { view in
            guard amendment.withoutLabels != QueueAmendment() else { return completion(.stats(view)) }
            let others = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).names.dropFirst()
            let begun = Self.begun("the queue's first lane was changed", completion)
            self.gather(others.map { .amend($0, amendment.withoutLabels) }, timeout) { responses in
                if let failure = responses.failure(of: "the change") { return begun(.failed(failure)) }
                guard amendment.deadLetter != nil else { return completion(.stats(view)) }
                self.provide(deadLettersOf: name, view.settings, timeout, begun) { completion(.stats(view)) }
            }
        }
    }

    private func change(
        _ command: QueueCommand,
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        then: @escaping (QueueView) -> Void
    ) {
        port.submit(.queue(command), timeout: timeout) { response in
            guard case .queue(let view?) = response.queueResponse else { return completion(.failed(response.ofQueue)) }
            self.learn(view.settings.lanes, of: view.name)
            then(view)
        }
    }

    // MARK: Every lane

    /// The first lane goes last: as long as it is there, an interrupted deletion can be repeated.
    func delete(_ name: Name, _ timeout: Interval?, _ completion: @escaping Completion) {
        look(at: name, timeout, completion) { view in
            let laneNames = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).names
            self.gather(laneNames.dropFirst().map { .delete($0) }, timeout) { responses in
                let present = responses.filter { !$0.isNoQueue }
                if let failure = present.failure(of: "the deletion") { return completion(.failed(failure)) }
                self.port.submit(.queue(.delete(name)), timeout: timeout) { response in
                    let all = present + [response]
                    if let failure = all.failure(of: "the deletion") { return completion(.failed(failure)) }
                    self.forget(name)
                    completion(.deleted(messages: all.reduce(0) { $0 + $1.removed }))
                }
            }
        }
    }

    func purge(_ name: Name, _ timeout: Interval?, _ completion: @escaping Completion) {
        onEveryLane(name, "the purge", timeout, completion, { .purge($0) }) { responses in
            .purged(messages: responses.reduce(0) { $0 + $1.removed })
        }
    }

    func setPaused(
        _ name: Name,
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        command: @escaping (Name) -> QueueCommand
    ) {
        onEveryLane(name, "it", timeout, completion, command) { _ in .pausedOrResumed }
    }

    func cancelRedrive(_ name: Name, _ timeout: Interval?, _ completion: @escaping Completion) {
        onEveryLane(name, "it", timeout, completion, { .cancelRedrive($0) }) { $0.redrive }
    }

    private func onEveryLane(
        _ name: Name,
        _ what: String,
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        _ command: @escaping (Name) -> QueueCommand,
        result: @escaping ([Response]) -> QueueResult
    ) {
        look(at: name, timeout, completion) { view in
            let lanes = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes))
            self.gather(lanes.names.map(command), timeout) { responses in
                completion(responses.failure(of: what).map { .failed($0) } ?? result(responses))
            }
        }
    }

    // MARK: Redrive

    /// All lanes are asked at once when all dead letters are to move, and one by one when the count is limited.
    func redrive(
        _ redrive: Redrive,
        only id: QueueMessageID? = nil,
        _ timeout: Interval?,
        _ completion: @escaping Completion
    ) {
        lanes(of: redrive, timeout, completion) { lanes, targets in
            let parts = (0..<lanes.lanes).filter { lane in id.map { $0.lane == lane } ?? true }.map { lane in
                var part = redrive
                part.queue = lanes.name(of: lane)
                part.target = targets.name(of: lane % targets.lanes)
                part.message = id?.id
                if redrive.rate > 0 {
                    part.rate = max(1, redrive.rate / UInt64(lanes.lanes))
                }
                part.terms?.sourceLanes = UInt16(lanes.lanes)

                return part
            }
            if redrive.count > 0 { return self.redrive(parts[...], [], timeout, completion) }
            self.gather(parts.map { .redrive($0) }, timeout) { responses in
                guard let failure = responses.failure(of: "the redrive") else { return completion(responses.redrive) }
                // A task that has not begun in every lane is not listed, so nobody could cancel it.
                let begun = zip(parts, responses).filter { $0.terms != nil && $1.queueResponse != nil }
                self.gather(begun.map { .cancelRedrive($0.0.queue) }, timeout) { _ in completion(.failed(failure)) }
            }
        }
    }

    private func lanes(
        of redrive: Redrive,
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        then: @escaping (_ source: LaneMap, _ target: LaneMap) -> Void
    ) {
        look(at: redrive.queue, timeout, completion) { view in
            let source = LaneMap(queue: view.name, lanes: Int(clamping: view.settings.lanes))
            guard redrive.target.byteCount > 0 else { return then(source, LaneMap(queue: "", lanes: 1)) }
            self.look(at: redrive.target, timeout, completion) {
                then(source, LaneMap(queue: $0.name, lanes: Int(clamping: $0.settings.lanes)))
            }
        }
    }

    private func redrive(
        _ parts: ArraySlice<Redrive>,
        _ before: [Response],
        _ timeout: Interval?,
        _ completion: @escaping Completion
    ) {
        let total = before.reduce(0) { $0 + $1.redriven.moved + $1.redriven.left }
        guard var part = parts.first, total < part.count else { return completion(before.redrive) }
        part.count -= total
        port.submit(.queue(.redrive(part)), timeout: timeout) { response in
            let responses = before + [response]
            if let failure = responses.failure(of: "the redrive") { return completion(.failed(failure)) }
            self.redrive(parts.dropFirst(), responses, timeout, completion)
        }
    }

    // MARK: One message

    /// The key or the id chooses the lane, as for a publish, so that a repetition is recognised.
    func restore(_ letter: LetterRestore, _ timeout: Interval?, _ completion: @escaping Completion) {
        look(at: letter.publish.queue, timeout, completion) { view in
            let map = LaneMap(queue: view.name, lanes: Int(clamping: view.settings.lanes))
            let name = letter.publish.messages.flatMap { [$0.key, $0.dedup] }.first { $0.byteCount > 0 }
            let lane = name.map(map.lane(forKey:)) ?? map.lane(forTurn: self.nextTurn())
            var routed = letter
            routed.publish.queue = map.name(of: lane)
            routed.publish.lanes = view.settings.lanes
            if letter.letter.originQueue == view.name { routed.letter.origin = routed.publish.queue }
            self.port.submit(.queue(.restoreLetters(routed)), timeout: timeout) { response in
                guard case .published(let ids) = response.queueResponse else {
                    return completion(.failed(response.ofQueue))
                }
                completion(.published(ids.map { PublishedMessage($0, lane: lane) }))
            }
        }
    }

    func cancel(_ name: Name, _ id: QueueMessageID, _ timeout: Interval?, _ completion: @escaping Completion) {
        look(at: name, timeout, completion) { view in
            guard UInt64(id.lane) < view.settings.lanes else { return completion(.cancelled(.notFound)) }
            let laneName = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).name(of: Int(id.lane))
            self.port.submit(.queue(.cancelMessage(laneName, id.id)), timeout: timeout) { response in
                guard case .messageCancelled(let outcome) = response.queueResponse else {
                    return completion(.failed(response.ofQueue))
                }
                completion(.cancelled(outcome))
            }
        }
    }
}

extension Response {
    /// Returns messages that a purge or a deletion removed.
    fileprivate var removed: UInt64 {
        switch queueResponse {
        case .purged(let messages), .deleted(let messages): messages
        default: 0
        }
    }

    fileprivate var redriven: (moved: UInt64, left: UInt64) {
        if case .redrive(let moved, let left) = queueResponse { (moved, left) } else { (0, 0) }
    }
}

extension [Response] {
    fileprivate var redrive: QueueResult {
        .redrive(moved: reduce(0) { $0 + $1.redriven.moved }, left: reduce(0) { $0 + $1.redriven.left })
    }
}
