// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives

/// What a node tells its Redis clients: which node to use, and whether to leave this one.
package struct FailoverWatch: Sendable {
    private static let retry = Interval.milliseconds(500)

    /// Whether the node has lacked its lease for as long as a request may take. One that never had it is starting.
    package private(set) var isStranded = false
    /// Whether it has lacked its lease during the time of a request that fails now.
    package private(set) var isCutOff = false
    /// Whether it has reached a majority all that time, so that the cluster is slow and not gone.
    package private(set) var isLinked = false
    /// The system shard's last answer, which is vacant before rule set 9.
    package private(set) var naming: Naming?

    private let patience: Interval
    private var hasHadLease = false
    private var lacksLeaseSince: Instant?
    private var cutOffUntil = Instant.zero
    private var lacksMajoritySince: Instant?
    private var unlinkedUntil = Instant.zero
    private var hasNewLink = false
    private var linksInDoubtUntil = Instant.zero
    private var answeredVersion: UInt64 = 0
    private var last: (version: UInt64, isCandidate: Bool, at: Instant)?
    private var isAsking = false
    /// The member that an operator wants to lose the name, and the time at which the node gives up on that.
    private var deposition: (member: CacheMember, until: Instant)?

    package init(patience: Interval) { self.patience = max(patience, .milliseconds(1_000)) }

    /// Returns the question that is due.
    /// - Parameter own: The node as a member, while it has a lease.
    package mutating func tick(view: CacheView, own: CacheMember?, isCandidate: Bool, now: Instant) -> CacheQuery? {
        hasHadLease = hasHadLease || own != nil
        // The time counts from when the node notices, so that it keeps its clients after a pause of its machine.
        lacksLeaseSince = own == nil && hasHadLease ? lacksLeaseSince ?? now : nil
        isStranded = lacksLeaseSince.map { now.since($0) >= patience } ?? false
        if lacksLeaseSince != nil { cutOffUntil = now + patience }
        isCutOff = own == nil || now < cutOffUntil
        if let (member, until) = deposition, now >= until || naming?.named != member { deposition = nil }
        guard let own, !isAsking,
            answeredVersion < view.version || naming?.candidates.contains(own) != isCandidate || deposition != nil
        else { return nil }
        if let last, last.version == view.version, last.isCandidate == isCandidate, now < last.at + Self.retry {
            return nil
        }
        last = (view.version, isCandidate, now)
        isAsking = true
        // The deposed member notices that it is no candidate, and stands again behind the others.
        return deposition.map { .naming($0.member, isCandidate: false) } ?? .naming(own, isCandidate: isCandidate)
    }

    /// Whether another node could take the name.
    package var hasSuccessor: Bool {
        naming.map { naming in naming.candidates.contains { $0 != naming.named } } ?? false
    }

    /// Makes the next questions pass the name on.
    package mutating func deposeNamed(now: Instant) {
        guard hasSuccessor, let member = naming?.named else { return }
        deposition = (member, now + patience)
        last = nil
    }

    package mutating func note(reachesMajority: Bool, now: Instant) {
        // A node whose own disk has held it up has heard nobody, so this time too counts from when it notices.
        lacksMajoritySince = reachesMajority ? nil : lacksMajoritySince ?? now
        if let since = lacksMajoritySince, now.since(since) * 4 >= patience { unlinkedUntil = now + patience }
        isLinked = now >= unlinkedUntil
    }

    package mutating func noteNewLink() { hasNewLink = true }

    /// Whether other nodes may have counted subscribers without this one, as they do if it has neither a lease nor a
    /// link to them. It may learn of either only when the other is over, and a slow cluster alone costs no subscriber.
    package mutating func mayBeLeftOut(hasLease: Bool, hasAllLinks: Bool, now: Instant) -> Bool {
        let hasLackedLink = exchange(&hasNewLink, with: false) || !hasAllLinks
        if hasLackedLink { linksInDoubtUntil = now + patience }
        return hasLease ? hasLackedLink && now < cutOffUntil : !hasAllLinks || hasHadLease && now < linksInDoubtUntil
    }

    package mutating func answered(_ response: Response) {
        isAsking = false
        if case .cache(.naming(let newer, let version)) = response {
            naming = newer
            answeredVersion = version
        } else if naming == nil, response == .cache(.done) {
            naming = .vacant
        }
    }

    /// Returns nil until the system shard has answered. If that names nobody, the first member that serves stands in.
    package func named(in view: CacheView, serves: (NodeID) -> Bool) -> NodeID? {
        naming.flatMap { $0.named ?? view.members.first { serves($0.node) } }?.node
    }
}
