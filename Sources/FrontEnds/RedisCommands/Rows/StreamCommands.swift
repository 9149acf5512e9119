// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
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
        ) { try $0.call($0.key(), .delete($0.ids().map(\.bytes))) },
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
            does: "Returns the entries after these ids, or for `+` the last one."
        ) { try $0.newEntries() },
        Command(
            "XSETID key id [ENTRIESADDED n] [MAXDELETEDID id]",
            on: .stream,
            flags: [.write, .needsRoom, .fast],
            does: "Sets the last id of a stream, and the counts that XINFO shows."
        ) { try $0.call($0.key(), $0.lastID()) },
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

    mutating func id() throws(RedisError) -> StreamID { try Self.id(Self.text(next())) }

    mutating func ids() throws(RedisError) -> [StreamID] { try rest.map { _ throws(RedisError) in try id() } }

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

    fileprivate mutating func lastID() throws(RedisError) -> CollectionOperation.Action {
        let last = try id()
        var added: Int?
        var maxDeleted = StreamID.zero
        while !isEmpty {
            if take("ENTRIESADDED", followedBy: 1) {
                added = try integer()
                guard added ?? 0 >= 0 else { throw RedisError("entries_added must be positive") }
                continue
            }
            guard take("MAXDELETEDID", followedBy: 1) else { throw .syntax }
            maxDeleted = try id()
            guard last >= maxDeleted else {
                throw RedisError("The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
            }
        }
        return .setID(last, added: added, maxDeleted: maxDeleted)
    }

    // MARK: Reading

    /// Returns the first or the last id of an interval.
    static func bound(_ word: [UInt8], isEnd: Bool) throws(RedisError) -> StreamID {
        let text = text(word)
        let isExcluded = text.hasPrefix("(")
        let id: StreamID =
            text == "-"
            ? .zero : text == "+" ? .last : try id(text.dropFirst(isExcluded ? 1 : 0), sequence: isEnd ? .max : 0)
        guard let included = !isExcluded ? id : isEnd ? id.previous : id.next else {
            throw RedisError("invalid \(isEnd ? "end" : "start") ID for the interval")
        }
        return included
    }

    fileprivate mutating func entries(isReversed: Bool) throws(RedisError) -> ParsedCommand {
        let key = try key()
        let ends = try next(2)
        let start = try Self.bound(ends[isReversed ? 1 : 0], isEnd: false)
        let end = try Self.bound(ends[isReversed ? 0 : 1], isEnd: true)
        var selection = Selection(.keys(start: start.bytes, end: end.next?.bytes), isReversed: isReversed)
        while take("COUNT") { selection.limit = max(0, try integer()) }
        return call(key, .read(selection), as: selection.limit == 0 ? .noEntries : .array(.entry))
    }

    /// Reads the options of XREAD or XREADGROUP, and the keys behind them.
    mutating func streams(otherOption: (inout Words) throws(RedisError) -> Void) throws(RedisError) -> (
        keys: [CacheKey], limit: Int?, timeout: UInt64?
    ) {
        var count = 0
        var timeout: UInt64?
        while !take("STREAMS", followedBy: 1) {
            if take("COUNT", followedBy: 1) {
                count = try integer()
            } else if take("BLOCK", followedBy: 1) {
                timeout = try milliseconds()
            } else {
                try otherOption(&self)
            }
        }
        guard rest.count.isMultiple(of: 2) else {
            throw RedisError(
                "Unbalanced '\(command.name.lowercased())' list of streams: for each stream key an ID or "
                    + "'\(command.name == "XREAD" ? "$" : ">")' must be specified."
            )
        }
        return (try keys(rest.count / 2), count > 0 ? count : nil, timeout)
    }

    /// The operation for `$` returns the last id, from which a wait goes on.
    fileprivate mutating func newEntries() throws(RedisError) -> ParsedCommand {
        let (keys, limit, timeout) = try streams { words throws(RedisError) in
            guard let option = words.take("GROUP", followedBy: 2) ? "GROUP" : words.take("NOACK") ? "NOACK" : nil else {
                throw .syntax
            }
            throw RedisError("The \(option) option is only supported by XREADGROUP. You called XREAD instead.")
        }
        let reads = try keys.map { _ throws(RedisError) in
            guard !take("$") else { return CollectionOperation(.stream, .lastID) }
            guard !take("+") else { return CollectionOperation(.stream, .read(Selection(isReversed: true, limit: 1))) }
            guard !take(">") else {
                throw RedisError(
                    "The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option."
                )
            }
            let later = Selection(.keys(start: try id().next?.bytes, end: nil), limit: limit ?? -1)
            return CollectionOperation(.stream, .read(later))
        }
        return try call(keys: keys, program: .each(reads), as: .streams, timeout: timeout, limit: limit ?? -1)
    }
}
