// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica

extension QueueService {
    func stats(_ name: Name, withLabels: Bool = false, _ timeout: Interval?, _ completion: @escaping Completion) {
        find(name, withLabels: withLabels, timeout, completion) { view in
            guard var view else { return completion(.stats(nil)) }
            let laneNames = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).names.dropFirst()
            self.views(of: Array(laneNames), timeout, completion) { others in
                for other in others { view.add(other) }
                completion(.stats(view))
            }
        }
    }

    func moveTasks(of name: Name, _ timeout: Interval?, _ completion: @escaping Completion) {
        ask([.moveTasks(name), .queue(name)], timeout, completion) { first in
            guard case .moveTasks(var tasks) = first[0].response, case .queue(let view?) = first[1].response else {
                return completion(.moveTasks([]))
            }
            let others = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).names.dropFirst()
            self.ask(others.map { .moveTasks($0) }, timeout, completion) { answers in
                for case .moveTasks(let parts) in answers.map(\.response) {
                    for part in parts {
                        if let place = tasks.firstIndex(where: { $0.started == part.started }) {
                            tasks[place].add(lane: part)
                        }
                    }
                }
                // A task that one lane has not begun, or has forgotten, would change its figures.
                completion(.moveTasks(tasks.reversed().filter { $0.otherLanes == 0 }))
            }
        }
    }

    /// Returns the lanes that exist, in the order asked for.
    private func views(
        of laneNames: [Name],
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        then: @escaping ([QueueView]) -> Void
    ) {
        ask(laneNames.map { .queue($0) }, timeout, completion) { answers in
            then(answers.compactMap { if case .queue(let view) = $0.response { view } else { nil } })
        }
    }

    /// Returns all answers, or the first failure.
    private func ask(
        _ queries: [QueueQuery],
        to shards: [ShardID]? = nil,
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        then: @escaping ([QueueAnswer]) -> Void
    ) {
        let requests = queries.enumerated().map { position, query in
            (request: Request.queueQuery(query, .readIndex), shard: shards?[position])
        }
        gather(requests, timeout) { responses in
            var answers: [QueueAnswer] = []
            for response in responses {
                guard response.queueResponse != nil, case .queue(let answer) = response else {
                    return completion(.failed(response.ofQueue))
                }
                answers.append(answer)
            }
            then(answers)
        }
    }

    // MARK: Messages

    /// Messages come in the order of a queue with one lane: ready ones by id, and others by when they are due or died.
    func peek(
        _ name: Name,
        _ state: MessageState,
        after id: QueueMessageID?,
        _ limit: Int,
        _ timeout: Interval?,
        _ completion: @escaping Completion
    ) {
        look(at: name, timeout, completion) { view in
            let laneNames = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).names
            var peek = Peek(laneNames: laneNames, state: state, limit: max(0, limit), timeout: timeout)
            guard let id else {
                peek.todo = laneNames.indices.map { ($0, nil) }
                return self.peek(peek, completion)
            }
            self.place(of: id, peek, completion) { place in
                peek.todo = laneNames.indices.map { ($0, place.seen(from: $0, in: Int(id.lane))) }
                self.peek(peek, completion)
            }
        }
    }

    /// Returns where the message stands. The id of a ready one says it, whatever became of it.
    private func place(
        of id: QueueMessageID,
        _ peek: Peek,
        _ completion: @escaping Completion,
        then: @escaping (MessagePlace) -> Void
    ) {
        guard peek.state != .ready else { return then(MessagePlace(time: 0, id: id.id)) }
        let gone = QueueError.invalid("message \(id) is no longer \(peek.state.word): begin again without it")
        let refusal = QueueResult.failed(.queue(QueueAnswer(.refused(gone))))
        guard Int(id.lane) < peek.laneNames.count else { return completion(refusal) }
        ask([.message(peek.laneNames[Int(id.lane)], id.id)], peek.timeout, completion) { answers in
            guard case .message(.some(let view)) = answers.first?.response, view.state == peek.state else {
                return completion(refusal)
            }
            then(view.place)
        }
    }

    private struct Peek {
        let laneNames: [Name]
        let state: MessageState
        let limit: Int
        let timeout: Interval?
        /// Lanes that are still to be asked, and for what follows which place.
        var todo: [(lane: Int, after: MessagePlace?)] = []
        /// The first messages of the lanes that have been asked.
        var found: [PeekedMessage] = []

        func query(_ lane: Int, after place: MessagePlace?) -> QueueQuery {
            guard let place else { return .peek(laneNames[lane], state, limit: limit) }
            return .page(laneNames[lane], state, after: place, limit: limit)
        }

        /// Takes what a lane has shown. It may have to go on looking, unless the page is full without that.
        mutating func take(_ answer: QueueAnswer, of lane: Int) {
            found += answer.peeked(in: lane)
            if laneNames.count > 1 { found.sort { ($0.record.place, $0.lane) < ($1.record.place, $1.lane) } }
            found = QueueService.page(of: found, limit: limit)
            guard case .page(_, .some(let next)) = answer.response else { return }
            let place = MessagePlace(time: 0, id: next)
            if found.count < limit || found.last.map({ place < $0.record.place }) ?? true { todo.append((lane, place)) }
        }
    }

    /// Lanes whose answers, each with its bodies, are in memory together.
    private static let lanesPeekedTogether = 4

    /// A queue may have a thousand lanes, so a few are asked at a time and only the first messages are kept.
    private func peek(_ peek: Peek, _ completion: @escaping Completion) {
        guard !peek.todo.isEmpty else { return completion(.messages(peek.found)) }
        let part = peek.todo.prefix(Self.lanesPeekedTogether)
        ask(part.map { peek.query($0.lane, after: $0.after) }, peek.timeout, completion) { answers in
            var next = peek
            next.todo.removeFirst(part.count)
            for (asked, answer) in zip(part, answers) { next.take(answer, of: asked.lane) }
            self.peek(next, completion)
        }
    }

    /// Returns as many messages as one answer may carry.
    fileprivate static func page(of messages: [PeekedMessage], limit: Int) -> [PeekedMessage] {
        var bytes = 0
        var count = 0
        for message in messages.prefix(limit) {
            bytes += message.content?.body.count ?? 0
            guard count == 0 || bytes <= QueueAnswer.maxBytes else { break }
            count += 1
        }
        return Array(messages.prefix(count))
    }

    func message(_ name: Name, _ id: QueueMessageID, _ timeout: Interval?, _ completion: @escaping Completion) {
        look(at: name, timeout, completion) { view in
            guard UInt64(id.lane) < view.settings.lanes else { return completion(.message(nil)) }
            let laneName = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).name(of: Int(id.lane))
            self.ask([.message(laneName, id.id)], timeout, completion) { answers in
                completion(.message(answers.first?.peeked(in: Int(id.lane)).first))
            }
        }
    }

    /// A redrive may have taken the message to any lane.
    func message(_ name: Name, _ uuid: MessageUUID, _ timeout: Interval?, _ completion: @escaping Completion) {
        look(at: name, timeout, completion) { view in
            let laneNames = LaneMap(queue: name, lanes: Int(clamping: view.settings.lanes)).names
            self.ask(laneNames.map { .find($0, uuid) }, timeout, completion) { answers in
                completion(.message(answers.enumerated().flatMap { $1.peeked(in: $0) }.first))
            }
        }
    }

    // MARK: The list

    /// Every shard is asked for its lanes. What all have told of is sure; the rest is left to the next page.
    func list(
        _ prefix: String,
        _ after: Name,
        _ limit: Int,
        _ timeout: Interval?,
        showing isShown: @escaping (Name) -> Bool,
        asksForShares: Bool = true,
        _ completion: @escaping Completion
    ) {
        let limit = max(1, min(limit, QueueLimits.pageEntries))
        let shards = (0..<port.shardCount).map { ShardID(UInt16(truncatingIfNeeded: $0)) }
        // Names are spread by their hashes, so a little more than its share of each shard nearly always fills the page.
        let mean = limit / shards.count
        let share = asksForShares ? min(limit, mean + 4 * Int(Double(mean).squareRoot()) + 8) : limit
        let query = QueueQuery.queues(prefix: prefix, after: after, limit: share)
        ask(shards.map { _ in query }, to: shards, timeout, completion) { answers in
            var views: [QueueView] = []
            var horizon: Name?
            for case .queues(let page, let next) in answers.map(\.response) {
                views += page
                if next.byteCount > 0 { horizon = min(horizon ?? next, next) }
            }
            if let horizon { views.removeAll { $0.name > horizon } }
            var queues = views.filter { $0.name.queue == $0.name && isShown($0.name) }.sorted { $0.name < $1.name }
            if share < limit, queues.count < limit, horizon != nil {
                return self.list(prefix, after, limit, timeout, showing: isShown, asksForShares: false, completion)
            }
            var next = horizon ?? ""
            if queues.count > limit {
                queues = Array(queues.prefix(limit))
                next = queues[limit - 1].name
            }
            if queues.isEmpty, let horizon {
                return self.list(prefix, horizon, limit, timeout, showing: isShown, completion)
            }
            // The cursor is a name too.
            if next.byteCount > 0, !isShown(next.queue), let last = queues.last { next = last.name }
            self.fold(views, into: queues, timeout, completion) { completion(.list($0, next: next)) }
        }
    }

    /// Adds the lanes to their queues: those at hand, and those on other pages, which are asked for.
    private func fold(
        _ views: [QueueView],
        into queues: [QueueView],
        _ timeout: Interval?,
        _ completion: @escaping Completion,
        then: @escaping ([QueueView]) -> Void
    ) {
        var lanes: [Name: QueueView] = [:]
        for view in views where view.name.queue != view.name { lanes[view.name] = view }
        let wanted = queues.flatMap { view in
            LaneMap(queue: view.name, lanes: Int(clamping: view.settings.lanes)).names.dropFirst()
        }
        self.views(of: wanted.filter { lanes[$0] == nil }, timeout, completion) { missing in
            for view in missing { lanes[view.name] = view }
            then(
                queues.map { queue in
                    var whole = queue
                    let laneNames = LaneMap(queue: queue.name, lanes: Int(clamping: queue.settings.lanes)).names
                    for laneName in laneNames.dropFirst() { if let lane = lanes[laneName] { whole.add(lane) } }
                    return whole
                }
            )
        }
    }
}

extension MessagePlace {
    /// Returns the place after which a lane goes on. Each lane has a log of its own, so that messages of several may
    /// stand at the same place: then in the order of their lanes.
    fileprivate func seen(from lane: Int, in own: Int) -> MessagePlace {
        guard lane > own, id.rawValue > 0 else { return self }
        return MessagePlace(time: time, id: MessageID(rawValue: id.rawValue - 1))
    }
}
