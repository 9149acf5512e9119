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
    package enum Part: Sendable {
        case name, value, score, presence, length, entry
        case nameAndValue, nameAndScore, nameAndScoreText

        var width: Int { self == .nameAndValue || self == .nameAndScore || self == .nameAndScoreText ? 2 : 1 }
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
}

extension MemberShape {
    /// Writes the reply, given what the program has returned.
    package func write(_ answers: [CollectionAnswer], keys: [[UInt8]], into sink: inout some ReplySink) {
        let shape = self
        guard shape != .streams else { return sink.write(streams: answers, keys: keys) }
        switch (answers.last ?? .nothing, shape) {
        case (.refused(let refusal), _): sink.error(RedisError(refusal).line)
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
        case (.page(let members, let next), _):
            sink.array(2)
            sink.write(text: String(next))
            sink.write(members, as: shape)
        case (.members(let members), .keyAndMember(let part)), (.members(let members), .keyAndMembers(let part)):
            sink.array(shape == .keyAndMember(part) ? 1 + part.width : 2)
            keys[answers.count - 1].withUnsafeBytes { sink.bulk($0) }
            sink.write(members, as: shape)
        case (.members, .noEntries): sink.nullArray()
        case (.members(let members), _): sink.write(members, as: shape)
        case (.nothing, .optionalArray), (.nothing, .keyAndMember), (.nothing, .keyAndMembers): sink.nullArray()
        case (.nothing, _): sink.write(.empty, as: shape)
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
        case .ok, .streams, .noEntries:
            array(count)
            return .entry
        }
    }

    fileprivate mutating func write(_ members: Members, as shape: MemberShape) {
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
        case .entry:
            array(2)
            write(text: StreamID(bytes: name).description)
            let words = StreamFields.unpack(value)
            array(words.count)
            for word in words { word.withUnsafeBytes { bulk($0) } }
        }
    }

    fileprivate mutating func write(streams answers: [CollectionAnswer], keys: [[UInt8]]) {
        let found = zip(keys, answers).compactMap { key, answer -> (key: [UInt8], entries: Members)? in
            if case .members(let entries) = answer, entries.count > 0 { (key, entries) } else { nil }
        }
        guard !found.isEmpty else { return nullArray() }
        if isRESP3 { map(found.count) } else { array(found.count) }
        for (key, entries) in found {
            if !isRESP3 { array(2) }
            key.withUnsafeBytes { bulk($0) }
            write(entries, as: .streams)
        }
    }

    fileprivate mutating func write(text: String) {
        var text = text
        text.withUTF8 { bulk(Bytes($0)) }
    }
}

extension Score {
    fileprivate var digits: [UInt8] { ScriptReply.digits(of: number) }
}
