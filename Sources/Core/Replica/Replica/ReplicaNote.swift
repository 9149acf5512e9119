// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineRaftCore

/// What the replicas of a shard tell each other beside the log. A note may be lost, and needs rule set 3's peer
/// version.
package enum ReplicaNote: Sendable, Equatable {
    /// A leader or candidate asks for the receiver's clocks.
    case question(ClockReading)
    /// `asked` is the `instant` of the question.
    case answer(ClockReading, asked: UInt64)
    /// A leader has stepped down for the receiver, who stands in this term, and can renew these leases no more.
    case handOver(Term, [LeaseRest])
    /// The sender's replica with this number has halted, and a new one would mend that.
    case broken(ReplicaNumber)
    /// The sender must replace a damaged snapshot, and a newer one needs a newer entry.
    case wantsEntry
    /// The sender has forgotten its log and knows no leader.
    case standing(Standing)
}

/// What a replica's clocks showed when it sent a note.
package struct ClockReading: FieldList, Sendable, Equatable {
    package static let vacant = ClockReading()

    /// The term of the leader from whom the sender knows the cluster time, or zero if it does not know it.
    var term = Term.zero
    var stamp: UInt64 = 0
    /// The sender is that leader.
    var isSource = false
    /// The wall clock in milliseconds since 1970, or zero if it has not been read yet.
    var date: UInt64 = 0
    /// The monotonic clock in nanoseconds, which means something to the sender alone.
    var instant: UInt64 = 0

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&term)
        try coder.amount(&stamp)
        try coder.field(&isSource)
        try coder.amount(&date)
        try coder.field(&instant)
    }
}

extension ReplicaNote: ByteCodable {
    /// So many leases fit a frame. Any others get their whole time again.
    static let maxRests = 1 << 18

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .question(let reading): writer.put(Byte(1), reading)
        case .answer(let reading, let asked): writer.put(Byte(2), reading, asked)
        case .handOver(let term, let rests): writer.put(Byte(3), term, rests)
        case .broken(let number): writer.put(Byte(4), number)
        case .wantsEntry: writer.put(Byte(5))
        case .standing(let standing): writer.put(Byte(6), standing)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .question(reader.read())
        case 2: self = try .answer(reader.read(), asked: reader.read())
        case 3: self = try .handOver(reader.read(), reader.list(limit: Self.maxRests, "leases"))
        case 4: self = try .broken(reader.read())
        case 5: self = .wantsEntry
        case 6: self = try .standing(reader.read())
        case let tag: throw .unknownTag(what: "replica note", value: UInt64(tag))
        }
    }
}
