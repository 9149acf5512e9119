// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The leases of all caches, in the memory of the system shard's leader: one per node, over all its lines and its homes
/// (volume leases; Yin, Alvisi, Dahlin, Lin, TKDE 1999). Renewals are not logged; removals are.
package struct CacheTimekeeper: Sendable {
    private struct Grant: Sendable {
        var member: CacheMember
        var lease: Lease
        /// It renews, but does not answer a home: it is renewed no longer.
        var isSuspected = false
    }

    /// That of a long lease, and the patience with any member whose connection is open. It is counted here from the
    /// answer to a renewal; a node counts from the sending of its request, and less.
    package let duration: Interval
    private var leases = OrderedMap<NodeID, Grant>()
    /// Each node's last member that was removed as a suspect.
    private var expelled = OrderedMap<NodeID, CacheMember>()
    #if PLANTED_BUGS
        package var plantedBug: PlantedCacheBug?
    #endif

    package init(duration: Interval) { self.duration = duration }

    /// A new leader does not know how long its predecessor's grants last, so everybody gets a full one.
    package mutating func lead(_ view: CacheView, now: Instant) {
        leases = OrderedMap()
        observe(view, now: now)
    }

    package mutating func stopLeading() { (leases, expelled) = (OrderedMap(), OrderedMap()) }

    /// Whether a member must not join again. Its requests may go on arriving over the narrow link that made it a
    /// suspect, and each would make the homes wait for it anew.
    package func hasExpelled(_ member: CacheMember) -> Bool { expelled[member.node] == member }

    /// The log has changed who is a member.
    package mutating func observe(_ view: CacheView, now: Instant) {
        for (node, grant) in leases where view.member(node) != grant.member {
            if grant.isSuspected { expelled[node] = grant.member }
            leases[node] = nil
        }
        for member in view.members where leases[member.node] == nil {
            leases[member.node] = Grant(member: member, lease: Lease(duration, now: now))
        }
    }

    /// Called under leadership that was confirmed after the request came. False: the lease is not prolonged.
    package mutating func renew(_ member: CacheMember, now: Instant) -> Bool {
        guard let grant = leases[member.node], grant.member == member, !grant.isSuspected else { return false }
        return leases[member.node]?.lease.renew(now: now) == true
    }

    package mutating func suspect(_ member: CacheMember) {
        leases.modify(member.node) { if $0.member == member { $0.isSuspected = true } }
    }

    /// The member holds nothing any more: its lease need not run out.
    package mutating func giveBack(_ member: CacheMember, now: Instant) {
        leases.modify(member.node) { if $0.member == member { $0.lease.giveBack(now: now) } }
    }

    /// Whether a member has missed its renewal, so that writes may be waiting for the end of its lease.
    package func isAnyLapsing(_ now: Instant, short: [CacheMember]) -> Bool {
        leases.contains { $0.value.lease.remaining(now: now) < duration - length(of: $0.value, short: short) / 3 }
    }

    private func length(of grant: Grant, short: [CacheMember]) -> Interval {
        short.contains(grant.member) ? LeaseChoice.shortened(duration) : duration
    }

    /// Whose lease has certainly run out; each is named once.
    /// - Parameter short: The members that are waited for only as long as a short lease lasts.
    package mutating func due(_ now: Instant, short: [CacheMember]) -> [CacheMember] {
        var due: [CacheMember] = []
        for (node, grant) in leases where !grant.lease.isExpiring {
            guard grant.lease.deadline <= now + earliness + (duration - length(of: grant, short: short)) else {
                continue
            }
            leases[node]?.lease.isExpiring = true
            due.append(grant.member)
        }
        return due
    }

    /// The removal was not taken into the log: to be proposed again.
    package mutating func retry(_ member: CacheMember) {
        leases.modify(member.node) { if $0.member == member { $0.lease.isExpiring = false } }
    }

    /// Zero, without a planted bug.
    private var earliness: Interval {
        #if PLANTED_BUGS
            plantedBug == .removeBeforeExpiry ? duration / 2 : .zero
        #else
            .zero
        #endif
    }

}
