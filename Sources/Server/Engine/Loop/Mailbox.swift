// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclineLockCore
package import SynclinePrimitives
package import SynclineReplica

/// What other threads and loops send to a shard loop.
package enum Mail: Sendable {
    case step(ShardID, ReplicaInput)
    case peer([PeerMessage], from: NodeID)
    case reply(ShardID, RequestID, RoutedReply, from: NodeID)
    case leader(ShardID, NodeID?)
    case events(ShardID, [LockEvent], from: NodeID)
    /// The messages of a loop with shards, and the version that it knows of their receiver.
    case outbox(NodeID, [PeerMessage], version: UInt16?)
    /// The messages of an I/O thread, which leave in the frame of the next turn.
    case requests(NodeID, [PeerMessage], version: UInt16?)
    case peerConnected(NodeID, version: UInt16)
    case peerDisconnected(NodeID)
    case durable(batch: UInt64)
    case perform(@Sendable (ShardLoop) -> Void)

    /// Losing it would lose a promise; everything else is asked for again by whoever misses it.
    var mustArrive: Bool {
        switch self {
        case .durable, .perform, .peerConnected, .peerDisconnected, .leader: true
        case .step, .peer, .reply, .events, .outbox, .requests: false
        }
    }
}

/// A bounded mailbox that wakes its loop once, however much is posted before the loop comes round.
final class Mailbox: Sendable {
    private struct Box {
        var mail: [Mail] = []
        var isScheduled = false
    }

    static let limit = 1 << 16

    private let box = Mutex(Box())

    func post(_ mail: Mail, wake: () -> Void) {
        let mustWake = box.withLock { box in
            guard mail.mustArrive || box.mail.count < Self.limit else { return false }
            box.mail.append(mail)
            defer { box.isScheduled = true }
            return !box.isScheduled
        }
        if mustWake { wake() }
    }

    func takeAll() -> [Mail] {
        box.withLock { box in
            box.isScheduled = false
            defer { box.mail = [] }
            return box.mail
        }
    }
}
