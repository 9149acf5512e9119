// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension CollectionCommand {
    static let sortedSets: [CollectionCommand] = [
        Self(
            .sortedSet,
            "ZADD key [NX|XX] [GT|LT] [CH] [INCR] score member [score member …]",
            does: "Sets scores and returns how many members are new."
        ) { try $0.call($0.next(), $0.scores(options: []), as: .one(.score)) },
        Self(.sortedSet, "ZINCRBY key increment member", does: "Adds to a score and returns the result.") {
            try $0.call($0.next(), $0.scores(options: .increments), as: .one(.score))
        },
        Self(.sortedSet, "ZREM key member [member …]", does: "Removes members and returns how many existed.") {
            try $0.call($0.next(), .delete($0.all()))
        },
        Self(.sortedSet, "ZCARD key", does: "Returns the number of members.") { try $0.call($0.next(), .count) },
        Self(.sortedSet, "ZSCORE key member", does: "Returns a member's score, or null.") {
            try $0.call($0.next(), .values(of: $0.all()), as: .one(.score))
        },
        Self(.sortedSet, "ZMSCORE key member [member …]", does: "Returns the scores of several members.") {
            try $0.call($0.next(), .values(of: $0.all()), as: .array(.score))
        },
        Self(.sortedSet, "ZRANK key member [WITHSCORE]", does: "Returns a member's rank from the lowest score.") {
            try $0.rank(isReversed: false)
        },
        Self(.sortedSet, "ZREVRANK key member [WITHSCORE]", does: "Returns a member's rank from the highest score.") {
            try $0.rank(isReversed: true)
        },
        Self(.sortedSet, "ZCOUNT key min max", does: "Counts the members between two scores.") {
            try $0.call($0.next(), .countSelected($0.selection(by: .score)))
        },
        Self(.sortedSet, "ZLEXCOUNT key min max", does: "Counts the members between two names.") {
            try $0.call($0.next(), .countSelected($0.selection(by: .name)))
        },
        Self(
            .sortedSet,
            "ZRANGE key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
            does: "Returns the members between two ranks, scores or names."
        ) { try $0.range(by: nil, isReversed: nil) },
        Self(.sortedSet, "ZREVRANGE key start stop [WITHSCORES]", does: "Does what ZRANGE does with REV.") {
            try $0.range(by: .rank, isReversed: true)
        },
        Self(
            .sortedSet,
            "ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]",
            does: "Does what ZRANGE does with BYSCORE."
        ) { try $0.range(by: .score, isReversed: false) },
        Self(
            .sortedSet,
            "ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]",
            does: "Does what ZRANGE does with BYSCORE and REV."
        ) { try $0.range(by: .score, isReversed: true) },
        Self(.sortedSet, "ZRANGEBYLEX key min max [LIMIT offset count]", does: "Does what ZRANGE does with BYLEX.") {
            try $0.range(by: .name, isReversed: false)
        },
        Self(
            .sortedSet,
            "ZREVRANGEBYLEX key max min [LIMIT offset count]",
            does: "Does what ZRANGE does with BYLEX and REV."
        ) { try $0.range(by: .name, isReversed: true) },
        Self(.sortedSet, "ZREMRANGEBYRANK key start stop", does: "Removes and counts the members between two ranks.") {
            try $0.call($0.next(), .remove($0.selection(by: .rank), returnsMembers: false))
        },
        Self(.sortedSet, "ZREMRANGEBYSCORE key min max", does: "Removes and counts the members between two scores.") {
            try $0.call($0.next(), .remove($0.selection(by: .score), returnsMembers: false))
        },
        Self(.sortedSet, "ZREMRANGEBYLEX key min max", does: "Removes and counts the members between two names.") {
            try $0.call($0.next(), .remove($0.selection(by: .name), returnsMembers: false))
        },
        Self(.sortedSet, "ZPOPMIN key [count]", does: "Removes and returns the lowest members.") {
            try $0.popScored(fromHead: true)
        },
        Self(.sortedSet, "ZPOPMAX key [count]", does: "Removes and returns the highest members.") {
            try $0.popScored(fromHead: false)
        },
        Self(
            .sortedSet,
            "ZMPOP numkeys key [key …] MIN|MAX [COUNT n]",
            does: "Pops from the first key that has members."
        ) { try $0.multiplePop(blocks: false) },
        Self(.sortedSet, "BZPOPMIN key [key …] timeout", does: "Waits for a member, and pops the lowest.") {
            try $0.blockingPop(fromHead: true)
        },
        Self(.sortedSet, "BZPOPMAX key [key …] timeout", does: "Waits for a member, and pops the highest.") {
            try $0.blockingPop(fromHead: false)
        },
        Self(
            .sortedSet,
            "BZMPOP timeout numkeys key [key …] MIN|MAX [COUNT n]",
            does: "Waits for a member, and does what ZMPOP does."
        ) { try $0.multiplePop(blocks: true) },
        Self(.sortedSet, "ZSCAN key cursor [MATCH pattern] [COUNT n]", does: "Lists members and scores page by page.") {
            try $0.scan(showing: .nameAndScoreText)
        },
        Self(.sortedSet, "ZRANDMEMBER key [count [WITHSCORES]]", does: "Returns random members.") {
            try $0.sample(option: ("WITHSCORES", .nameAndScore))
        },
        Self(
            .sortedSet,
            "ZUNIONSTORE destination numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM|MIN|MAX]",
            does: "Stores the union and returns its size."
        ) { try $0.storeScored(.union) },
        Self(
            .sortedSet,
            "ZINTERSTORE destination numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM|MIN|MAX]",
            does: "Stores the intersection and returns its size."
        ) { try $0.storeScored(.intersection) },
    ]
}

extension Words {
    fileprivate enum Order { case rank, score, name }

