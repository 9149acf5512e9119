// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A node's own lease: asks for it, knows when it ends, and begins anew when it is lost. Pure; the shell sends the
/// requests to the system shard and reports the answers.
package struct LeaseKeeper: Sendable {
    package struct Request: Sendable {
        package let member: CacheMember
        fileprivate let sent: Instant
    }

    package let node: NodeID
    /// How long a lease is good from the sending of its request: what the grantor counts, less a margin for clocks that
    /// drift.
    package let duration: Interval
    package let interval: Interval
    package private(set) var incarnation: UInt64
    package private(set) var view = CacheView()
    package private(set) var leaseEnd = Instant.zero
    package private(set) var losses: UInt64 = 0
    /// Whether a renewal was refused, and the links have not proved good enough for a new lease since.
    package private(set) var isOnProbation = false
    private var nextRequest = Instant.zero
    /// The number of requests without an answer. They overlap, or a slow link would have to carry two within a lease.
    private var open = 0
    private let maxOpen: Int

    /// What a node may count of a lease for it to be the first to think that it is over, whatever the clocks do within
    /// this bound: its own may be slow and the grantor's fast. - Parameter drift: of each clock, in permille.
    package static func duration(ofLease granted: Interval, drift: UInt64) -> Interval {
        Interval(nanoseconds: granted.nanoseconds * (1_000 - drift) / (1_000 + drift))
    }

    /// How often a node asks for its lease again.
    package static let interval = Interval.milliseconds(500)

    /// How many election timeouts the leader that grants leases may be silent for: its successor has to renew them
    /// before they run out.
    ///
    /// - Parameter duration: what a node counts of a lease.
    package static func patience(withLeases duration: Interval, electionMax: Interval) -> UInt64 {
        let election = Interval.milliseconds(250)
        guard duration > interval + election else { return 1 }
        return max(1, (duration - interval - election).nanoseconds / max(1, electionMax.nanoseconds))
    }

    private static let retry = Interval.milliseconds(50)

    /// - Parameter incarnation: greater than any of the node's before.
    package init(node: NodeID, incarnation: UInt64, duration: Interval, interval: Interval, maxOpen: Int = 8) {
        self.maxOpen = maxOpen
        self.node = node
        self.incarnation = incarnation
        self.duration = duration
        self.interval = interval
    }

    package var member: CacheMember { CacheMember(node: node, incarnation: incarnation) }

    /// Nil while this node is no member with a lease.
    package func own(now: Instant) -> CacheMember? { now < leaseEnd && view.contains(member) ? member : nil }

    /// The request that is due, if any. A node asks for no lease that it could not keep, since every leader would wait
    /// for it as a member.
    ///
    /// - Parameter roundTrip: that of the link to the leader which grants leases.
    package mutating func tick(now: Instant, roundTrip: Interval = .zero) -> Request? {
        if leaseEnd != .zero, now >= leaseEnd { lose() }
        guard now >= nextRequest, open < maxOpen, !isOnProbation, roundTrip <= duration - interval else { return nil }
        open += 1
        nextRequest = now + interval
        return Request(member: member, sent: now)
    }

    /// What became of a request. - Parameter isGranted: nil when nobody answered.
    package mutating func answered(_ request: Request, isGranted: Bool?, view newer: CacheView?, now: Instant) {
        open -= 1
        if isGranted == false, newer?.contains(request.member) == true { isOnProbation = true }
        if leaseEnd != .zero, now >= leaseEnd { lose() }
        if let newer { learn(newer, now: now) }
        guard request.member == member, isGranted == true, view.contains(member) else {
            nextRequest = min(nextRequest, now + Self.retry)
            return
        }
        let end = request.sent + duration
        if end > now { leaseEnd = max(leaseEnd, end) }
    }

    package mutating func endProbation() { isOnProbation = false }

    /// A view from whoever has it.
    package mutating func learn(_ newer: CacheView, now: Instant) {
        guard newer.version > view.version else { return }
        let wasMember = view.contains(member)
        view = newer
        if wasMember, !view.contains(member) { lose() }
    }

    /// How long the lease still runs is not known: the node's clock has missed some time. Nor does an answer tell that
    /// is still on its way.
    package mutating func giveUp() {
        if leaseEnd != .zero || open > 0 { lose() }
    }

    /// Everything the node holds is void; it comes back as another.
    private mutating func lose() {
        if leaseEnd != .zero { losses += 1 }
        leaseEnd = .zero
        incarnation += 1
        nextRequest = .zero
    }
}
