// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The way in which a node's store of scripts or hub of channels reaches the others. Any thread may call it.
package protocol RelayPeers: Sendable {
    /// The nodes that are connected and understand the messages.
    var reachable: [NodeID] { get }
    /// The nodes without which no answer is complete: those that are connected or may have a lease.
    var awaited: [NodeID] { get }
    /// How long a client waits for them.
    var timeout: Interval { get }

    func name(of node: NodeID) -> String

    /// The message may be lost. Those that arrive keep their order.
    func send(_ message: [UInt8], to node: NodeID)
}
