// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore

/// What a leader remembers about the time of its term.
struct TermTime: Sendable {
    /// Cluster time has its place. It must not jump afterwards, or what was stamped before would end early.
    var isSettled = false
    /// The last term in the log before this one. An earlier leader's time may have been given up since.
    var predecessor = Term.zero
    /// The entry about this pause has still to be proposed.
    var pause: UInt64?
    /// An entry about the date that was proposed before this is still awaited.
    var dateRetry = Instant.zero
    var nextQuestion = Instant.zero
    /// The members that have answered no question since this leader's machine was paused. Their time is ahead.
    var untold: (nodes: [NodeID], since: Instant) = ([], .zero)
}

/// A leader's decision about time that an operator should hear of.
package enum TimeNotice: Sendable, Equatable {
    /// The time since the shard was last known to be led, by which its keys and messages have aged.
    case outage(milliseconds: UInt64)
    /// An outage that was left out, because the clocks had gone back before it.
    case uncountedOutage(stepBackMilliseconds: UInt64)
    case stepBack(milliseconds: UInt64)
}

/// Keeps cluster time running across leaders and outages, and passes on what is left of leases.
extension Replica {
    private static let dateRetryInterval = Interval.milliseconds(1_000)
    private static let untoldRetryInterval = Interval.milliseconds(100)
    /// By how many milliseconds the calendar may be wrong.
    private static let dateTolerance: UInt64 = 100
    /// An outage is counted this much too short, so that the calendar's error makes nothing early.
    private static let outageMargin: UInt64 = 250
    /// The milliseconds up to which a step back of the clocks is an ordinary adjustment.
    private static let smallStep: UInt64 = 60_000
    /// A shorter time without word of a leader is an ordinary election, which the grace of leases covers.
    private static let shortestPause = ClusterClock.interval.milliseconds * 2

    /// Runs at each change of role.
    mutating func followRole(_ role: Role, _ now: Instant, _ effects: inout ReplicaEffects) {
        if time.isSettled { clock.lastLed = clock.stamp(at: now) }
        time = TermTime()
        if clock.term == .zero { clock.set(to: state.stamp, now: now) }
        // The answers travel ahead of the votes.
        if role == .candidate { askClocks(now, &effects) }
        guard role == .leader else { return }
        time.predecessor = raft.term(at: raft.lastIndex.previous) ?? raft.term
        guard knowsTime, !state.isJustRestored, gap(now) < Self.shortestPause else { return }
        settle(at: clock.stamp(at: now), now, &effects)
    }

    private var knowsTime: Bool {
        clock.term > .zero && clock.term >= time.predecessor && !isPlanted("timeStandsStill")
    }

    private func gap(_ now: Instant) -> UInt64 {
        let stamp = clock.stamp(at: now)
        return stamp - min(stamp, max(clock.lastLed, state.stamp))
    }

    /// Runs when all entries of earlier terms have been applied.
    mutating func beginTime(_ now: Instant, _ effects: inout ReplicaEffects) {
        var stamp = max(state.stamp, clock.stamp(at: now))
        if !time.isSettled {
            if !knowsTime { stamp = max(state.stamp, stampAfterOutage(now, &effects) ?? 0) }
            time.pause = knowsTime ? gap(now) : stamp - state.stamp
            // Older rules cannot move the dedup windows by a pause, so under them time is paused in an outage.
            if !state.rules.countsOutages { (stamp, time.pause) = (knowsTime ? stamp - gap(now) : state.stamp, 0) }
        }
        settle(at: stamp, now, &effects)
        noteDate(now, &effects)
        raiseRules(now, &effects)
        if time.pause == nil { askClocks(now, &effects) }
        if let (term, rests) = leadership.handedOver.take(), term == raft.term { shortenLeases(to: rests, now) }
    }

    /// What an older version has stored has no agreed date, and so begins to age now.
    private func stampAfterOutage(_ now: Instant, _ effects: inout ReplicaEffects) -> UInt64? {
        guard state.isDateAgreed, !isPlanted("timeStandsStill"), let date = agreedDates(now)?.lowerBound else {
            return nil
        }
        // The clocks may have been set right meanwhile. It is not enough to subtract a large step: it may hide an
        // earlier outage, by which nothing must age that was stored after it.
        let step = isPlanted("stepBackForgotten") ? 0 : state.calendar.stepBack(at: state.stamp)
        guard step <= Self.smallStep else {
            effects.timeNotices.append(.uncountedOutage(stepBackMilliseconds: step))
            return nil
        }
        return state.calendar.stamp(of: date - min(date, Self.outageMargin + step)).map {
            min($0, state.stamp + 1 << 40)
        }
    }

    private mutating func settle(at stamp: UInt64, _ now: Instant, _ effects: inout ReplicaEffects) {
        if stamp != clock.stamp(at: now) { clock.set(to: stamp, now: now) }
        time.isSettled = true
        raiseRules(now, &effects)
        if clock.wall == nil { time.pause = nil }
        // A successor that knew the time would not log the pause, so nobody is told before it is committed.
        clock.term = time.pause == nil ? raft.term : .zero
    }

    private func agreedDates(_ now: Instant) -> ClosedRange<UInt64>? {
        let own = configuration.raft.id
        let voters = isPlanted("oneWallClock") ? [own] : raft.membership.voters.map(\.node)
        return clock.agreedDates(of: voters, own: own, now: now)
    }

