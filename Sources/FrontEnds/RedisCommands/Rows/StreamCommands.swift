// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension Command {
    static let streams: [Command] = [
        Command(
            "XADD key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT n]] *|id field value [field value …]",
            on: .stream,
            flags: [.write, .needsRoom, .fast],
            does: "Appends an entry and returns its id."
        ) { try $0.call($0.key(), $0.entry()) },
        Command(
            "XTRIM key MAXLEN|MINID [=|~] threshold [LIMIT n]",
            on: .stream,
            flags: .write,
            does: "Removes and counts the oldest entries."
        ) { try $0.call($0.key(), $0.shortening()) },
        Command(
            "XDEL key id [id …]",
            on: .stream,
            flags: [.write, .fast],
            does: "Removes entries and returns how many existed."
        ) { try $0.call($0.key(), .delete($0.ids())) },
        Command("XLEN key", on: .stream, flags: [.readOnly, .fast], does: "Returns the number of entries.") {
            try $0.call($0.key(), .count)
        },
        Command(
            "XRANGE key start end [COUNT n]",
            on: .stream,
            flags: .readOnly,
            does: "Returns the entries between two ids."
        ) { try $0.entries(isReversed: false) },
        Command(
            "XREVRANGE key end start [COUNT n]",
            on: .stream,
            flags: .readOnly,
            does: "Does what XRANGE does, from the newest entry."
        ) { try $0.entries(isReversed: true) },
        Command(
            "XREAD [COUNT n] [BLOCK ms] STREAMS key [key …] id [id …]",
            on: .stream,
            flags: [.readOnly, .blocking],
            keys: .streams,
            does: "Returns the entries after these ids."
        ) { try $0.newEntries() },
    ]
}

extension Words {
    private static let badID = RedisError("Invalid stream ID specified as stream command argument")

    /// - Parameter sequence: The one of an id that has only a time.
    private static func id(_ text: some StringProtocol, sequence: UInt64 = 0) throws(RedisError) -> StreamID {
        let parts = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        guard let time = UInt64(parts[0]), let sequence = parts.count == 2 ? UInt64(parts[1]) : sequence else {
            throw badID
        }
        return StreamID(time: time, sequence: sequence)
    }

    private mutating func id() throws(RedisError) -> StreamID { try Self.id(Self.text(next())) }

    fileprivate mutating func ids() throws(RedisError) -> [[UInt8]] {
        try rest.map { _ throws(RedisError) in try id().bytes }
    }

    // MARK: Writing

    /// Reads the options of XADD and XTRIM. A trim with `~` is exact too.
    private mutating func trimOptions(isAppend: Bool) throws(RedisError) -> (trim: StreamTrim?, creates: Bool) {
        var trim: StreamTrim?
        var limit: Int?
        var isRough = false
        var creates = true
        while true {
            let isByLength = take("MAXLEN", followedBy: 1)
            if isByLength || take("MINID", followedBy: 1) {
                guard trim == nil else {
                    throw RedisError("syntax error, MAXLEN and MINID options at the same time are not compatible")
                }
                isRough = !take("=", followedBy: 1) && take("~", followedBy: 1)
                trim = StreamTrim()
                if isByLength { trim?.maxLength = try amount(of: "MAXLEN") } else { trim?.minID = try id() }
            } else if take("LIMIT", followedBy: 1) {
                limit = try amount(of: "LIMIT")
            } else if isAppend, take("NOMKSTREAM") {
                creates = false
            } else {
                break
            }
        }
        guard isAppend || isEmpty else { throw .syntax }
        guard let limit else { return (trim, creates) }
        // Redis tells of a bad id before it judges the options together.
        if case var ahead = self, !isEmpty { _ = try ahead.newID() }
        guard trim != nil || limit == 0 else {
            throw RedisError("syntax error, LIMIT cannot be used without specifying a trimming strategy")
        }
        guard trim != nil || isAppend else {
            throw RedisError("syntax error, XTRIM must be called with a trimming strategy")
        }
        guard isRough else { throw RedisError("syntax error, LIMIT cannot be used without the special ~ option") }
        if limit > 0 { trim?.limit = limit }
        return (trim, creates)
    }

    private mutating func amount(of option: String) throws(RedisError) -> Int {
        let amount = try integer()
        guard amount >= 0 else { throw RedisError("The \(option) argument must be >= 0.") }
        return amount
    }

    fileprivate mutating func shortening() throws(RedisError) -> CollectionOperation.Action {
        guard let trim = try trimOptions(isAppend: false).trim else { throw .syntax }
        return .shorten(trim)
    }

    fileprivate mutating func entry() throws(RedisError) -> CollectionOperation.Action {
        let (trim, creates) = try trimOptions(isAppend: true)
        guard !isEmpty else { throw wrongNumber }
        let id = try newID()
        guard !isEmpty, rest.count.isMultiple(of: 2) else { throw wrongNumber }
        guard id != .exactly(.zero) else { throw RedisError("The ID specified in XADD must be greater than 0-0") }
        return .append(fields: StreamFields.pack(try all()[...]), id: id, trims: trim, creates: creates)
    }

    private mutating func newID() throws(RedisError) -> NewStreamID {
        let text = Self.text(try borrow())
        if text == "*" { return .next(now: UInt64(clamping: now)) }
        return try text.hasSuffix("-*") ? .within(time: Self.id(text.dropLast() + "0").time) : .exactly(Self.id(text))
    }

    // MARK: Reading

    private static func bound(_ word: [UInt8], isEnd: Bool) throws(RedisError) -> [UInt8]? {
        let text = text(word)
        let isExcluded = text.hasPrefix("(")
        let id: StreamID =
            text == "-"
            ? .zero : text == "+" ? .last : try id(text.dropFirst(isExcluded ? 1 : 0), sequence: isEnd ? .max : 0)
        guard !isExcluded || id != (isEnd ? .zero : .last) else {
            throw RedisError("invalid \(isEnd ? "end" : "start") ID for the interval")
        }
        return isEnd == isExcluded ? id.bytes : id.next?.bytes
    }

    fileprivate mutating func entries(isReversed: Bool) throws(RedisError) -> ParsedCommand {
        let key = try key()
        let ends = try next(2)
        let start = try Self.bound(ends[isReversed ? 1 : 0], isEnd: false)
        let end = try Self.bound(ends[isReversed ? 0 : 1], isEnd: true)
        var selection = Selection(.keys(start: start, end: end), isReversed: isReversed)
        while take("COUNT") { selection.limit = max(0, try integer()) }
        return call(key, .read(selection), as: selection.limit == 0 ? .noEntries : .array(.entry))
    }

    /// The operation for `$` returns the last id, from which a wait goes on.
    fileprivate mutating func newEntries() throws(RedisError) -> ParsedCommand {
        var count = 0
        var timeout: UInt64?
        while !take("STREAMS", followedBy: 1) {
            if try choose("COUNT", or: "BLOCK") { count = try integer() } else { timeout = try milliseconds() }
        }
        guard rest.count.isMultiple(of: 2) else {
            throw RedisError(
                "Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified."
            )
        }
        let keys = try keys(rest.count / 2)
        let reads = try keys.map { _ throws(RedisError) in
            guard !take("$") else { return CollectionOperation(.stream, .lastID) }
            let later = Selection(.keys(start: try id().next?.bytes, end: nil), limit: count > 0 ? count : -1)
            return CollectionOperation(.stream, .read(later))
        }
        return try call(
            keys: keys,
            program: .each(reads),
            as: .streams,
            timeout: timeout,
            limit: count > 0 ? count : -1
        )
    }
}
