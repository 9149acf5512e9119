// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

/// Carries what the nodes' script stores tell each other. Any thread may call it.
package struct ScriptRelay: ScriptPeers {
    unowned let context: NodeContext

    package init(context: NodeContext) { self.context = context }

    /// The other nodes that are connected and know scripts.
    var reachable: [NodeID] {
        context.map.nodes.map(\.id).filter { node in
            guard node != context.node, let known = context.addresses.find(node) else { return false }
            return known.isConnected && known.level >= ClusterMap.transactionLevel
        }
    }

    func send(_ message: [UInt8], to node: NodeID) {
        context.loops[0].post(
            .perform { loop in
                // An older node would close the link on a message that it does not know.
                guard loop.peerVersions.supports(.transactions, at: node) else { return }
                loop.enqueue(.scripts(message), to: node)
                loop.scheduleTurn()
            }
        )
    }
}
