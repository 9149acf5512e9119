// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The sends of one request that nobody has refused. They are counted by node, so that a refusal that arrives twice
/// does not stand for a send that another node has taken.
struct OpenSends: Sendable {
    private var latest = (node: NodeID(0), count: 0)
    private var earlier = (node: NodeID(0), count: 0)
    /// Whether there were sends to a third node, which stay open for good.
    private var hasMore = false

    var isEmpty: Bool { latest.count == 0 && earlier.count == 0 && !hasMore }

    mutating func sent(to node: NodeID) {
        if latest.node != node, latest.count > 0 || earlier.node == node { swap(&latest, &earlier) }
        if latest.node != node { (hasMore, latest) = (hasMore || latest.count > 0, (node, 0)) }
        latest.count += 1
    }

    func refused(by node: NodeID) -> OpenSends {
        var rest = self
        if latest.node == node, latest.count > 0 {
            rest.latest.count -= 1
        } else if earlier.node == node, earlier.count > 0 {
            rest.earlier.count -= 1
        }
        return rest
    }
}
