// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The sends of one request that nobody has refused. A refusal does not say which send it answers, so it closes one
/// only if its node has no other. In doubt the outcome stays unknown.
struct OpenSends: Sendable {
    private var first: NodeID?
    private var second: NodeID?
    /// Whether there is a send that no refusal can close.
    private var isOpenForGood = false

    var isEmpty: Bool { first == nil && second == nil && !isOpenForGood }

    mutating func sent(to node: NodeID) {
        if first == node || second != nil {
            isOpenForGood = true
        } else {
            (first, second) = (node, first)
        }
    }

    /// A leader says that it had taken the request.
    mutating func taken() { isOpenForGood = true }

    func refused(by node: NodeID) -> OpenSends {
        var rest = self
        if first == node { rest.first = second }
        if first == node || second == node { rest.second = nil }
        return rest
    }
}
