// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A node's own lease: asks for it, knows when it ends, and begins anew when it is lost. Pure; the shell sends the
/// requests to the system shard and reports the answers.
///
/// It chooses a short lease while renewals are quick, so that others wait less if the node dies. A short lease that
/// lapses only pauses the hits. The node stays the same member for as long as a long one would have lasted.
package struct LeaseKeeper: Sendable {
    package struct Request: Sendable {
        package let member: CacheMember
        package let choice: LeaseChoice
        fileprivate let sent: Instant
    }

    package let node: NodeID
    /// How long a long lease is good from the sending of its request: what the grantor counts, less a margin for clocks
    /// that drift.
    package let duration: Interval
    package let interval: Interval
    package private(set) var incarnation: UInt64
    package private(set) var view = CacheView()
    /// The end of the hits, and that of the incarnation. Each is zero once it has passed.
    package private(set) var leaseEnd = Instant.zero
    private var memberEnd = Instant.zero
    /// Whether all nodes know short leases, and there is another node that would gain by one.
    package var allowsShortLease = false
    private var choice = LeaseChoice.first
    private var slowUntil = Instant.zero
    package private(set) var losses: UInt64 = 0
    /// Whether a renewal was refused, and the links have not proved good enough for a new lease since.
    package private(set) var isOnProbation = false
    private var nextRequest = Instant.zero
    /// The times of the unanswered requests. They overlap, or a slow link would have to carry two within a lease.
    private var open: [Instant] = []
    private let maxOpen: Int

    /// What a node may count of a lease for it to be the first to think that it is over, whatever the clocks do within
    /// this bound: its own may be slow and the grantor's fast. - Parameter drift: of each clock, in permille.
    package static func duration(ofLease granted: Interval, drift: UInt64) -> Interval {
        Interval(nanoseconds: granted.nanoseconds * (1_000 - drift) / (1_000 + drift))
    }

    /// How often a node asks for a long lease again.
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
    /// The time for which a node keeps to long leases after a slow renewal.
    package static let slowSpell = Interval.milliseconds(10_000)

    /// - Parameter incarnation: greater than any of the node's before.
    package init(node: NodeID, incarnation: UInt64, duration: Interval, interval: Interval, maxOpen: Int = 8) {
        self.maxOpen = maxOpen
        self.node = node
        self.incarnation = incarnation
        self.duration = duration
        self.interval = interval
    }

    package var member: CacheMember { CacheMember(node: node, incarnation: incarnation) }

    /// Nil while this node is no member, or has to assume that it is none.
    package func own(now: Instant) -> CacheMember? { now < memberEnd && view.contains(member) ? member : nil }

    private var shortDuration: Interval { LeaseChoice.shortened(duration) }

    private func wantsShortLease(_ now: Instant) -> Bool { allowsShortLease && now >= slowUntil }

    /// The request that is due, if any. A node asks for no lease that it could not keep, since every leader would wait
    /// for it as a member.
    ///
    /// - Parameter roundTrip: that of the link to the leader which grants leases.
    package mutating func tick(now: Instant, roundTrip: Interval = .zero) -> Request? {
        watch(now)
        guard now >= nextRequest, open.count < maxOpen, !isOnProbation, roundTrip <= duration - interval else {
            return nil
        }
        open.append(now)
        nextRequest = now + (leaseEnd < memberEnd || wantsShortLease(now) ? interval * 2 / 5 : interval)
        return Request(member: member, choice: choice, sent: now)
    }

    /// What became of a request. - Parameter verdict: nil when nobody answered.
    package mutating func answered(_ request: Request, _ verdict: LeaseVerdict?, view newer: CacheView?, now: Instant) {
        if verdict == .refused, newer?.contains(request.member) == true { isOnProbation = true }
        watch(now)
        if let place = open.firstIndex(of: request.sent) { open.remove(at: place) }
        if let newer { learn(newer, now: now) }
        if verdict == .ended, request.member == member { lose() }
        guard request.member == member, verdict == .long || verdict == .short, view.contains(member) else {
            nextRequest = min(nextRequest, now + Self.retry)
            return
        }
        guard request.sent + duration > now else { return }
        memberEnd = max(memberEnd, request.sent + duration)
        if isSlow(sent: request.sent, now: now) { chooseLongLease(now) }
        // If the node has chosen again since it asked, a short lease may still reach the log.
        let isLong = verdict == .long && request.choice == choice && !wantsShortLease(now)
        let end = request.sent + (isLong || PlantedLeaseBug.shortLeaseCountedLong.isPlanted ? duration : shortDuration)
        if end > now { leaseEnd = max(leaseEnd, end) }
        // Nobody is told of a short lease before the last long one has run down to it.
        if wantsShortLease(now), !choice.isShort, leaseEnd == end { choice = choice.next }
    }

    private func isSlow(sent: Instant, now: Instant) -> Bool { now.since(sent) > shortDuration / 2 }

    private mutating func watch(_ now: Instant) {
        guard memberEnd != .zero else { return }
        if now >= leaseEnd { leaseEnd = .zero }
        if leaseEnd == .zero || open.contains(where: { isSlow(sent: $0, now: now) }) { chooseLongLease(now) }
        if now >= memberEnd { lose() }
    }

    private mutating func chooseLongLease(_ now: Instant) {
        slowUntil = now + Self.slowSpell
        guard choice.isShort else { return }
        choice = choice.next
        nextRequest = now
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
        if memberEnd != .zero || !open.isEmpty { lose() }
    }

    /// Everything the node holds is void; it comes back as another.
    private mutating func lose() {
        if memberEnd != .zero { losses += 1 }
        leaseEnd = .zero
        memberEnd = .zero
        choice = .first
        incarnation += 1
        nextRequest = .zero
    }
}
