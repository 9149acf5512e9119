// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineReplica

/// The messages that a turn has for each peer, in arrays that are used again.
struct Outboxes {
    private static let keptBytes = 256 << 10

    private(set) var boxes: [(node: NodeID, messages: [PeerMessage])] = []

    mutating func append(_ message: consuming PeerMessage, to node: NodeID) {
        var place = 0
        while place < boxes.count, boxes[place].node != node { place += 1 }
        if place == boxes.count { boxes.append((node, [])) }
        boxes[place].messages.append(message)
    }

    mutating func removeMessages(to node: NodeID) { boxes.removeAll { $0.node == node } }

    mutating func removeMessages() {
        for place in boxes.indices { boxes[place].messages.clear(keeping: Self.keptBytes) }
    }
}
