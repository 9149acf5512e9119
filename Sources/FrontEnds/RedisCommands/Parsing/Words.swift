// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives
import SynclineRESP

/// The arguments of a command that are not read yet. It borrows their bytes, so it must not outlive the parser.
package struct Words {
    /// The longest word that is looked at as a number or an option.
    private static let longestText = 5_120
    /// A bound is needed, because each name is matched against the whole pattern.
    private static let longestPattern = 2 * CacheLimits.keyBytes

    let command: Command
    let arguments: RESPArguments
    let database: CacheDatabase
    let context: any CommandContext
    /// The places of those arguments.
    var rest: Range<Int>

    var isEmpty: Bool { rest.isEmpty }
    var wrongNumber: RedisError { .arity(command.name) }
    /// The wall time in milliseconds.
    var now: Int64 { context.encoder.today }

    mutating func borrow() throws(RedisError) -> UnsafeRawBufferPointer {
        guard let place = rest.popFirst() else { throw .syntax }
        return arguments[place]
    }

    mutating func next() throws(RedisError) -> [UInt8] { Array(try borrow()) }

    /// Takes so many words, to be read later.
    mutating func postpone(_ count: Int = 1) throws(RedisError) -> Words {
        guard count <= rest.count else { throw .syntax }
        var part = self
        part.rest = rest.prefix(count)
        rest.removeFirst(count)
        return part
    }

    mutating func next(_ count: Int) throws(RedisError) -> [[UInt8]] {
        guard count <= rest.count else { throw .syntax }
        defer { rest.removeFirst(count) }
        return rest.prefix(count).map { Array(arguments[$0]) }
    }

    mutating func all() throws(RedisError) -> [[UInt8]] { try next(rest.count) }

    /// Takes a word for an error's text, or for a comparison that need not be fast.
    mutating func quoted() -> String { rest.popFirst().map(arguments.quoted) ?? "" }

    mutating func key() throws(RedisError) -> CacheKey {
        let name = try borrow()
        guard name.count <= CacheLimits.keyBytes else { throw RedisError(.keyTooLong) }
        return CacheKey(name, in: database)
    }

    mutating func keys(_ count: Int? = nil) throws(RedisError) -> [CacheKey] {
        guard count ?? 0 <= rest.count else { throw .syntax }
        return try (0..<(count ?? rest.count)).map { _ throws(RedisError) in try key() }
    }

    mutating func value() throws(RedisError) -> [UInt8] {
        let bytes = try borrow()
        guard bytes.count <= CacheLimits.valueBytes else { throw RedisError(.tooLong) }
        return Array(bytes)
    }

    mutating func pattern() throws(RedisError) -> KeyPattern {
        let bytes = try borrow()
        guard bytes.count <= Self.longestPattern else {
            throw .limit("a pattern has at most \(Self.longestPattern) bytes")
        }
        return KeyPattern(Array(bytes))
    }

    // MARK: Options

    /// Takes the next word if it is this option, in any case, and is followed by so many words.
    mutating func take(_ option: StaticString, followedBy count: Int = 0) -> Bool {
        guard rest.count > count, arguments[rest.lowerBound].isOption(option) else { return false }
        rest.removeFirst()
        return true
    }

    /// Returns whether the next word is the first of the two.
    mutating func choose(_ first: StaticString, or second: StaticString) throws(RedisError) -> Bool {
        if take(first) { return true }
        guard take(second) else { throw .syntax }
        return false
    }

    // MARK: Numbers

    mutating func integer(from least: Int = .min, else mistake: @autoclosure () -> RedisError = .notInteger)
        throws(RedisError)
        -> Int
    {
        guard let number = StrictInteger.parse(try next()), number >= least else { throw mistake() }
        return Int(number)
    }

    /// Reads a number whose sign has a meaning of its own, so that it must have an opposite.
    mutating func signedCount() throws(RedisError) -> Int {
        let count = try integer()
        guard count != .min else {
            throw RedisError("value is out of range, value must between \(-Int.max) and \(Int.max)")
        }
        return count
    }

    static func text(_ word: some Collection<UInt8>) -> String {
        word.count > longestText ? "" : String(decoding: word, as: UTF8.self)
    }

    static func score(_ word: some Collection<UInt8>) -> Score? {
        word.contains(0) ? nil : Double(text(word)).flatMap(Score.init)
    }

    mutating func score(else mistake: @autoclosure () -> RedisError = .notFloat) throws(RedisError) -> Score {
        let word = try next()
        guard let score = Self.score(word) else { throw mistake() }
        // Digits that come to infinity or to zero were beyond the range.
        let hasDigits = word.prefix { $0 | 0x20 != UInt8(ascii: "e") }.contains { $0 &- UInt8(ascii: "1") < 9 }
        guard !hasDigits || score.number.isFinite && score.number != 0 else { throw mistake() }
        return score
    }

    /// Takes the addend of a decimal sum, which is checked where it is added.
    mutating func decimal() throws(RedisError) -> [UInt8] {
        let word = try next()
        if word.prefix(3).contains(where: { $0 | 0x20 == UInt8(ascii: "x") }), Self.score(word) != nil {
            throw .unsupported("Syncline does not add hexadecimal numbers, so send a decimal one")
        }
        return word
    }

    /// Redis takes a sign, and an empty word for 0, which is what a client sends whose cursor begins as null.
    mutating func cursor() throws(RedisError) -> UInt64 {
        guard let cursor = UInt64(quoted()) else { throw RedisError("invalid cursor") }
        return cursor
    }

    mutating func ranks() throws(RedisError) -> Selection.Bounds { try .ranks(first: integer(), last: integer()) }

    mutating func milliseconds() throws(RedisError) -> UInt64 {
        let timeout = try integer(else: RedisError("timeout is not an integer or out of range"))
        guard timeout >= 0 else { throw RedisError("timeout is negative") }
        return UInt64(timeout)
    }

    /// Reads seconds, and returns milliseconds.
    mutating func timeout() throws(RedisError) -> UInt64 {
        let seconds = try score(else: RedisError("timeout is not a float or out of range")).number
        guard seconds >= 0 else { throw RedisError("timeout is negative") }
        guard let milliseconds = Int64(exactly: (seconds * 1_000).rounded(.up)), milliseconds <= .max - now else {
            throw RedisError("timeout is out of range")
        }
        return UInt64(milliseconds)
    }
}

extension CacheDatabase {
    package init(index: [UInt8]) throws(RedisError) {
        guard let number = StrictInteger.parse(index) else { throw .notInteger }
        guard let database = CacheDatabase(number) else { throw RedisError("DB index is out of range") }
        self = database
    }
}
