// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore
import SynclineScriptCore

/// The receiver of a reply. In RESP2 it writes maps and sets as arrays, and doubles as strings.
package protocol ReplySink {
    var isRESP3: Bool { get }

    mutating func simple(_ text: StaticString)
    mutating func error(_ message: String)
    mutating func integer(_ value: Int)
    mutating func double(digits: [UInt8])
    mutating func bulk(_ bytes: Bytes)
    mutating func bulk(_ bytes: [UInt8])
    mutating func null()
    mutating func nullArray()
    /// Begins an array, and `count` values must follow. The same holds for a set, and for the pairs of a map.
    mutating func array(_ count: Int)
    mutating func set(_ count: Int)
    mutating func map(_ count: Int)
    /// Writes the elements of what has begun. A sink may put that off, since they can be very many.
    mutating func elements(_ elements: MemberElements)
}

/// Members with the form in which a reply shows each of them.
package struct MemberElements {
    package var members: Members
    fileprivate let part: MemberShape.Part
    fileprivate let nests: Bool
}

/// The form that Redis gives to the answer of a collection.
package enum MemberShape: Sendable, Equatable {
    /// What is shown of each member, value or length.
    package enum Part: Sendable, Equatable {
        case name, value, score, presence, length, entry, id
        /// A pending entry with its idle time at this moment, or else with the time of its delivery.
        indirect case pending(at: UInt64?)
        case ownPending
        case place(PlaceShape.Details)
        case nameAndValue, nameAndScore, nameAndScoreText

        var width: Int {
            switch self {
            case .nameAndValue, .nameAndScore, .nameAndScoreText: 2
            default: 1
            }
        }
    }

    case ok
    /// A single value, or null.
    case one(Part)
    case array(Part)
    /// An array that is null if the key is absent.
    case optionalArray(Part)
    /// An array of pairs in RESP3, and a flat one in RESP2.
    case pairs(Part)
    case set, map
    case keyAndMember(Part), keyAndMembers(Part)
    case streams
    /// Null for a stream, and an empty array if the key is absent.
    case noEntries
    indirect case group(GroupShape)
    indirect case places(PlaceShape)
}

extension MemberShape {
    /// Returns the refusal that the answers end with, if any.
    func error(in answers: [CollectionAnswer]) -> RedisError? {
        guard case .refused(let refusal) = answers.last else { return nil }
        return if case .group(let shape) = self { shape.error(refusal, at: answers.count - 1) } else {
            RedisError(refusal)
        }
    }

    /// Redis scans a sorted set of up to so many members in the order of scores, and some libraries rely on that.
    private static let orderedMembers = 128

    /// Writes the reply, given what the program has returned.
    package func write(_ answers: [CollectionAnswer], keys: [[UInt8]], into sink: inout some ReplySink) {
        let shape = self
        switch (answers.last ?? .nothing, shape) {
        case (.refused, _): if let error = error(in: answers) { sink.error(error.line) }
        case (_, .streams): sink.write(streams: answers, keys: keys, showsEmpty: false)
        case (_, .group(let form)): form.write(answers, into: &sink)
        case (.values(let scores), .places(let form)): form.write(scores, into: &sink)
        case (.done, _), (_, .ok): sink.simple("OK")
        case (.count(let count), _), (.rank(let count, _), .one): sink.integer(count)
        case (.id(let id), _): sink.write(text: id.description)
        case (.rank(let rank, let score), _):
            sink.array(2)
            sink.integer(rank)
            sink.double(digits: score.digits)
        case (.counts(let counts), _):
            let part = sink.begin(shape, count: counts.count)
            for count in counts { sink.integer(part == .presence ? (count < 0 ? 0 : 1) : max(0, count)) }
        case (.values(let values), _):
            let part = sink.begin(shape, count: values.count)
            for value in values { value?.withUnsafeBytes { sink.write(part, name: $0, value: $0) } ?? sink.null() }
        case (.page(let members, next: 0), .array(.nameAndScoreText)) where members.count <= Self.orderedMembers:
            sink.array(2)
            sink.write(text: "0")
            sink.array(2 * members.count)
            // The bytes of scores sort as their numbers do.
            for member in members.all.sorted(by: { ($0.value + $0.name).lexicographicallyPrecedes($1.value + $1.name) })
            {
                sink.bulk(member.name)
                sink.bulk(Score(bytes: member.value).digits)
            }
        case (.page(let members, let next), _):
            sink.array(2)
            sink.write(text: String(next >> CollectionLimits.spareCursorBits))
            sink.write(members, as: shape)
        case (.members(let members), .keyAndMember(let part)), (.members(let members), .keyAndMembers(let part)):
            sink.array(shape == .keyAndMember(part) ? 1 + part.width : 2)
            keys[answers.count - 1].withUnsafeBytes { sink.bulk($0) }
            sink.write(members, as: shape)
        case (.members, .noEntries): sink.nullArray()
        case (.members(let members), _): sink.write(members, as: shape)
        case (.nothing, .optionalArray), (.nothing, .keyAndMember), (.nothing, .keyAndMembers): sink.nullArray()
        case (.nothing, _), (.claimed, _), (.report, _): sink.write(.empty, as: shape)
        }
    }
}

