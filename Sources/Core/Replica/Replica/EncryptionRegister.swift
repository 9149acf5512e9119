// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A prefix of a node's `cache-sealed`.
package struct EncryptionClaim: FieldList, Sendable, Equatable {
    package static let vacant = EncryptionClaim(prefix: "", isSealed: false)

    var prefix: String
    /// Whether the node writes encrypted values there. It does not while encryption is being started or stopped.
    var isSealed: Bool

    package init(prefix: String, isSealed: Bool) { (self.prefix, self.isSealed) = (prefix, isSealed) }

    func covers(_ name: some Sequence<UInt8>) -> Bool { name.starts(with: prefix.utf8) }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&prefix)
        try coder.field(&isSealed)
    }
}

/// The prefixes under which the cluster encrypts values, as one node has learned them from all.
///
/// A prefix that nobody names any more stays, because that is what a lost setting looks like. It goes when a node says
/// that it writes there unencrypted on purpose, and no node says otherwise.
package struct EncryptionRegister: Sendable {
    package private(set) var known: [String]
    /// The known prefixes that this node's own do not cover.
    package private(set) var lacking: [String] = []
    private let node: NodeID
    private var claims = OrderedMap<NodeID, [EncryptionClaim]>()

    package init(node: NodeID, known: [String]) { (self.node, self.known, lacking) = (node, known, known) }

    package var own: [EncryptionClaim] { claims[node] ?? [] }

    /// - Parameter claimed: nil when the link to the node is gone.
    package mutating func heard(_ claimed: [EncryptionClaim]?, from sender: NodeID) {
        claims[sender] = claimed
        let all = claims.values.flatMap { $0 }
        known.removeAll { prefix in all.contains { !$0.isSealed && $0.covers(prefix.utf8) } }
        for claim in all where claim.isSealed && !known.contains(claim.prefix) { known.append(claim.prefix) }
        known.sort()
        lacking = known.filter { prefix in !own.contains { $0.covers(prefix.utf8) } }
    }

    /// Returns the prefix because of which this node must not serve the key.
    package func obstacle(to key: [UInt8]) -> String? {
        own.contains { $0.covers(key) } ? nil : lacking.first { key.starts(with: $0.utf8) }
    }
}
