// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// Carries what the nodes' script stores or hubs of channels tell each other. Any thread may call it.
package struct ServiceRelay: RelayPeers {
    unowned let context: NodeContext
    private let feature: PeerFeature
    private let wrap: @Sendable ([UInt8]) -> PeerMessage

    package static func scripts(of context: NodeContext) -> ServiceRelay {
        ServiceRelay(context: context, feature: .transactions) { .scripts($0) }
    }

    package static func channels(of context: NodeContext) -> ServiceRelay {
        ServiceRelay(context: context, feature: .collections) { .channels($0) }
    }

    /// The other nodes that are connected and know these messages.
    var reachable: [NodeID] {
        context.map.nodes.map(\.id).filter { node in
            guard node != context.node, let known = context.addresses.find(node) else { return false }
            return known.isConnected && known.level >= ClusterMap.level(ofPeerVersion: feature.version)
        }
    }

    func send(_ message: [UInt8], to node: NodeID) {
        context.loops[0].post(
            .perform { loop in
                // An older node would close the link on a message that it does not know.
                guard loop.peerVersions.supports(feature, at: node) else { return }
                loop.enqueue(wrap(message), to: node)
                loop.scheduleTurn()
            }
        )
    }
}

extension NodeContext {
    /// Whether this node has a link to every node that runs, which the cache's leases tell. Ask on the first loop.
    package var isLinkedToRunningNodes: Bool {
        let running = loops[0].cache.keeper.flatMap { $0.own(now: clock.now()) == nil ? nil : $0.view.members }
        return (running?.map(\.node) ?? map.nodes.map(\.id)).allSatisfy { $0 == node || links.isConnected($0) }
    }
}
