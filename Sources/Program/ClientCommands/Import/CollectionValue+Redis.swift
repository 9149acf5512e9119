// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension CollectionType {
    var commands: (count: String, read: String, add: String) {
        switch self {
        case .hash: ("HLEN", "HSCAN", "HSET")
        case .set: ("SCARD", "SSCAN", "SADD")
        case .sortedSet: ("ZCARD", "ZSCAN", "ZADD")
        case .list: ("LLEN", "LRANGE", "RPUSH")
        case .stream: ("XLEN", "XRANGE", "XADD")
        }
    }
}

extension StreamID {
    init(word: [UInt8]?) throws {
        let numbers = String(decoding: word ?? [], as: UTF8.self).split(separator: "-").compactMap { UInt64($0) }
        guard numbers.count == 2 else { throw ImportRefusal(reason: "the id of an entry cannot be read") }
        self.init(time: numbers[0], sequence: numbers[1])
    }
}

/// Translates between a collection and the words of Redis' commands.
extension CollectionValue {
    static let batchMembers = 4_096
    static let batchBytes = 1 << 20

    /// Whether it needs more than one transaction.
    var isLarge: Bool { count > Self.batchMembers || bytes > Self.batchBytes }

    var members: Members {
        if count > 0, case .members(let members) = answer(to: .read(Selection())) { members } else { .empty }
    }

    /// Adds a page of members, or one entry of a stream.
    mutating func add(words: RedisWords) throws {
        let limits = CollectionLimits()
        let outcome = CollectionOperation(type, try addition(of: words)).evaluate(on: self)
        guard case .refused = outcome.answer else {
            for edit in outcome.edits { apply(edit) }
            return
        }
        throw ImportRefusal(
            reason: "a member may have \(limits.memberBytes >> 20) MiB, "
                + "and a collection \(limits.collectionBytes >> 20) MiB"
        )
    }

    /// Returns the commands that build it under an absent key, in batches to send at once.
    /// - Parameter marksLastID: Whether a stream gets its last id here, in a way that every version knows.
    func batches(building key: [UInt8], marksLastID: Bool) -> some Sequence<[RedisWords]> {
        let head = RedisWords(type.commands.add, key: key)
        return sequence(state: Optional(members)) { rest in
            guard let batch = rest?.takeFirst(Self.batchMembers, maxBytes: Self.batchBytes).all else { return nil }
            if rest?.count == 0 { rest = nil }
            guard type == .stream else { return [head + batch.flatMap(words)] }
            let entries = batch.map { head + words(of: $0) }
            guard rest == nil, marksLastID, case .id(let last) = answer(to: .lastID), last.bytes != batch.last?.name
            else {
                return entries
            }
            // The ids of removed entries must not come again.
            return entries + [head + RedisWords("\(last) gone 1"), RedisWords("XDEL", key: key, then: "\(last)")]
        }
    }

    func answer(to action: CollectionOperation.Action) -> CollectionAnswer {
        var limits = CollectionLimits()
        limits.readBytes = .max
        return CollectionOperation(type, action).evaluate(on: self, limits: limits).answer
    }

    private func addition(of words: RedisWords) throws -> CollectionOperation.Action {
        let pairs = stride(from: 1, to: words.count, by: 2).lazy.map { Member(name: words[$0 - 1], value: words[$0]) }
        switch type {
        case .hash: return .put(Array(pairs), replaces: true)
        case .set: return .put(words.map { Member(name: $0) }, replaces: true)
        case .list: return .push(words, atHead: false, creates: true)
        case .sortedSet:
            let members = try pairs.map { pair in
                guard let number = Double(String(decoding: pair.value, as: UTF8.self)), let score = Score(number) else {
                    throw ImportRefusal(reason: "a score cannot be read")
                }
                return Member(name: pair.name, value: score.bytes)
            }
            return .score(members, [])
        case .stream:
            let id = try StreamID(word: words.first)
            return .append(fields: StreamFields.pack(words.dropFirst()), id: .exactly(id), trims: nil, creates: true)
        }
    }

    func words(of member: Member) -> RedisWords {
        switch type {
        case .hash: [member.name, member.value]
        case .set, .list: [member.name]
        case .sortedSet: [Array("\(Score(bytes: member.value).number)".utf8), member.name]
        case .stream:
            RedisWords(member.name.withUnsafeBytes(StreamID.init(bytes:)).description)
                + member.value.withUnsafeBytes(StreamFields.unpack)
        }
    }
}