    private static let scoreOptions: KeyValuePairs<String, ScoreOptions> = [
        "NX": .onlyNew, "XX": .onlyExisting, "GT": .onlyGreater, "LT": .onlyLess, "CH": .countsChanged,
        "INCR": .increments,
    ]

    fileprivate mutating func scores(options: ScoreOptions) throws(CommandMistake) -> CollectionOperation.Action {
        var options = options
        while let option = Self.scoreOptions.first(where: { take($0.key) }) { options.insert(option.value) }
        guard !isEmpty, rest.count.isMultiple(of: 2) else { throw .syntax }
        guard !options.contains([.onlyNew, .onlyExisting]) else {
            throw CommandMistake("XX and NX options at the same time are not compatible")
        }
        guard options.intersection([.onlyNew, .onlyGreater, .onlyLess]).rawValue.nonzeroBitCount <= 1 else {
            throw CommandMistake("GT, LT, and/or NX options at the same time are not compatible")
        }
        guard !options.contains(.increments) || rest.count == 2 else {
            throw CommandMistake("INCR option supports a single increment-element pair")
        }
        var members: [Member] = []
        while !isEmpty {
            let score = try score()
            members.append(Member(name: try next(), value: score.bytes))
        }
        return .score(members, options)
    }

    fileprivate mutating func rank(isReversed: Bool) throws(CommandMistake) -> CollectionCall {
        guard rest.count <= 3 else { throw wrongNumber }
        return try call(
            next(),
            .rank(of: next(), isReversed: isReversed),
            as: take("WITHSCORE") ? .optionalArray(.score) : .one(.name)
        )
    }

    fileprivate mutating func popScored(fromHead: Bool) throws(CommandMistake) -> CollectionCall {
        guard rest.count <= 2 else { throw .syntax }
        let key = try next()
        guard !isEmpty else { return call(key, .pop(fromHead: fromHead), as: .array(.nameAndScore)) }
        return call(
            key,
            .pop(fromHead: fromHead, count: try integer(from: 0, else: .notPositive)),
            as: .pairs(.nameAndScore)
        )
    }

    fileprivate mutating func storeScored(_ kind: Combination.Kind) throws(CommandMistake) -> CollectionCall {
        let destination = try next()
        let count = try integer()
        guard count > 0 else {
            throw CommandMistake("at least 1 input key is needed for '\(command.lowercased())' command")
        }
        let keys = try next(count)
        var combination = Combination(kind, type: .sortedSet, goal: .store)
        while !isEmpty {
            if take("WEIGHTS", followedBy: count) {
                combination.weights = try keys.map { _ throws(CommandMistake) in
                    try score(else: CommandMistake("weight value is not a float")).number
                }
            } else {
                guard take("AGGREGATE") else { throw .syntax }
                combination.aggregate = try take("SUM") ? .sum : choose("MIN", or: "MAX") ? .min : .max
            }
        }
        return CollectionCall(keys: keys + [destination], program: .combine(combination), shape: .set)
    }

    // MARK: Ranges

    /// The order and the direction are nil if options choose them.
    fileprivate mutating func range(by order: Order?, isReversed: Bool?) throws(CommandMistake) -> CollectionCall {
        let key = try next()
        let bounds = try next(2)
        var order = order
        var isReversed = isReversed
        var window = (offset: 0, limit: -1)
        var part = ReplyShape.Part.name
        while !isEmpty {
            if take("WITHSCORES") {
                part = .nameAndScore
            } else if take("LIMIT", followedBy: 2) {
                window = try (integer(), integer())
            } else if isReversed == nil, take("REV") {
                isReversed = true
            } else {
                guard order == nil else { throw .syntax }
                order = try choose("BYSCORE", or: "BYLEX") ? .score : .name
            }
        }
        let isByRank = order ?? .rank == .rank
        guard window.limit == -1 || !isByRank else {
            throw CommandMistake("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
        }
        guard part == .name || order != .name else {
            throw CommandMistake("syntax error, WITHSCORES not supported in combination with BYLEX")
        }
        rest = isReversed == true && !isByRank ? [bounds[1], bounds[0]] : bounds[...]
        var selection = try selection(by: order ?? .rank)
        selection.isReversed = isReversed == true
        selection.offset = isByRank ? 0 : window.offset
        selection.limit = window.limit
        return call(key, .read(selection), as: .pairs(part))
    }

    fileprivate mutating func selection(by order: Order) throws(CommandMistake) -> Selection {
        switch order {
        case .rank: try Selection(ranks())
        case .score: try Selection(.keys(start: scoreBound(isEnd: false), end: scoreBound(isEnd: true)))
        case .name: try Selection(.names(start: nameBound(isEnd: false), end: nameBound(isEnd: true)))
        }
    }

    private mutating func scoreBound(isEnd: Bool) throws(CommandMistake) -> [UInt8] {
        let word = try next()
        let isExcluded = word.first == UInt8(ascii: "(")
        let digits = word.dropFirst(isExcluded ? 1 : 0)
        guard let score = digits.isEmpty ? Score(0) : Self.score(digits) else {
            throw CommandMistake("min or max is not a float")
        }
        return isEnd == isExcluded ? score.bytes : score.end
    }

    private mutating func nameBound(isEnd: Bool) throws(CommandMistake) -> [UInt8]? {
        let word = try next()
        switch word.first.map({ Unicode.Scalar($0) }) {
        case "-" where word.count == 1: return []
        case "+" where word.count == 1: return nil
        // The first name behind another is that with a zero byte.
        case "[": return word.dropFirst() + (isEnd ? [0] : [])
        case "(": return word.dropFirst() + (isEnd ? [] : [0])
        default: throw CommandMistake("min or max not valid string range item")
        }
    }
}
