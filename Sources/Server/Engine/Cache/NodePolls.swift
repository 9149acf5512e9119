// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Questions that a loop has put to several nodes. Each ends when all have answered, or at its deadline.
struct NodePolls<Answer> {
    struct Poll {
        var waiting: Set<NodeID>
        var deadline: Instant
        var answers: [NodeID: Answer] = [:]
        var completion: ([NodeID: Answer]) -> Void

        /// The caller does this after it has taken the poll out, because the completion may begin another.
        func end() { completion(answers) }
    }

    private var polls: [UInt64: Poll] = [:]
    private var count: UInt64 = 0

    /// Returns the ticket that the answers carry. Its low 16 bits lead them back to the loop.
    mutating func begin(_ poll: Poll, on loop: ShardLoop) -> UInt64 {
        count += 1
        let ticket = count << 16 | UInt64(loop.index)
        polls[ticket] = poll
        return ticket
    }

    /// Returns the poll if this was its last answer.
    mutating func note(_ answer: Answer, _ ticket: UInt64, from node: NodeID) -> Poll? {
        guard polls[ticket]?.waiting.remove(node) != nil else { return nil }
        polls[ticket]?.answers[node] = answer
        return polls[ticket]?.waiting.isEmpty == true ? polls.removeValue(forKey: ticket) : nil
    }

    mutating func takeExpired(_ now: Instant) -> [Poll] {
        polls.filter { $0.value.deadline <= now }.keys.sorted().compactMap { polls.removeValue(forKey: $0) }
    }
}
