// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore

extension Command {
    static let sortedSets: [Command] = [
        Command(
            "ZADD key [NX|XX] [GT|LT] [CH] [INCR] score member [score member …]",
            on: .sortedSet,
            flags: [.write, .needsRoom, .fast],
            does: "Sets scores and returns how many members are new."
        ) { try $0.call($0.key(), $0.scores(options: []), as: .one(.score)) },
        Command(
            "ZINCRBY key increment member",
            on: .sortedSet,
            flags: [.write, .needsRoom, .fast],
            does: "Adds to a score and returns the result."
        ) { try $0.call($0.key(), $0.scores(options: .increments), as: .one(.score)) },
        Command(
            "ZREM key member [member …]",
            on: .sortedSet,
            flags: [.write, .fast],
            does: "Removes members and returns how many existed."
        ) { try $0.call($0.key(), .delete($0.all())) },
        Command("ZCARD key", on: .sortedSet, flags: [.readOnly, .fast], does: "Returns the number of members.") {
            try $0.call($0.key(), .count)
        },
        Command(
            "ZSCORE key member",
            on: .sortedSet,
            flags: [.readOnly, .fast],
            does: "Returns a member's score, or null."
        ) { try $0.call($0.key(), .values(of: $0.all()), as: .one(.score)) },
        Command(
            "ZMSCORE key member [member …]",
            on: .sortedSet,
            flags: [.readOnly, .fast],
            does: "Returns the scores of several members."
        ) { try $0.call($0.key(), .values(of: $0.all()), as: .array(.score)) },
        Command(
            "ZRANK key member [WITHSCORE]",
            on: .sortedSet,
            flags: [.readOnly, .fast],
            does: "Returns a member's rank from the lowest score."
        ) { try $0.rank(isReversed: false) },
        Command(
            "ZREVRANK key member [WITHSCORE]",
            on: .sortedSet,
            flags: [.readOnly, .fast],
            does: "Returns a member's rank from the highest score."
        ) { try $0.rank(isReversed: true) },
        Command(
            "ZCOUNT key min max",
            on: .sortedSet,
            flags: [.readOnly, .fast],
            does: "Counts the members between two scores."
        ) { try $0.call($0.key(), .countSelected($0.selection(by: .score))) },
        Command(
            "ZLEXCOUNT key min max",
            on: .sortedSet,
            flags: [.readOnly, .fast],
            does: "Counts the members between two names."
        ) { try $0.call($0.key(), .countSelected($0.selection(by: .name))) },
        Command(
            "ZRANGE key start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Returns the members between two ranks, scores or names."
        ) { try $0.range(by: nil, isReversed: nil) },
        Command(
            "ZREVRANGE key start stop [WITHSCORES]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Does what ZRANGE does with REV."
        ) { try $0.range(by: .rank, isReversed: true) },
        Command(
            "ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Does what ZRANGE does with BYSCORE."
        ) { try $0.range(by: .score, isReversed: false) },
        Command(
            "ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Does what ZRANGE does with BYSCORE and REV."
        ) { try $0.range(by: .score, isReversed: true) },
        Command(
            "ZRANGEBYLEX key min max [LIMIT offset count]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Does what ZRANGE does with BYLEX."
        ) { try $0.range(by: .name, isReversed: false) },
        Command(
            "ZREVRANGEBYLEX key max min [LIMIT offset count]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Does what ZRANGE does with BYLEX and REV."
        ) { try $0.range(by: .name, isReversed: true) },
        Command(
            "ZREMRANGEBYRANK key start stop",
            on: .sortedSet,
            flags: .write,
            does: "Removes and counts the members between two ranks."
        ) { try $0.call($0.key(), .remove($0.selection(by: .rank), returnsMembers: false)) },
        Command(
            "ZREMRANGEBYSCORE key min max",
            on: .sortedSet,
            flags: .write,
            does: "Removes and counts the members between two scores."
        ) { try $0.call($0.key(), .remove($0.selection(by: .score), returnsMembers: false)) },
        Command(
            "ZREMRANGEBYLEX key min max",
            on: .sortedSet,
            flags: .write,
            does: "Removes and counts the members between two names."
        ) { try $0.call($0.key(), .remove($0.selection(by: .name), returnsMembers: false)) },
        Command(
            "ZPOPMIN key [count]",
            on: .sortedSet,
            flags: [.write, .fast],
            does: "Removes and returns the lowest members."
        ) { try $0.popScored(fromHead: true) },
        Command(
            "ZPOPMAX key [count]",
            on: .sortedSet,
            flags: [.write, .fast],
            does: "Removes and returns the highest members."
        ) { try $0.popScored(fromHead: false) },
        Command(
            "ZMPOP numkeys key [key …] MIN|MAX [COUNT n]",
            on: .sortedSet,
            flags: .write,
            keys: .counted(at: 1),
            does: "Pops from the first key that has members."
        ) { try $0.multiplePop(blocks: false) },
        Command(
            "BZPOPMIN key [key …] timeout",
            on: .sortedSet,
            flags: [.write, .blocking, .fast],
            keys: .allButLast,
            does: "Waits for a member, and pops the lowest."
        ) { try $0.blockingPop(fromHead: true) },
        Command(
            "BZPOPMAX key [key …] timeout",
            on: .sortedSet,
            flags: [.write, .blocking, .fast],
            keys: .allButLast,
            does: "Waits for a member, and pops the highest."
        ) { try $0.blockingPop(fromHead: false) },
        Command(
            "BZMPOP timeout numkeys key [key …] MIN|MAX [COUNT n]",
            on: .sortedSet,
            flags: [.write, .blocking],
            keys: .counted(at: 2),
            does: "Waits for a member, and does what ZMPOP does."
        ) { try $0.multiplePop(blocks: true) },
        Command(
            "ZSCAN key cursor [MATCH pattern] [COUNT n]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Lists members and scores page by page."
        ) { try $0.scan(showing: .nameAndScoreText) },
        Command(
            "ZRANDMEMBER key [count [WITHSCORES]]",
            on: .sortedSet,
            flags: .readOnly,
            does: "Returns random members."
        ) { try $0.sample(option: ("WITHSCORES", .nameAndScore)) },
        Command(
            "ZUNION numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]",
            on: .sortedSet,
            flags: .readOnly,
            keys: .counted(at: 1),
            does: "Returns the union."
        ) { try $0.combineScored(.union, goal: .members) },
        Command(
            "ZUNIONSTORE destination numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM|MIN|MAX]",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            keys: .firstAndCounted,
            does: "Stores the union and returns its size."
        ) { try $0.combineScored(.union, goal: .store) },
        Command(
            "ZINTERSTORE destination numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM|MIN|MAX]",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            keys: .firstAndCounted,
            does: "Stores the intersection and returns its size."
        ) { try $0.combineScored(.intersection, goal: .store) },
        Command(
            "ZINTER numkeys key [key …] [WEIGHTS weight …] [AGGREGATE SUM|MIN|MAX] [WITHSCORES]",
            on: .sortedSet,
            flags: .readOnly,
            keys: .counted(at: 1),
            does: "Returns the intersection."
        ) { try $0.combineScored(.intersection, goal: .members) },
        Command(
            "ZINTERCARD numkeys key [key …] [LIMIT n]",
            on: .sortedSet,
            flags: .readOnly,
            keys: .counted(at: 1),
            does: "Returns the size of the intersection."
        ) { try $0.combineScored(.intersection, goal: .count(limit: .max)) },
        Command(
            "ZDIFF numkeys key [key …] [WITHSCORES]",
            on: .sortedSet,
            flags: .readOnly,
            keys: .counted(at: 1),
            does: "Returns the members that only the first key has."
        ) { try $0.combineScored(.difference, goal: .members) },
        Command(
            "ZDIFFSTORE destination numkeys key [key …]",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            keys: .firstAndCounted,
            does: "Stores them and returns their number."
        ) { try $0.combineScored(.difference, goal: .store) },
        Command(
            "ZRANGESTORE destination source start stop [BYSCORE|BYLEX] [REV] [LIMIT offset count]",
            on: .sortedSet,
            flags: [.write, .needsRoom],
            keys: .two,
            does: "Stores what ZRANGE would return, and returns its size."
        ) { try $0.range(by: nil, isReversed: nil, into: $0.key()) },
    ]
}

