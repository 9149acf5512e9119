// SPDX-License-Identifier: Apache-2.0

/// By which rules the replicas of a shard apply its log. All of them must do the same at the same entry, and an entry
/// keeps its meaning for ever, so the rules change by an entry of their own. A shard's leader proposes it as soon as it
/// has met every replica's node in a version that knows them.
package enum RuleSet: UInt8, ByteCodable, Sendable, Comparable, CaseIterable {
    case first = 1
    /// A message's body may be empty. A queue that nobody has declared takes the settings of its first declaration.
    /// A message whose lease ran out goes to the receive that came last.
    case second = 2
    /// Cluster time goes on while nobody leads, and leases and dedup windows are moved by that pause. Fencing tokens
    /// and receipts move on at the first start after a restore.
    case third = 3
    /// A shard remembers what its latest transactions replaced.
    case fourth = 4
    /// Keys can be evicted from the store.
    case fifth = 5
    /// Dead letters move between any two queues. Queues have labels, a receipt outlasts its lease for `remove` and
    /// `hold`, and a message knows when it was first delivered.
    case sixth = 6
    /// A queue's retention needs no record for each message, ticks forget old dedup ids, and tables reuse their lowest
    /// slots first.
    case seventh = 7
    /// Queues keep the promises of SQS: receives have terms, a FIFO queue keeps its order, an amended retention applies
    /// to stored messages, move tasks are recorded, and no transfer makes a lane that its queue does not know.
    case eighth = 8
    /// The system shard names the node for Sentinel clients, and a resume ends the waiting receives of its consumer.
    case ninth = 9
    /// An absent key never has the version of a later entry, and a limit of collections fails a whole transaction. The
    /// system shard records which leases are short. A message that fails at an SQS client goes behind those that have
    /// waited, and one that was lost with its consumer has its last attempt alone. A receive can be recalled.
    case tenth = 10
    /// Outside FIFO queues, the retries of SQS clients take turns with the backlog, and any receipt of a message can
    /// `hold` it. A cancelled or purged message frees its dedup id, and the answer to a repeated publish says so.
    case eleventh = 11

    package static let newest: RuleSet = .eleventh

    package static func < (one: RuleSet, other: RuleSet) -> Bool { one.rawValue < other.rawValue }
}
