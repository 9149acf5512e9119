// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRaftCore

/// The leases of all caches, while this replica leads the system shard (docs/COHERENCE.md).
extension Replica {
    /// It does not wait until leadership is confirmed, because the member may be paused for want of a long lease.
    mutating func record(_ choice: LeaseChoice, of member: CacheMember, _ now: Instant, _ effects: inout ReplicaEffects)
    {
        guard state.cache.leaseChoices.isNew(choice, of: member, in: state.cache.view) else { return }
        proposeInternal(.cache(.choose(member, choice)), now, &effects)
    }

    /// Leadership was confirmed after the request came.
    mutating func renewLease(
        of member: CacheMember,
        choice: LeaseChoice,
        _ now: Instant,
        _ effects: inout ReplicaEffects
    ) -> LeaseVerdict {
        if leadership.cacheTimekeeper.renew(member, now: now) {
            // A successor knows only the log, so a long lease has to be there first.
            return choice.isShort || choice != state.cache.leaseChoices[member] ? .short : .long
        }
        guard !state.cache.leaseChoices.hasEnded(member, in: state.cache.view),
            !leadership.cacheTimekeeper.hasExpelled(member)
        else { return .ended }
        if shard == .system, (state.cache.view.member(member.node)?.incarnation ?? 0) < member.incarnation {
            proposeInternal(.cache(.join(member)), now, &effects)
        }
        return .refused
    }

    mutating func removeMembers(_ now: Instant, _ effects: inout ReplicaEffects) {
        let short = closedShortLeases()
        for member in leadership.cacheTimekeeper.due(now, short: short) {
            if !proposeInternal(.cache(.remove(member)), now, &effects) { leadership.cacheTimekeeper.retry(member) }
        }
    }

    /// The next leader would count a dead node's lease from its beginning again.
    mutating func postponeHandoverForLeases(_ now: Instant) {
        let short = closedShortLeases()
        if leadership.cacheTimekeeper.isAnyLapsing(now, short: short) { raft.postponeHandover() }
    }

    /// Returns the members with a short lease and a closed connection. One whose connection is open is most likely
    /// busy, and to remove it would empty its cache. It is mutating only so that the replica is not copied.
    private mutating func closedShortLeases() -> [CacheMember] {
        state.cache.view.members.filter { member in
            !leadership.home.reaches(member)
                && (state.cache.leaseChoices[member].isShort || PlantedLeaseBug.longLeaseEndsEarly.isPlanted)
        }
    }
}
