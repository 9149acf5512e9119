// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

/// The arguments of a command that are not read yet.
struct Words {
    /// The longest word that is looked at as a number or an option.
    private static let longestText = 5_120
    private static let longestPattern = 8_192

    let command: String
    let type: CollectionType
    var rest: ArraySlice<[UInt8]>
    let seed: UInt64
    let now: UInt64

    var isEmpty: Bool { rest.isEmpty }

    var wrongNumber: CommandMistake {
        CommandMistake("wrong number of arguments for '\(command.lowercased())' command")
    }

    func call(_ key: [UInt8], _ action: CollectionOperation.Action, as shape: ReplyShape = .one(.name))
        -> CollectionCall
    {
        CollectionCall(keys: [key], program: .each([CollectionOperation(type, action)]), shape: shape)
    }

    mutating func next() throws(CommandMistake) -> [UInt8] {
        guard let word = rest.popFirst() else { throw .syntax }
        return word
    }

    mutating func next(_ count: Int) throws(CommandMistake) -> [[UInt8]] {
        guard count <= rest.count else { throw .syntax }
        defer { rest.removeFirst(count) }
        return Array(rest.prefix(count))
    }

    mutating func all() -> [[UInt8]] { Array(exchange(&rest, with: [])) }

    /// Takes the next word if it is this option, in any case, and is followed by so many words.
    mutating func take(_ option: String, followedBy count: Int = 0) -> Bool {
        guard rest.count > count, let word = rest.first,
            word.elementsEqual(option.utf8, by: { ($0 &- 0x61 < 26 ? $0 - 0x20 : $0) == $1 })
        else { return false }
        rest.removeFirst()
        return true
    }

    /// Returns whether the next word is the first of the two.
    mutating func choose(_ first: String, or second: String) throws(CommandMistake) -> Bool {
        if take(first) { return true }
        guard take(second) else { throw .syntax }
        return false
    }

    // MARK: Numbers

    mutating func integer(from least: Int = .min, else mistake: CommandMistake = .notInteger) throws(CommandMistake)
        -> Int
    {
        guard let number = StrictInteger.parse(try next()), number >= least else { throw mistake }
        return Int(number)
    }

    /// Reads a number whose sign has a meaning of its own, so that it must have an opposite.
    mutating func signedCount() throws(CommandMistake) -> Int {
        let count = try integer()
        guard count != .min else {
            throw CommandMistake("value is out of range, value must between \(-Int.max) and \(Int.max)")
        }
        return count
    }

    static func text(_ word: some Collection<UInt8>) -> String {
        word.count > longestText ? "" : String(decoding: word, as: UTF8.self)
    }

    static func score(_ word: some Collection<UInt8>) -> Score? {
        word.contains(0) ? nil : Double(text(word)).flatMap(Score.init)
    }

    mutating func score(else mistake: CommandMistake = .notFloat) throws(CommandMistake) -> Score {
        let word = try next()
        guard let score = Self.score(word) else { throw mistake }
        // Digits that come to infinity or to zero were beyond the range.
        let hasDigits = word.prefix { $0 | 0x20 != UInt8(ascii: "e") }.contains { $0 &- UInt8(ascii: "1") < 9 }
        guard !hasDigits || score.number.isFinite && score.number != 0 else { throw mistake }
        return score
    }

    mutating func ranks() throws(CommandMistake) -> Selection.Bounds { try .ranks(first: integer(), last: integer()) }

    /// Reads seconds, and returns milliseconds.
    mutating func timeout() throws(CommandMistake) -> UInt64 {
        let seconds = try score(else: CommandMistake("timeout is not a float or out of range")).number
        guard seconds >= 0 else { throw CommandMistake("timeout is negative") }
        guard let milliseconds = Int64(exactly: (seconds * 1_000).rounded(.up)) else {
            throw CommandMistake("timeout is out of range")
        }
        return UInt64(milliseconds)
    }

    // MARK: Commands that several types have

    mutating func scan(showing part: ReplyShape.Part) throws(CommandMistake) -> CollectionCall {
        let key = try next()
        guard let cursor = UInt64(Self.text(try next())) else { throw CommandMistake("invalid cursor") }
        var count = 10
        var pattern: KeyPattern?
        while !isEmpty {
            if try choose("COUNT", or: "MATCH") { count = try integer() } else { pattern = KeyPattern(try next()) }
            guard count > 0 else { throw .syntax }
        }
        guard pattern?.bytes.count ?? 0 <= Self.longestPattern else {
            throw CommandMistake("a pattern has at most \(Self.longestPattern) bytes")
        }
        return call(key, .scan(cursor: cursor, count: count, pattern: pattern), as: .array(part))
    }

    /// - Parameter option: The word that asks for each member's value too, and what is then shown.
    mutating func sample(option: (word: String, part: ReplyShape.Part)? = nil) throws(CommandMistake) -> CollectionCall
    {
        let key = try next()
        guard !isEmpty else { return call(key, .sample(count: 1, .distinct, seed: seed)) }
        let count = try signedCount()
        let shape: ReplyShape = if let option, take(option.word) { .pairs(option.part) } else { .array(.name) }
        guard shape == .array(.name) || abs(count) <= .max / 2 else { throw CommandMistake("value is out of range") }
        return call(key, .sample(count: abs(count), count < 0 ? .repeating : .distinct, seed: seed), as: shape)
    }

    /// Reads `numkeys key [key …]`.
    mutating func countedKeys(else tooFew: CommandMistake = .syntax) throws(CommandMistake) -> [[UInt8]] {
        let count = try integer(from: 1, else: CommandMistake("numkeys should be greater than 0"))
        guard count <= rest.count else { throw tooFew }
        return try next(count)
    }

    /// Reads `key [key …] timeout`.
    mutating func blockingPop(fromHead: Bool) throws(CommandMistake) -> CollectionCall {
        let pop = CollectionOperation(type, .pop(fromHead: fromHead))
        return try CollectionCall(
            keys: next(rest.count - 1),
            program: .popFirst(pop),
            shape: .keyAndMember(type == .list ? .name : .nameAndScore),
            timeout: timeout()
        )
    }

    /// Reads `[timeout] numkeys key [key …] end [COUNT count]`.
    mutating func multiplePop(blocks: Bool) throws(CommandMistake) -> CollectionCall {
        let timeout = blocks ? try timeout() : nil
        let keys = try countedKeys()
        let fromHead = try type == .list ? choose("LEFT", or: "RIGHT") : choose("MIN", or: "MAX")
        let count = take("COUNT") ? try integer(from: 1, else: CommandMistake("count should be greater than 0")) : 1
        let pop = CollectionOperation(type, .pop(fromHead: fromHead, count: count))
        return CollectionCall(
            keys: keys,
            program: .popFirst(pop),
            shape: .keyAndMembers(type == .list ? .name : .nameAndScore),
            timeout: timeout
        )
    }
}

extension CollectionOperation.Action {
    static func pop(fromHead: Bool, count: Int = 1) -> Self {
        .remove(Selection(isReversed: !fromHead, limit: count), returnsMembers: true)
    }
}
