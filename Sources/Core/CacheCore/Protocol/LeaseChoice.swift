// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A member's choice between a long and a short lease (docs/COHERENCE.md). Its choices alternate and are numbered, so
/// that a late request cannot undo a newer one.
package struct LeaseChoice: ByteCodable, Comparable, Sendable {
    /// Each member begins with a long lease.
    package static let first = LeaseChoice(number: 0)

    private let number: UInt64

    private init(number: UInt64) { self.number = number }

    package var isShort: Bool { !number.isMultiple(of: 2) }
    package var next: LeaseChoice { LeaseChoice(number: number + 1) }

    /// Returns the length of a short lease, as either side counts it.
    package static func shortened(_ long: Interval) -> Interval { long * 3 / 10 }

    package static func < (one: LeaseChoice, other: LeaseChoice) -> Bool { one.number < other.number }

    package func encode(into writer: inout ByteWriter) { writer.put(number) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { number = try reader.read() }
}

/// The answer to a request for a lease.
package enum LeaseVerdict: UInt8, ByteCodable, Sendable {
    case refused, long, short
    /// The member was removed, and may return only as another incarnation.
    case ended
}

/// The latest choice of each node, as the system shard's log has it.
///
/// A choice outlasts its member. One with a short lease may be removed while it still has its lines, so it must not be
/// taken in again.
package struct LeaseChoices: FieldList, Sendable {
    private struct Entry: FieldList {
        static let vacant = Entry(member: CacheMember(node: NodeID(0), incarnation: 0), choice: .first)

        var member: CacheMember
        var choice: LeaseChoice

        mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
            try coder.field(&member)
            try coder.field(&choice)
        }
    }

    package static let vacant = LeaseChoices()

    /// The oldest comes first.
    private var entries: [Entry] = []

    package subscript(member: CacheMember) -> LeaseChoice { entries.first { $0.member == member }?.choice ?? .first }

    package func isNew(_ choice: LeaseChoice, of member: CacheMember, in view: CacheView) -> Bool {
        view.contains(member) && choice > self[member]
    }

    package func hasEnded(_ member: CacheMember, in view: CacheView) -> Bool {
        self[member] != .first && !view.contains(member)
    }

    mutating func note(_ choice: LeaseChoice, of member: CacheMember, in view: CacheView) {
        guard isNew(choice, of: member, in: view) else { return }
        entries.removeAll { $0.member.node == member.node }
        entries.append(Entry(member: member, choice: choice))
        if entries.count > CacheView.maxMembers, let gone = entries.firstIndex(where: { !view.contains($0.member) }) {
            entries.remove(at: gone)
        }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) { try coder.field(&entries) }
}

/// Mistakes with short leases, for the simulator to find.
package enum PlantedLeaseBug: String, Plantable {
    /// A node counts a long lease although it has chosen a short one.
    case shortLeaseCountedLong
    /// A member whose connection is closed is removed early although its lease is long.
    case longLeaseEndsEarly
}