extension ReplySink {
    /// Whether each member is an array of its own.
    private func nests(_ shape: MemberShape) -> Bool {
        switch shape {
        case .pairs(let part): isRESP3 && part.width == 2
        case .keyAndMembers(let part): part.width == 2
        default: false
        }
    }

    /// Writes what stands before so many members, and returns what is shown of each.
    fileprivate mutating func begin(_ shape: MemberShape, count: Int) -> MemberShape.Part {
        switch shape {
        case .one(let part), .keyAndMember(let part):
            if count == 0 { null() }
            return part
        case .array(let part), .optionalArray(let part), .pairs(let part), .keyAndMembers(let part):
            array(nests(shape) ? count : count * part.width)
            return part
        case .set:
            set(count)
            return .name
        case .map:
            map(count)
            return .nameAndValue
        case .ok, .streams, .noEntries, .group, .places:
            array(count)
            return .entry
        }
    }

    mutating func write(_ members: Members, as shape: MemberShape) {
        elements(MemberElements(members: members, part: begin(shape, count: members.count), nests: nests(shape)))
    }

    package mutating func bulk(_ bytes: [UInt8]) { bytes.withUnsafeBytes { bulk($0) } }

    package mutating func elements(_ elements: MemberElements) {
        elements.members.forEach { name, value in
            if elements.nests { array(2) }
            write(elements.part, name: name, value: value)
        }
    }

    fileprivate mutating func write(_ part: MemberShape.Part, name: Bytes, value: Bytes) {
        if part.width == 2 { bulk(name) }
        switch part {
        case .name, .presence, .length: bulk(name)
        case .value, .nameAndValue: bulk(value)
        case .score, .nameAndScore: double(digits: Score(bytes: value).digits)
        case .nameAndScoreText: Score(bytes: value).digits.withUnsafeBytes { bulk($0) }
        case .id: write(StreamID(bytes: name))
        case .pending(let now): write(pending: value, id: name, at: now, showsConsumer: true)
        case .ownPending: write(pending: value, id: name, at: nil, showsConsumer: false)
        case .place(let details): write(found: name, distance: value, with: details)
        case .entry:
            array(2)
            write(text: StreamID(bytes: name).description)
            // Only a pending entry that was deleted has no fields.
            guard !value.isEmpty else { return nullArray() }
            let words = StreamFields.unpack(value)
            array(words.count)
            for word in words { word.withUnsafeBytes { bulk($0) } }
        }
    }

    mutating func write(streams answers: [CollectionAnswer], keys: [[UInt8]], showsEmpty: Bool) {
        let found = zip(keys, answers).compactMap { key, answer -> (key: [UInt8], entries: Members)? in
            if case .members(let entries) = answer, entries.count > 0 || showsEmpty { (key, entries) } else { nil }
        }
        guard !found.isEmpty else { return nullArray() }
        if isRESP3 { map(found.count) } else { array(found.count) }
        for (key, entries) in found {
            if !isRESP3 { array(2) }
            key.withUnsafeBytes { bulk($0) }
            write(entries, as: .streams)
        }
    }

    mutating func write(text: String) {
        var text = text
        text.withUTF8 { bulk(Bytes($0)) }
    }
}

extension Score {
    fileprivate var digits: [UInt8] { ScriptReply.digits(of: number) }
}