    /// Puts the date into the log when the calendar says another: at first, after a pause, and when clocks were set.
    mutating func noteDate(_ now: Instant, _ effects: inout ReplicaEffects) {
        guard nextRules.countsOutages, now >= time.dateRetry, let entry = dueEntry(now),
            proposeInternal(.clock(entry), now, &effects)
        else { return }
        (time.pause, time.dateRetry) = (nil, now + Self.dateRetryInterval)
        if entry.pause > 0 { effects.timeNotices.append(.outage(milliseconds: entry.pause)) }
        if let known = state.calendar.date(of: clock.stamp(at: now)), known > entry.date + Self.smallStep {
            effects.timeNotices.append(.stepBack(milliseconds: known - entry.date))
        }
    }

    private func dueEntry(_ now: Instant) -> ClockEntry? {
        guard let own = clock.date(at: now) else { return nil }
        let agreed = agreedDates(now)
        let right = agreed ?? own...own
        if time.pause == nil, let known = state.calendar.date(of: clock.stamp(at: now)) {
            let fits = known + Self.dateTolerance >= right.lowerBound && known <= right.upperBound + Self.dateTolerance
            // One clock never overrules an agreed date.
            if agreed == nil ? fits || state.isDateAgreed : fits && state.isDateAgreed { return nil }
        }
        // A date that is too late only makes the next outage count less.
        return ClockEntry(date: right.upperBound, isAgreed: agreed != nil, pause: time.pause ?? 0)
    }

    /// Returns nil unless the replica has the time of the present term, and the calendar that goes with it.
    package func agreedDate(at now: Instant) -> UInt64? {
        guard state.isDateAgreed, clock.term == raft.term, raft.term(at: state.applied) == raft.term else { return nil }
        return clock.stamp(at: now) &+ state.calendar.origin
    }

    /// Runs when a leader has applied an entry about the date.
    mutating func dateIsLogged() {
        time.dateRetry = .zero
        if time.isSettled, time.pause == nil, clock.term == .zero {
            (clock.term, time.nextQuestion) = (raft.term, .zero)
        }
    }

    // MARK: Notes

    /// The others' clocks have gone on. A leader's time counts, so they must be set back to it.
    mutating func mendTimeAfterPause(_ now: Instant) {
        guard time.isSettled else { return clock.term = .zero }
        time.untold = (raft.membership.members.map(\.node).filter { $0 != configuration.raft.id }, now)
        time.nextQuestion = .zero
    }

    mutating func askClocks(_ now: Instant, _ effects: inout ReplicaEffects) {
        let isUrgent = raft.membership.members.contains { time.untold.nodes.contains($0.node) }
        time.nextQuestion = now + (isUrgent ? Self.untoldRetryInterval : ClusterClock.interval)
        let question = ReplicaNote.question(clock.reading(isSource: time.isSettled, now: now))
        for member in raft.membership.members { send(question, to: member.node, &effects) }
    }

    func send(_ note: ReplicaNote, to node: NodeID, _ effects: inout ReplicaEffects) {
        if node != configuration.raft.id { effects.notes.append((node, note)) }
    }

    mutating func receive(_ note: ReplicaNote, from node: NodeID, _ now: Instant, _ effects: inout ReplicaEffects) {
        switch note {
        case .question(let reading):
            let before = clock.stamp(at: now)
            if !time.isSettled { clock.learn(reading, now: now) }
            let own = clock.reading(isSource: time.isSettled, now: now)
            send(.answer(own, asked: reading.instant), to: node, &effects)
            // A reading that was held up on its way sets the time back by as much, so a fresh one is asked for.
            if before > own.stamp + Self.dateTolerance { send(.question(own), to: node, &effects) }
        case .answer(let reading, let asked):
            if !time.isSettled { clock.learn(reading, now: now) }
            clock.note(date: reading.date, of: node, asked: Instant(nanoseconds: asked), now: now)
            if asked >= time.untold.since.nanoseconds { time.untold.nodes.removeAll { $0 == node } }
        case .handOver(let term, let rests):
            guard term == raft.term, !isPlanted("wholeTimeAgain") else { return }
            if isLeading { shortenLeases(to: rests, now) } else { leadership.handedOver = (term, rests) }
        case .broken(let number): drive(.broken(ReplicaID(node, number)), now, &effects)
        case .wantsEntry: drive(.noOp, now, &effects)
        case .standing(let standing): raft.heard(standing, from: node)
        }
    }

    /// Takes the first word of a term that this leader has asked for. It steps down by it, so its leases are final, and
    /// no other leader can have renewed them before the next term.
    mutating func handOver(_ request: RaftInput, to node: NodeID, _ now: Instant, _ effects: inout ReplicaEffects) {
        let rests =
            leadership.timekeeper.rests(state.locks, now: now)
            + leadership.queueTimekeeper.rests(state.queues, now: now)
        let next = raft.term.next
        drive(request, now, &effects)
        guard raft.term == next, !isLeading, !rests.isEmpty else { return }
        send(.handOver(next, Array(rests.prefix(ReplicaNote.maxRests))), to: node, &effects)
    }

    private mutating func shortenLeases(to rests: [LeaseRest], _ now: Instant) {
        var table = LookupTable<LogIndex, UInt64>()
        for rest in rests { table[rest.began] = max(rest.milliseconds, table[rest.began] ?? 0) }
        leadership.timekeeper.shorten(state.locks, to: table, now: now)
        leadership.queueTimekeeper.shorten(state.queues, to: table, now: now)
    }
}
