// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The way in which a node's store of scripts or hub of channels reaches the others. Any thread may call it.
package protocol RelayPeers: Sendable {
    /// The nodes that are connected and understand the messages.
    var reachable: [NodeID] { get }

    /// The message may be lost. Those that arrive keep their order.
    func send(_ message: [UInt8], to node: NodeID)
}
