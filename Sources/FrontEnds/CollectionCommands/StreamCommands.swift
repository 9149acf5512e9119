// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension CollectionCommand {
    static let streams: [CollectionCommand] = [
        Self(
            .stream,
            "XADD key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT n]] *|id field value [field value …]",
            does: "Appends an entry and returns its id."
        ) { try $0.call($0.next(), $0.entry()) },
        Self(
            .stream,
            "XTRIM key MAXLEN|MINID [=|~] threshold [LIMIT n]",
            does: "Removes and counts the oldest entries."
        ) { try $0.call($0.next(), $0.shortening()) },
        Self(.stream, "XDEL key id [id …]", does: "Removes entries and returns how many existed.") {
            try $0.call($0.next(), .delete($0.ids()))
        },
        Self(.stream, "XLEN key", does: "Returns the number of entries.") { try $0.call($0.next(), .count) },
        Self(.stream, "XRANGE key start end [COUNT n]", does: "Returns the entries between two ids.") {
            try $0.entries(isReversed: false)
        },
        Self(.stream, "XREVRANGE key end start [COUNT n]", does: "Does what XRANGE does, from the newest entry.") {
            try $0.entries(isReversed: true)
        },
        Self(
            .stream,
            "XREAD [COUNT n] [BLOCK ms] STREAMS key [key …] id [id …]",
            does: "Returns the entries after these ids."
        ) { try $0.newEntries() },
    ]
}

extension Words {
    private static let badID = CommandMistake("Invalid stream ID specified as stream command argument")

    /// - Parameter sequence: The one of an id that has only a time.
    private static func id(_ text: some StringProtocol, sequence: UInt64 = 0) throws(CommandMistake) -> StreamID {
        let parts = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        guard let time = UInt64(parts[0]), let sequence = parts.count == 2 ? UInt64(parts[1]) : sequence else {
            throw badID
        }
        return StreamID(time: time, sequence: sequence)
    }

    private mutating func id() throws(CommandMistake) -> StreamID { try Self.id(Self.text(next())) }

    fileprivate mutating func ids() throws(CommandMistake) -> [[UInt8]] {
        try rest.indices.map { _ throws(CommandMistake) in try id().bytes }
    }

    // MARK: Writing

    /// Reads the options of XADD and XTRIM. A trim with `~` is exact too.
    private mutating func trimOptions(isAppend: Bool) throws(CommandMistake) -> (trim: StreamTrim?, creates: Bool) {
        var trim: StreamTrim?
        var limit: Int?
        var isRough = false
        var creates = true
        while true {
            let isByLength = take("MAXLEN", followedBy: 1)
            if isByLength || take("MINID", followedBy: 1) {
                guard trim == nil else {
                    throw CommandMistake("syntax error, MAXLEN and MINID options at the same time are not compatible")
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
        guard trim != nil || limit == 0 else {
            throw CommandMistake("syntax error, LIMIT cannot be used without specifying a trimming strategy")
        }
        guard trim != nil || isAppend else {
            throw CommandMistake("syntax error, XTRIM must be called with a trimming strategy")
        }
        guard isRough else { throw CommandMistake("syntax error, LIMIT cannot be used without the special ~ option") }
        if limit > 0 { trim?.limit = limit }
        return (trim, creates)
    }

    private mutating func amount(of option: String) throws(CommandMistake) -> Int {
        let amount = try integer()
        guard amount >= 0 else { throw CommandMistake("The \(option) argument must be >= 0.") }
        return amount
    }

    fileprivate mutating func shortening() throws(CommandMistake) -> CollectionOperation.Action {
        guard let trim = try trimOptions(isAppend: false).trim else { throw .syntax }
        return .shorten(trim)
    }

    fileprivate mutating func entry() throws(CommandMistake) -> CollectionOperation.Action {
        let (trim, creates) = try trimOptions(isAppend: true)
        guard let text = rest.popFirst().map(Self.text) else { throw wrongNumber }
        let id: NewStreamID =
            if text == "*" { .next(now: now) } else if text.hasSuffix("-*") {
                .within(time: try Self.id(text.dropLast() + "0").time)
            } else { .exactly(try Self.id(text)) }
        guard !isEmpty, rest.count.isMultiple(of: 2) else { throw wrongNumber }
        guard id != .exactly(.zero) else { throw CommandMistake("The ID specified in XADD must be greater than 0-0") }
        return .append(fields: StreamFields.pack(all()), id: id, trims: trim, creates: creates)
    }

    // MARK: Reading

    private static func bound(_ word: [UInt8], isEnd: Bool) throws(CommandMistake) -> [UInt8]? {
        let text = text(word)
        let isExcluded = text.hasPrefix("(")
        let id: StreamID =
            text == "-"
            ? .zero : text == "+" ? .last : try id(text.dropFirst(isExcluded ? 1 : 0), sequence: isEnd ? .max : 0)
        guard !isExcluded || id != (isEnd ? .zero : .last) else {
            throw CommandMistake("invalid \(isEnd ? "end" : "start") ID for the interval")
        }
        return isEnd == isExcluded ? id.bytes : id.next?.bytes
    }

    fileprivate mutating func entries(isReversed: Bool) throws(CommandMistake) -> CollectionCall {
        let key = try next()
        let ends = try next(2)
        let start = try Self.bound(ends[isReversed ? 1 : 0], isEnd: false)
        let end = try Self.bound(ends[isReversed ? 0 : 1], isEnd: true)
        var selection = Selection(.keys(start: start, end: end), isReversed: isReversed)
        while take("COUNT") { selection.limit = max(0, try integer()) }
        return call(key, .read(selection), as: selection.limit == 0 ? .noEntries : .array(.entry))
    }

    /// The operation for `$` returns the last id, from which a wait goes on.
    fileprivate mutating func newEntries() throws(CommandMistake) -> CollectionCall {
        var count = 0
        var timeout: Int?
        while !take("STREAMS", followedBy: 1) {
            if try choose("COUNT", or: "BLOCK") {
                count = try integer()
            } else {
                timeout = try integer(else: CommandMistake("timeout is not an integer or out of range"))
            }
            guard timeout ?? 0 >= 0 else { throw CommandMistake("timeout is negative") }
        }
        guard rest.count.isMultiple(of: 2) else {
            throw CommandMistake(
                "Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified."
            )
        }
        let keys = try next(rest.count / 2)
        let reads = try keys.map { _ throws(CommandMistake) in
            guard !take("$") else { return CollectionOperation(.stream, .lastID) }
            let later = Selection(.keys(start: try id().next?.bytes, end: nil), limit: count > 0 ? count : -1)
            return CollectionOperation(.stream, .read(later))
        }
        return CollectionCall(
            keys: keys,
            program: .each(reads),
            shape: .streams,
            timeout: timeout.map { UInt64($0) },
            limit: count > 0 ? count : -1
        )
    }
}
