// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The nodes that may hold a home's lines, and what the present epoch still needs of them (docs/COHERENCE.md). It also
/// asks again those who owe an answer, and reports them when they have owed it for too long.
///
/// 1. Views only grow newer.
/// 2. An epoch waits only for members of the view, since whoever has left it has lost its lease.
/// 3. A member that comes during an epoch is told of it only after a quorum has confirmed the home once more.
struct EpochMembers: Sendable {
    struct Synchronisation: Sendable {
        var since: Instant
        var resendAt: Instant
    }

    private let configuration: HomeConfiguration
    private(set) var view = CacheView()
    /// The node that the home lives on, and the end of its lease.
    private(set) var own: CacheMember?
    private(set) var leaseEnd = Instant.zero
    /// Nodes to which the connection stands.
    private var connected: [NodeID] = []
    /// Members that this epoch has to tell of itself, as soon as a quorum has confirmed it since they were heard of: a
    /// home that was deposed in the meantime must not become a newcomer's home.
    private(set) var newcomers: [CacheMember] = []
    /// Members that have not confirmed this epoch.
    private(set) var unsynchronised = OrderedMap<CacheMember, Synchronisation>()
    /// Data of earlier epochs on its way into the log; the epoch begins after it.
    private(set) var restoring = 0

    init(configuration: HomeConfiguration) { self.configuration = configuration }

    var isOwnRemoved: Bool { own.map { !view.contains($0) } ?? false }
    var areSynchronised: Bool { newcomers.isEmpty && unsynchronised.isEmpty && restoring == 0 }

    mutating func noteLease(of member: CacheMember?, until end: Instant) {
        own = member
        leaseEnd = end
    }

    /// An epoch begins only under a lease, which shows that the view has the earlier homes. It may then outlast that
    /// lease, since a later home takes the lines from each member that this one knows.
    func hasLease(_ now: Instant) -> Bool {
        guard let own, view.contains(own) else { return false }
        return now < leaseEnd
    }

    mutating func connectionChanged(_ node: NodeID, isUp: Bool) {
        connected.removeAll { $0 == node }
        if isUp { connected.append(node) }
    }

    func reaches(_ member: CacheMember) -> Bool { member == own || connected.contains(member.node) }

    mutating func learn(_ newer: CacheView, isInEpoch: Bool, _ now: Instant, _ effects: inout HomeEffects) {
        invariant(newer.version > view.version, "a home has gone back to an older view")
        let known = exchange(&view, with: newer)
        guard isInEpoch, !isOwnRemoved else { return }
        newcomers += view.members.filter { !known.contains($0) }
        newcomers.removeAll { !newer.contains($0) }
        if configuration.leavesOut(.unconfirmedNewcomers) { synchroniseNewcomers(now, &effects) }
        for member in unsynchronised.keys where !view.contains(member) { unsynchronised[member] = nil }
    }

    // MARK: Epochs

    mutating func beginEpoch(_ now: Instant, _ effects: inout HomeEffects) {
        invariant(areSynchronised, "an epoch has begun before the last one has ended")
        for member in view.members { synchronise(member, now, &effects) }
        if configuration.leavesOut(.noSynchronisation) { unsynchronised = OrderedMap() }
    }

    mutating func endEpoch() {
        newcomers = []
        unsynchronised = OrderedMap()
        restoring = 0
    }

    mutating func synchroniseNewcomers(_ now: Instant, _ effects: inout HomeEffects) {
        for member in exchange(&newcomers, with: []) { synchronise(member, now, &effects) }
    }

    private mutating func synchronise(_ member: CacheMember, _ now: Instant, _ effects: inout HomeEffects) {
        invariant(view.contains(member), "an epoch waits for a node that is no member")
        unsynchronised[member] = Synchronisation(since: now, resendAt: now + configuration.resendInterval)
        effects.send.append((member, greeting))
    }

    private var greeting: CacheNotice { .synchronise(view: configuration.leavesOut(.hiddenViews) ? CacheView() : view) }

    mutating func noteSynchronised(_ member: CacheMember) { unsynchronised[member] = nil }

    mutating func beginRestore() { restoring += 1 }

    mutating func endRestore() { if restoring > 0 { restoring -= 1 } }

    // MARK: Answers that are owed

    mutating func repeatSynchronisation(_ now: Instant, _ effects: inout HomeEffects) {
        for member in unsynchronised.keys {
            guard var wait = unsynchronised[member], wait.resendAt <= now else { continue }
            wait.resendAt = now + configuration.resendInterval
            effects.send.append((member, greeting))
            if isOverdue(member, since: wait.since, now) {
                wait.since = now
                effects.suspects.append(member)
            }
            unsynchronised[member] = wait
        }
    }

    /// Stops waiting for the targets that are no members any more, and asks the others again when it is time.
    func remind(
        _ notices: inout Notices,
        _ now: Instant,
        _ statistics: inout HomeStatistics,
        _ effects: inout HomeEffects
    ) {
        let count = notices.targets.count
        notices.targets.removeAll { !view.contains($0) }
        statistics.expired += UInt64(count - notices.targets.count)
        guard notices.resendAt <= now, let notice = notices.notice else { return }
        // A target whose link is down must hear soon after it is back.
        let areLinked = notices.targets.allSatisfy { connected.contains($0.node) }
        let waited = areLinked ? now.since(notices.since) : .zero
        notices.resendAt = now + configuration.resendInterval.backedOff(after: waited)
        for target in notices.targets { effects.send.append((target, notice)) }
        let overdue = notices.targets.filter { [since = notices.since] in isOverdue($0, since: since, now) }
        guard !overdue.isEmpty else { return }
        notices.since = now
        effects.suspects += overdue
    }

    /// Whether a member that owes an answer since then is to be reported. While the connection to it stands, the answer
    /// most likely waits behind large values, and to remove the member would empty its cache because of load.
    private func isOverdue(_ member: CacheMember, since: Instant, _ now: Instant) -> Bool {
        now.since(since) >= configuration.patience * (reaches(member) ? configuration.connectedPatience : 1)
    }
}
