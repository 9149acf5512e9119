// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Keeps the time of a shard's queues in its leader's memory. The commands that `due` hands out carry the leader's term
/// and do nothing in an entry of another. A tick that is not seen applied is handed out again, as an expiry is.
///
/// Consumers live by the leader's own clock, as sessions do, and a new leader grants each its whole TTL. Everything
/// else runs out by the stamps in the log, so the state knows when a tick has something to do and this only compares.
/// The first command of a new term gives all leases a grace (`QueueLimits.leaseGraceMilliseconds`).
package struct QueueTimekeeper: Sendable {
    /// An outage counts as a pause from the last stamp in the log on. While something is pending a tick goes into the
    /// log this often, so that a lease gains no more than this.
    private static var stampInterval: Interval { .milliseconds(5_000) }

    private var term: Term?
    private var leases = LeaseTable<Name>()
    /// The first stamp at which a tick has something to do.
    private var dueStamp: UInt64?
    /// A tick handed out before this is still awaited.
    private var tickRetry: Instant?
    private var lastTick: Instant = .zero

    package init() {}

    /// Begins a term. What the last leader had granted is unknown, so every consumer gets its whole TTL again.
    package mutating func lead(_ state: QueueState, term: Term, now: Instant) {
        stopLeading()
        self.term = term
        dueStamp = state.nextDue
        lastTick = now
        for slot in 0..<state.consumers.end where state.consumers.contains(slot) {
            let consumer = state.consumers[slot]
            leases.grant(consumer.id, began: consumer.opened, milliseconds: UInt64(consumer.ttlMilliseconds), now: now)
            leases.inherit(consumer.id)
        }
    }

    /// Returns what is left of the consumers, for a successor.
    package func rests(_ state: QueueState, now: Instant) -> [LeaseRest] {
        Self.consumers(state).compactMap { leases.rest(of: $0, now: now) }
    }

    /// See `LeaseTable.shorten`.
    package mutating func shorten(_ state: QueueState, to rests: LookupTable<LogIndex, UInt64>, now: Instant) {
        for consumer in Self.consumers(state) { leases.shorten(consumer, to: rests, now: now) }
    }

    private static func consumers(_ state: QueueState) -> [Name] {
        (0..<state.consumers.end).filter(state.consumers.contains).map { state.consumers[$0].id }
    }

    package mutating func stopLeading() { self = QueueTimekeeper() }

    package var isLeading: Bool { term != nil }

    /// Takes note of what applying brought about. Ignored while not leading.
    package mutating func observe(_ timers: [QueueTimer], now: Instant) {
        guard term != nil else { return }
        for timer in timers { keep(timer, now) }
    }

    private mutating func keep(_ timer: QueueTimer, _ now: Instant) {
        switch timer {
        case .consumerOpened(let consumer, let opened, let milliseconds):
            leases.grant(consumer, began: opened, milliseconds: milliseconds, now: now)
        case .consumerEnded(let consumer): leases.end(consumer)
        case .due(let stamp): dueStamp = stamp
        case .ticked:
            tickRetry = nil
            lastTick = now
        }
    }

    /// See `LeaseTable.renew`.
    package mutating func renew(_ consumer: Name, now: Instant) -> UInt64? { leases.renew(consumer, now: now) }

    package func isExpiring(_ consumer: Name) -> Bool { leases[consumer]?.isExpiring ?? false }

    /// Returns the time that the consumer has left, or nil when it is unknown or this replica does not lead.
    package func remaining(_ consumer: Name, now: Instant) -> Interval? { leases[consumer]?.remaining(now: now) }

    /// When `due` may have something to say, if cluster time is `stamp` (milliseconds) at `now` and runs at the same
    /// rate; it may turn out to have nothing.
    package func nextDeadline(now: Instant, stamp: UInt64) -> Instant? {
        guard term != nil else { return nil }
        var next = leases.nextDeadline
        if let dueStamp {
            let wait = Interval.milliseconds(dueStamp - min(dueStamp, stamp))
            let tick = tickRetry ?? min(now + wait, lastTick + Self.stampInterval)
            next = next.map { min($0, tick) } ?? tick
        }
        return next
    }

    /// Appends the commands whose time has come, to be proposed. `stamp` is cluster time at `now`: the entries will
    /// carry this or a later one.
    package mutating func due(_ now: Instant, stamp: UInt64, into commands: inout [QueueCommand]) {
        guard let term else { return }
        while let (consumer, opened) = leases.popDue(now) {
            commands.append(.expireConsumer(consumer, opened: opened, term: term))
        }
        guard let dueStamp, tickRetry.map({ $0 <= now }) ?? true else { return }
        guard dueStamp <= stamp || lastTick + Self.stampInterval <= now else { return }
        commands.append(.tick(term: term))
        tickRetry = now + LeaseTable<Name>.retryInterval
    }
}
