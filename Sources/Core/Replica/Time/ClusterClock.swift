// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A replica's knowledge of its shard's cluster time, and of the voters' wall clocks.
///
/// Cluster time runs at the rate of a monotonic clock. The leader tells it to the others, who keep it running, so a
/// successor goes on where it really is. Wall clocks count only when no voter knows it any more.
struct ClusterClock: Sendable {
    /// A wall clock showed this date at some moment between the two instants of the own monotonic clock.
    private struct WallReading: Sendable {
        var date: UInt64
        var asked: Instant
        var answered: Instant
    }

    static let interval = Interval.milliseconds(5_000)

    private var base: (stamp: UInt64, instant: Instant) = (0, .zero)
    /// The term of the leader whose time this is, or zero if it is only a guess from the log.
    var term = Term.zero
    /// The cluster time at which a leader was last known to be there.
    var lastLed: UInt64 = 0
    var wall: (date: UInt64, instant: Instant)?
    private var walls = OrderedMap<NodeID, WallReading>()

    func stamp(at now: Instant) -> UInt64 { base.stamp &+ now.since(base.instant).milliseconds }

    func date(at now: Instant) -> UInt64? { wall.map { $0.date + now.since($0.instant).milliseconds } }

    mutating func set(to stamp: UInt64, now: Instant) { base = (stamp, now) }

    func reading(isSource: Bool, now: Instant) -> ClockReading {
        var reading = ClockReading()
        (reading.term, reading.stamp, reading.isSource) = (term, stamp(at: now), isSource)
        (reading.date, reading.instant) = (date(at: now) ?? 0, now.nanoseconds)
        return reading
    }

    /// A reading has aged on its way, so it never puts the time ahead. The leader's own replaces a later one all the
    /// same, or the fastest clock would gain without end.
    mutating func learn(_ reading: ClockReading, now: Instant) {
        guard reading.term > .zero, reading.term >= term,
            reading.term > term || reading.isSource || reading.stamp > stamp(at: now)
        else { return }
        term = reading.term
        set(to: reading.stamp, now: now)
        if reading.isSource { lastLed = reading.stamp }
    }

    mutating func note(date: UInt64, of node: NodeID, asked: Instant, now: Instant) {
        for (other, reading) in walls where !isFresh(reading, now) { walls[other] = nil }
        if date > 0, asked <= now { walls[node] = WallReading(date: date, asked: asked, answered: now) }
    }

    private func isFresh(_ reading: WallReading, _ now: Instant) -> Bool {
        now.since(reading.asked) < Self.interval * 3
    }

    /// A majority's clocks have reached the lower bound, and a majority's have not passed the upper one. So a minority
    /// of wrong clocks cannot put the true date outside. Returns nil unless a majority has answered lately.
    func agreedDates(of voters: [NodeID], own: NodeID, now: Instant) -> ClosedRange<UInt64>? {
        let ranges: [(low: UInt64, high: UInt64)] = voters.compactMap { voter in
            guard voter != own else { return date(at: now).map { ($0, $0) } }
            guard let wall = walls[voter], isFresh(wall, now) else { return nil }
            return (wall.date + now.since(wall.answered).milliseconds, wall.date + now.since(wall.asked).milliseconds)
        }
        let majority = voters.count / 2 + 1
        guard ranges.count >= majority else { return nil }
        let low = ranges.map(\.low).sorted(by: >)[majority - 1]
        return low...max(low, ranges.map(\.high).sorted()[majority - 1])
    }
}
