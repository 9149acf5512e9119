// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The node that all Sentinels name, and those that may follow it.
///
/// The name stays as long as it can, because each change breaks the connections of clients.
package struct Naming: FieldList, Sendable, Equatable {
    package static let vacant = Naming()

    package private(set) var named: CacheMember?
    /// The members that take Redis clients, with the one that has done so longest first.
    package private(set) var candidates: [CacheMember] = []

    /// Returns whether anything has changed.
    mutating func note(_ member: CacheMember, isCandidate: Bool, in view: CacheView) -> Bool {
        guard view.contains(member), candidates.contains(member) != isCandidate else { return false }
        if isCandidate { candidates.append(member) } else { candidates.removeAll { $0 == member } }
        follow(view)
        return true
    }

    /// A drained node still serves, so it keeps the name while there is no candidate.
    mutating func follow(_ view: CacheView) {
        candidates.removeAll { !view.contains($0) }
        named = candidates.first ?? named.flatMap { view.contains($0) ? $0 : nil }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&named)
        try coder.field(&candidates)
    }
}