extension Words {
    fileprivate enum Order { case rank, score, name }

    private static let exclusiveOptions: ScoreOptions = [.onlyNew, .onlyGreater, .onlyLess]
    private static let scoreOptions: KeyValuePairs<StaticString, ScoreOptions> = [
        "NX": .onlyNew, "XX": .onlyExisting, "GT": .onlyGreater, "LT": .onlyLess, "CH": .countsChanged,
        "INCR": .increments,
    ]

    fileprivate mutating func scores(options: ScoreOptions) throws(RedisError) -> CollectionOperation.Action {
        var options = options
        while let option = Self.scoreOptions.first(where: { take($0.key) }) { options.insert(option.value) }
        guard !isEmpty, rest.count.isMultiple(of: 2) else { throw .syntax }
        guard !options.contains(.onlyNew) || !options.contains(.onlyExisting) else {
            throw RedisError("XX and NX options at the same time are not compatible")
        }
        guard options.intersection(Self.exclusiveOptions).rawValue.nonzeroBitCount <= 1 else {
            throw RedisError("GT, LT, and/or NX options at the same time are not compatible")
        }
        guard !options.contains(.increments) || rest.count == 2 else {
            throw RedisError("INCR option supports a single increment-element pair")
        }
        var members: [Member] = []
        while !isEmpty {
            let score = try score()
            members.append(Member(name: try next(), value: score.bytes))
        }
        return .score(members, options)
    }

