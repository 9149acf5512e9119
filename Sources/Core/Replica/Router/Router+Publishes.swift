// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

/// Publishes to one queue that travel as one publish of several messages.
struct GatheredPublish: Sendable {
    static let maxMessages = 1_024
    static let maxBytes = 1 << 20

    var publish: Publish
    var shares: [Share]
    var bytes: Int
    var deadline: Instant
    /// Others may join.
    var isOpen: Bool

    var isSeveral: Bool { shares.count > 1 || shares[0].kind == .run }

    /// False: they do not go together, or there is no room.
    fileprivate mutating func add(_ other: Publish, _ share: Share, _ size: Int, _ end: Instant) -> Bool {
        guard isOpen, publish.lanes == other.lanes, publish.declares == other.declares, Gathering.isSame(deadline, end),
            publish.messages.count + share.count <= Self.maxMessages, bytes + size <= Self.maxBytes
        else { return false }
        publish.messages.append(contentsOf: other.messages)
        shares.append(share)
        bytes += size
        deadline = min(deadline, end)
        return true
    }
}

/// The publishes of one queue that wait to be sent, in the order in which they came.
struct LanePublishes: Sendable {
    var waiting: [GatheredPublish] = []
    /// Several publishes are under way in one request that may be refused. They then go on one by one, and what came
    /// after them must not overtake them: it waits for the answer.
    var isHeld = false

    mutating func add(_ publish: Publish, _ share: Share, _ deadline: Instant, isOpen: Bool) {
        let bytes = publish.messages.storedBytes
        if isOpen, let last = waiting.indices.last, waiting[last].add(publish, share, bytes, deadline) { return }
        var group = GatheredPublish(publish: publish, shares: [share], bytes: bytes, deadline: deadline, isOpen: isOpen)
        group.publish.isRun = false
        waiting.append(group)
    }
}

/// The answers to the publishes of a run that have gone on one by one.
struct SplitRun: Sendable {
    var responses: [Response?]
    var missing: Int
}

extension Router {
    /// How long a queue that has refused several publishes at once gets each by itself: it is full, most likely, and
    /// counts what it refuses.
    private static let pause = Interval.milliseconds(10_000)

    private static let late = Response.unavailable(
        .notDone,
        reason: "earlier publishes to the queue were not answered in time"
    )

    /// False when the publish has nothing to wait for and is to be sent by itself.
    mutating func gather(
        _ publish: Publish,
        _ index: Int,
        _ caller: CallerToken,
        _ deadline: Instant,
        _ now: Instant
    ) -> Bool {
        let isRun = publish.isRun && publish.messages.count > 1 && !isPlanted(.runRefusedWhole)
        let mayJoin = publish.producer == nil && publish.guardedBy == nil && !publish.messages.isEmpty
        let isOpen = mayJoin && !isApart(publish.queue, index, now)
        let isFirst = shards[index].gathering.lanes[publish.queue] == nil
        guard isOpen || isRun || !isFirst else { return false }
        if isFirst { gathered.append((index, publish.queue)) }
        let share = Share(caller: caller, count: publish.messages.count, kind: isRun ? .run : .command)
        shards[index].gathering.commands += share.commands
        shards[index].nextCheck = min(shards[index].nextCheck, deadline)
        shards[index].gathering.lanes[publish.queue, default: LanePublishes()]
            .add(publish, share, deadline, isOpen: isOpen)
        return true
    }

    private mutating func isApart(_ queue: Name, _ index: Int, _ now: Instant) -> Bool {
        guard !shards[index].gathering.apart.isEmpty else { return false }
        if shards[index].gathering.apartEnd <= now { shards[index].gathering.apart.removeAll() }
        return (shards[index].gathering.apart[queue] ?? .zero) > now
    }

    mutating func sendPublishes(
        _ queue: Name,
        _ index: Int,
        _ now: Instant,
        _ effects: inout RouterEffects,
        _ isSure: (ShardID, Publish) -> Bool
    ) {
        guard var lane = shards[index].gathering.lanes.removeValue(forKey: queue) else { return }
        var sent = 0
        while !lane.isHeld, sent < lane.waiting.count {
            let group = lane.waiting[sent]
            sent += 1
            if group.deadline <= now {
                complete(group.shares, Self.late, index, &effects)
            } else if group.isOpen, group.isSeveral {
                var pending = Pending(group.shares[0].caller, .queue(.publish(group.publish)), deadline: group.deadline)
                pending.shares = group.shares
                pending.isHolding = !isSure(ShardID(UInt16(index)), group.publish)
                lane.isHeld = pending.isHolding
                begin(pending, index, now, &effects)
            } else {
                sendApart(group.publish, group.shares, group.deadline, index, now, &effects)
            }
        }
        lane.waiting.removeFirst(sent)
        if lane.isHeld || !lane.waiting.isEmpty { shards[index].gathering.lanes[queue] = lane }
    }

