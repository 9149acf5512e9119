// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
package import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

extension NodeUpkeep {
    /// The node that this one names as a Sentinel.
    package var namedNode: NodeID? {
        loop.cache.lease.keeper.flatMap { failover.named(in: $0.view, serves: servesCache) }
    }

    /// Runs ten times a second, and whenever the lease or the view changes.
    func watchFailover(_ now: Instant) {
        guard let keeper = loop.cache.lease.keeper else { return }
        let isLeaving = context.isDrained.load(ordering: .relaxed) || context.vitals.reluctance == .unable
        if context.failover.takeRequest() { failover.deposeNamed(now: now) }
        let own = keeper.own(now: now)
        let query = failover.tick(
            view: keeper.view,
            own: own,
            isCandidate: !isLeaving && servesCache(context.node),
            now: now
        )
        let voters = loop.map.shards.first?.holders ?? []
        failover.note(reachesMajority: links.reachesMajority(of: voters, own: context.node, now: now), now: now)
        context.failover.note(running: own == nil ? nil : keeper.view.members.map(\.node))
        if failover.mayBeLeftOut(hasLease: own != nil, hasAllLinks: context.isLinkedToRunningNodes, now: now) {
            context.onLeftOut()
        }
        context.failover.note(isLinked: failover.isLinked)
        context.failover.note(isCutOff: failover.isCutOff)
        context.failover.note(isStranded: failover.isStranded)
        context.failover.note(hasSuccessor: failover.hasSuccessor)
        if let address = namedNode.flatMap(clientAddress) { context.failover.note(namedAddress: address) }
        guard let query else { return }
        loop.submit(.cache(query), to: .system, timeout: keeper.duration) { [unowned self] response in
            failover.answered(response)
            watchFailover(context.clock.now())
        }
    }

    private func servesCache(_ node: NodeID) -> Bool { context.addresses.find(node)?.served.contains(.cache) ?? true }

    private func clientAddress(of node: NodeID) -> String? {
        context.addresses.find(node)?.client ?? loop.map.node(node)?.registration.clientAddress
    }

    fileprivate var hasNameToPassOn: Bool {
        namedNode == context.node && failover.hasSuccessor
    }
}

extension NodeContext {
    /// Prepares a stopping node for closing its connections: the name moves on, and waiters will keep their places.
    package func handOverClients(within limit: Interval) async {
        let deadline = clock.now() + limit
        let first = loops[0]
        while clock.now() < deadline, (try? await first.loop.submit({ first.upkeep?.hasNameToPassOn }).get()) == true {
            try? await Task.sleep(for: .milliseconds(10))
        }
        keepsWaits.store(true, ordering: .relaxed)
    }
}
