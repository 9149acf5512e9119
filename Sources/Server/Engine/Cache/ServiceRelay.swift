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
    private let wrap: @Sendable ([UInt8]) -> PeerMessage

    package static func scripts(of context: NodeContext) -> ServiceRelay {
        ServiceRelay(context: context) { .scripts($0) }
    }

    package static func channels(of context: NodeContext) -> ServiceRelay {
        ServiceRelay(context: context) { .channels($0) }
    }

    var reachable: [NodeID] {
        context.map.nodes.map(\.id).filter { $0 != context.node && context.addresses.find($0)?.isConnected == true }
    }

    var awaited: [NodeID] { context.awaitedPeers }

    var timeout: Interval { context.requestTimeout }

    func name(of node: NodeID) -> String { context.map.name(of: node) ?? "\(node)" }

    func send(_ message: [UInt8], to node: NodeID) {
        context.loops[0].post(
            .perform { loop in
                loop.enqueue(wrap(message), to: node)
                loop.scheduleTurn()
            }
        )
    }
}

extension NodeContext {
    /// The nodes that may run, which the cache's leases tell.
    private var runningNodes: [NodeID] { failover.running ?? map.nodes.map(\.id) }

    /// Whether this node has a link to all of those. Ask on the first loop.
    package var isLinkedToRunningNodes: Bool { runningNodes.allSatisfy { $0 == node || links.isConnected($0) } }

    /// The other nodes that an answer about all nodes has to include. Any other closes its subscribers.
    var awaitedPeers: [NodeID] {
        let running = runningNodes
        return map.nodes.map(\.id).filter {
            $0 != node && (running.contains($0) || addresses.find($0)?.isConnected == true)
        }
    }

    var requestTimeout: Interval { configuration.router.requestTimeout }
}