    fileprivate mutating func rank(isReversed: Bool) throws(RedisError) -> ParsedCommand {
        guard rest.count <= 3 else { throw wrongNumber }
        return try call(
            key(),
            .rank(of: next(), isReversed: isReversed),
            as: take("WITHSCORE") ? .optionalArray(.score) : .one(.name)
        )
    }

    fileprivate mutating func popScored(fromHead: Bool) throws(RedisError) -> ParsedCommand {
        guard rest.count <= 2 else { throw .syntax }
        let key = try key()
        guard !isEmpty else { return call(key, .pop(fromHead: fromHead), as: .array(.nameAndScore)) }
        return call(
            key,
            .pop(fromHead: fromHead, count: try integer(from: 0, else: .notPositive)),
            as: .pairs(.nameAndScore)
        )
    }

    fileprivate mutating func combineScored(_ kind: Combination.Kind, goal: Combination.Goal) throws(RedisError)
        -> ParsedCommand
    {
        let destination = try keys(goal == .store ? 1 : 0)
        let count = try integer()
        guard count > 0 else {
            throw RedisError("at least 1 input key is needed for '\(command.name.lowercased())' command")
        }
        let keys = try keys(count)
        var combination = Combination(kind, type: .sortedSet, goal: goal)
        var part = MemberShape.Part.name
        let hasScores = kind != .difference && (goal == .members || goal == .store)
        while !isEmpty {
            if case .count = goal, take("LIMIT", followedBy: 1) {
                let limit = try integer(from: 0, else: RedisError("LIMIT can't be negative"))
                combination = Combination(kind, type: .sortedSet, goal: .count(limit: limit == 0 ? .max : limit))
            } else if hasScores, take("WEIGHTS", followedBy: count) {
                combination.weights = try keys.map { _ throws(RedisError) in
                    try score(else: RedisError("weight value is not a float")).number
                }
            } else if goal == .members, take("WITHSCORES") {
                part = .nameAndScore
            } else {
                guard hasScores, take("AGGREGATE") else { throw .syntax }
                combination.aggregate = try take("SUM") ? .sum : choose("MIN", or: "MAX") ? .min : .max
            }
        }
        return try call(keys: keys + destination, program: .combine(combination), as: .pairs(part))
    }

    // MARK: Ranges

    /// The order and the direction are nil if options choose them.
    fileprivate mutating func range(by order: Order?, isReversed: Bool?, into target: CacheKey? = nil)
        throws(RedisError) -> ParsedCommand
    {
        let key = try key()
        var bounds = try postpone(2)
        var order = order
        var isReversed = isReversed
        var window = (offset: 0, limit: -1)
        var part = MemberShape.Part.name
        while !isEmpty {
            if target == nil, take("WITHSCORES") {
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
            throw RedisError("syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
        }
        guard part == .name || order != .name else {
            throw RedisError("syntax error, WITHSCORES not supported in combination with BYLEX")
        }
        var selection = try bounds.selection(by: order ?? .rank, isEndFirst: isReversed == true)
        selection.isReversed = isReversed == true
        selection.offset = isByRank ? 0 : window.offset
        selection.limit = window.limit
        guard let target else { return call(key, .read(selection), as: .pairs(part)) }
        var copy = Combination(.union, type: .sortedSet, goal: .store)
        copy.range = selection
        return try call(keys: [key, target], program: .combine(copy), as: .pairs(part))
    }

    fileprivate mutating func selection(by order: Order, isEndFirst: Bool = false) throws(RedisError) -> Selection {
        guard order != .rank else { return try Selection(ranks()) }
        let first = try order == .score ? scoreBound(isEnd: isEndFirst) : nameBound(isEnd: isEndFirst)
        let second = try order == .score ? scoreBound(isEnd: !isEndFirst) : nameBound(isEnd: !isEndFirst)
        let start = isEndFirst ? second : first
        let end = isEndFirst ? first : second
        return Selection(order == .score ? .keys(start: start, end: end) : .names(start: start, end: end))
    }

    private mutating func scoreBound(isEnd: Bool) throws(RedisError) -> [UInt8] {
        let word = try next()
        let isExcluded = word.first == UInt8(ascii: "(")
        let digits = word.dropFirst(isExcluded ? 1 : 0)
        guard let score = digits.isEmpty ? Score(0) : Self.score(digits) else {
            throw RedisError("min or max is not a float")
        }
        return isEnd == isExcluded ? score.bytes : score.end
    }

    private mutating func nameBound(isEnd: Bool) throws(RedisError) -> [UInt8]? {
        let word = try next()
        switch word.first.map({ Unicode.Scalar($0) }) {
        case "-" where word.count == 1: return []
        case "+" where word.count == 1: return nil
        // The first name behind another is that with a zero byte.
        case "[": return word.dropFirst() + (isEnd ? [0] : [])
        case "(": return word.dropFirst() + (isEnd ? [] : [0])
        default: throw RedisError("min or max not valid string range item")
        }
    }
}