    /// Sends each publish as a request of its own.
    private mutating func sendApart(
        _ publish: Publish,
        _ shares: [Share],
        _ deadline: Instant?,
        _ index: Int,
        _ now: Instant,
        _ effects: inout RouterEffects
    ) {
        var end = 0
        for share in shares {
            let places = end..<(end + share.count)
            end = places.upperBound
            shards[index].gathering.commands -= share.commands
            guard share.kind == .run else {
                let own = shares.count == 1 ? publish : publish.part(places)
                begin(Pending(share.caller, .queue(.publish(own)), deadline: deadline), index, now, &effects)
                continue
            }
            let run = SplitRun(responses: Array(repeating: nil, count: share.count), missing: share.count)
            shards[index].gathering.splitRuns[share.caller] = run
            for place in places {
                var alone = Pending(share.caller, .queue(.publish(publish.part(place...place))), deadline: deadline)
                alone.shares = [Share(caller: share.caller, count: 1, kind: .part(place: place - places.lowerBound))]
                begin(alone, index, now, &effects)
            }
        }
    }

    /// Publishes whose time is up while they wait for the answer to a request with earlier ones.
    /// - Returns: when to look again; nil when nothing waits.
    mutating func expireWaiting(
        behind pending: Pending,
        _ index: Int,
        _ now: Instant,
        _ effects: inout RouterEffects
    ) -> Instant? {
        guard pending.isHolding, case .queue(.publish(let publish)) = pending.request,
            let waiting = shards[index].gathering.lanes[publish.queue]?.waiting
        else { return nil }
        let late = waiting.filter { $0.deadline <= now }
        guard !late.isEmpty else { return waiting.map(\.deadline).min() }
        shards[index].gathering.lanes[publish.queue]?.waiting.removeAll { $0.deadline <= now }
        for group in late { complete(group.shares, Self.late, index, &effects) }
        return waiting.lazy.map(\.deadline).filter { $0 > now }.min()
    }

    mutating func finish(
        _ publish: Publish,
        _ pending: Pending,
        _ response: Response,
        _ index: Int,
        _ now: Instant,
        _ effects: inout RouterEffects
    ) {
        if case .part(let place) = pending.shares[0].kind {
            return finish(part: place, of: pending.caller, response, index, &effects)
        }
        if pending.isHolding {
            shards[index].gathering.lanes[publish.queue]?.isHeld = false
            gathered.append((index, publish.queue))
        }
        guard case .queue(var answer) = response else { return complete(pending.shares, response, index, &effects) }
        switch answer.response {
        case .published(let ids) where ids.count == publish.messages.count:
            var start = 0
            for share in pending.shares {
                answer.response = .published(Array(ids[start..<(start + share.count)]))
                complete(share, .queue(answer), index, &effects)
                start += share.count
            }
        // They all went by the same number of lanes.
        case .refused(.lanes): complete(pending.shares, response, index, &effects)
        default:
            // Nothing was stored, perhaps because of one of them or for want of room for all: each asks for itself.
            shards[index].gathering.apart[publish.queue] = now + Self.pause
            shards[index].gathering.apartEnd = now + Self.pause
            sendApart(publish, pending.shares, pending.deadline, index, now, &effects)
        }
    }

    private mutating func finish(
        part place: Int,
        of caller: CallerToken,
        _ response: Response,
        _ index: Int,
        _ effects: inout RouterEffects
    ) {
        guard var run = shards[index].gathering.splitRuns.removeValue(forKey: caller) else {
            invariantFailure("a publish was answered after its run")
        }
        run.responses[place] = response
        run.missing -= 1
        guard run.missing > 0 else {
            return effects.completed.append((caller, .several(run.responses.compactMap { $0 })))
        }
        shards[index].gathering.splitRuns[caller] = run
    }
}

extension Router.Shard {
    /// Returns the latest publish to the queue that has no answer. It is mutating only so that the shard is not copied.
    mutating func unanswered(upTo previous: UInt64?, to queue: UInt64) -> UInt64? {
        // Answers mostly come in order, so that all before an answered one are answered too.
        guard let previous, previous >= floor else { return nil }
        guard pending[previous] == nil else { return previous }
        var found: UInt64?
        for (earlier, request) in pending {
            guard earlier < previous else { break }
            if request.queue == queue { found = earlier }
        }
        return found
    }
}
