// SPDX-License-Identifier: Apache-2.0

/// By which rules the replicas of a shard apply its log. All of them must do the same at the same entry, and an entry
/// keeps its meaning for ever, so the rules change by an entry of their own.
///
/// There is one for each release, and no release has written the numbers between. `Legacy` names what differs.
package enum RuleSet: UInt8, ByteCodable, Sendable, Comparable, CaseIterable {
    /// Two releases called themselves 0.1.0.
    case firstRelease = 1
    case secondRelease = 2
    /// 0.7.0, 0.13.0, 0.14.0 and 0.15.0.
    case release7 = 6
    case release13 = 9
    case release14 = 10
    case release15 = 11

    /// The rules of the previous release, which are the oldest that a leader serves under.
    package static let previous: RuleSet = .release14
    package static let newest: RuleSet = .release15

    package static func < (one: RuleSet, other: RuleSet) -> Bool { one.rawValue < other.rawValue }
}
