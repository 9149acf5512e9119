// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A node's settings of the store, which it tells each home.
package struct StoreTerms: Sendable, Equatable, ByteCodable {
    let policies: StorePolicies
    /// The node's limit, divided by the number of shards.
    let bytes: Int

    package init(policies: StorePolicies, bytes: Int) {
        self.policies = policies
        self.bytes = bytes
    }

    package func encode(into writer: inout ByteWriter) { writer.put(policies.text, UInt64(bytes)) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        guard let policies = StorePolicies(try reader.text()) else { throw .invalidValue(what: "store policies") }
        self.init(policies: policies, bytes: try reader.count(limit: .max, "store limit"))
    }
}

/// What the settings of all nodes allow a home, whose evictions hold for all of them. A key goes only if every policy
/// gives it up, and the limit is the middle one, so that a single node cannot shrink the store.
struct StoreAgreement: Sendable {
    private struct Vote {
        /// The member's limit, which it lacks with a backing Redis.
        var bytes: Int?
        /// The member's policies, if they are not the home's.
        var otherPolicies: StorePolicies?
    }

    private var votes = OrderedMap<CacheMember, Vote>()
    /// The limit in the unit of `StoreTerms`, or nil if all nodes have the home's.
    private(set) var limit: Int?
    private(set) var otherPolicies: [StorePolicies] = []
    /// The first node whose policies or limit are not the home's.
    private(set) var dissenter: NodeID?
    private var ownBytes = 0

    var count: Int { votes.count }

    mutating func note(
        _ terms: StoreTerms?,
        digest: UInt64,
        of member: CacheMember,
        shards: Int,
        _ context: HomeContext
    ) {
        ownBytes = context.maxBytes / shards
        votes[member] = Vote(
            bytes: terms?.bytes,
            otherPolicies: digest == context.store.policies.digest ? nil : terms?.policies ?? StorePolicies.none
        )
        tally()
    }

    mutating func keepMembers(of view: CacheView) {
        for member in votes.keys where !view.contains(member) { votes[member] = nil }
        tally()
    }

    private mutating func tally() {
        let limits = votes.map { $0.value.bytes ?? ownBytes }.sorted()
        limit = limits.allSatisfy { $0 == ownBytes } ? nil : limits[limits.count / 2]
        otherPolicies = []
        for case let other? in votes.map(\.value.otherPolicies) where !otherPolicies.contains(other) {
            otherPolicies.append(other)
        }
        dissenter = votes.first { $0.value.otherPolicies != nil || $0.value.bytes ?? ownBytes != ownBytes }?.key.node
    }
}
