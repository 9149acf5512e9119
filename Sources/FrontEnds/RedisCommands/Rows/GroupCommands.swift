// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore

extension Command {
    static let consumerGroups: [Command] = [
        Command(
            "XGROUP CREATE|SETID|DESTROY|CREATECONSUMER|DELCONSUMER key group [id|consumer] [MKSTREAM] [ENTRIESREAD n]",
            on: .stream,
            flags: .write,
            keys: .second,
            arity: -2,
            has: [
                "CREATE": 3 ... .max, "SETID": 3 ... .max, "DESTROY": 2...2, "CREATECONSUMER": 3...3,
                "DELCONSUMER": 3...3,
            ],
            lacks: "HELP",
            does: "Creates, moves or removes a consumer group, or adds or removes a consumer."
        ) { try $0.changeGroup() },
        Command(
            "XREADGROUP GROUP group consumer [COUNT n] [BLOCK ms] [NOACK] STREAMS key [key …] id [id …]",
            on: .stream,
            flags: [.write, .blocking],
            keys: .streams,
            does: "Hands a consumer new entries for the id >, or else its own pending ones."
        ) { try $0.deliveries() },
        Command(
            "XACK key group id [id …]",
            on: .stream,
            flags: [.write, .fast],
            does: "Acknowledges entries and returns how many were pending."
        ) { try $0.call($0.key(), .group($0.groupName(), .acknowledge($0.ids()))) },
        Command(
            "XPENDING key group [[IDLE n] start end count [consumer]]",
            on: .stream,
            flags: .readOnly,
            does: "Sums up or lists the entries that are not acknowledged."
        ) { try $0.pendingEntries() },
        Command(
            "XCLAIM key group consumer min-idle id [id …] [IDLE n] [TIME unix-ms] [RETRYCOUNT n] [FORCE] "
                + "[JUSTID] [LASTID id]",
            on: .stream,
            flags: [.write, .fast],
            does: "Gives a consumer those of these pending entries that have been idle for so many milliseconds."
        ) { try $0.claim() },
        Command(
            "XAUTOCLAIM key group consumer min-idle start [COUNT n] [JUSTID]",
            on: .stream,
            flags: [.write, .fast],
            does: "Does the same with the pending entries from an id on, and returns where to go on."
        ) { try $0.autoClaim() },
        Command(
            "XINFO STREAM|GROUPS|CONSUMERS key [group|FULL [COUNT n]]",
            on: .stream,
            flags: .readOnly,
            keys: .second,
            arity: -2,
            has: ["STREAM": 1 ... .max, "GROUPS": 1...1, "CONSUMERS": 2...2],
            lacks: "HELP",
            does: "Describes a stream, its groups or the consumers of a group."
        ) { try $0.description() },
    ]
}

extension Words {
    private var wallTime: UInt64 { UInt64(clamping: now) }

    fileprivate mutating func groupName() throws(RedisError) -> [UInt8] {
        let name = try borrow()
        guard name.count <= GroupAction.nameBytes else {
            throw .limit("the name of a group or a consumer may have \(GroupAction.nameBytes) bytes, so shorten it")
        }
        return Array(name)
    }

    private mutating func consumer() throws(RedisError) -> Consumer { Consumer(try groupName(), now: wallTime) }

    private var badSubcommand: RedisError {
        RedisError(
            "unknown subcommand or wrong number of arguments for '\(arguments.quoted(1))'. Try \(command.name) HELP."
        )
    }

    private func call(_ key: CacheKey, _ group: [UInt8], _ action: CollectionOperation.Action, as form: GroupShape.Form)
        -> ParsedCommand
    {
        call(key, action, as: .group(GroupShape(form: form, keys: [key.name], group: group, now: wallTime)))
    }

    // MARK: Groups

    fileprivate mutating func changeGroup() throws(RedisError) -> ParsedCommand {
        let subcommand = quoted().uppercased()
        let key = try key()
        let group = try groupName()
        let action: GroupAction =
            switch subcommand {
            case "DESTROY": .destroy
            case "CREATECONSUMER": .addConsumer(try consumer())
            case "DELCONSUMER": .removeConsumer(try groupName())
            default: try positioning(isNew: subcommand == "CREATE")
            }
        return call(key, group, .group(group, action), as: .change)
    }

    private mutating func positioning(isNew: Bool) throws(RedisError) -> GroupAction {
        var id = try postpone()
        var position = GroupPosition()
        var makesStream = false
        guard rest.count <= 3 else { throw badSubcommand }
        while !isEmpty {
            if isNew, take("MKSTREAM") {
                makesStream = true
                continue
            }
            guard take("ENTRIESREAD", followedBy: 1) else { throw badSubcommand }
            let count = try integer()
            guard count >= -1 else { throw RedisError("value for ENTRIESREAD must be positive or -1") }
            position.entriesRead = count < 0 ? nil : count
        }
        if !id.take("$") { position.id = !isNew && id.take("-") ? .zero : !isNew && id.take("+") ? .last : try id.id() }
        return isNew ? .create(at: position, makesStream: makesStream) : .move(to: position)
    }

    // MARK: Deliveries

    fileprivate mutating func deliveries() throws(RedisError) -> ParsedCommand {
        var reader: (group: [UInt8], consumer: Consumer)?
        var awaitsAck = true
        var (keys, limit, timeout) = try streams { words throws(RedisError) in
            if words.take("NOACK") {
                awaitsAck = false
            } else {
                guard words.take("GROUP", followedBy: 2) else { throw .syntax }
                reader = try (words.groupName(), words.consumer())
            }
        }
        guard let (group, consumer) = reader else { throw RedisError("Missing GROUP option for XREADGROUP") }
        let count = limit ?? .max
        let actions = try keys.map { _ throws(RedisError) -> CollectionOperation.Action in
            if take(">") { return .group(group, .deliver(to: consumer, count: count, awaitsAck: awaitsAck)) }
            if let id = take("$") ? "$" : take("+") ? "+" : nil {
                throw RedisError(
                    "The \(id) ID is meaningless in the context of XREADGROUP: you want to read the history of this "
                        + "consumer by specifying a proper ID, or use the > ID to get new messages. The \(id) ID would "
                        + "just return an empty result set."
                )
            }
            // A history is an answer even if it is empty.
            timeout = nil
            return .group(group, .redeliver(to: consumer, after: try id(), count: count))
        }
        let shape = MemberShape.group(
            GroupShape(form: .deliveries, keys: keys.map(\.name), group: group, now: wallTime)
        )
        guard keys.count > 1 || timeout != nil else { return call(keys[0], actions[0], as: shape) }
        let operations = actions.map(operation)
        return try call(keys: keys, program: .each(operations), as: shape, timeout: timeout)
    }

    private mutating func number(_ subject: String) throws(RedisError) -> Int {
        let name = command.name
        return try integer(else: RedisError("Invalid \(subject) argument for \(name)"))
    }

    /// Reads `consumer min-idle`.
    private mutating func claimant() throws(RedisError) -> Claim {
        var claim = Claim(by: try consumer())
        claim.minIdle = UInt64(clamping: try number("min-idle-time"))
        return claim
    }

    fileprivate mutating func claim() throws(RedisError) -> ParsedCommand {
        let key = try key()
        let group = try groupName()
        var claim = try claimant()
        var ids: [StreamID] = []
        while case var ahead = self, let id = try? ahead.id() {
            ids.append(id)
            rest.removeFirst()
        }
        let now = Int(wallTime)
        var deliveredAt = now
        while !isEmpty {
            if take("FORCE") {
                claim.isForced = true
            } else if take("JUSTID") {
                claim.isOfIDs = true
            } else if take("IDLE", followedBy: 1) {
                deliveredAt = try now &- number("IDLE option")
            } else if take("TIME", followedBy: 1) {
                deliveredAt = try number("TIME option")
            } else if take("RETRYCOUNT", followedBy: 1) {
                let count = try number("RETRYCOUNT option")
                claim.deliveries = count < 0 ? nil : count
            } else {
                guard take("LASTID", followedBy: 1) else {
                    throw RedisError("Unrecognized XCLAIM option '\(quoted())'")
                }
                claim.lastID = try id()
            }
        }
        if (0..<now).contains(deliveredAt) { claim.deliveredAt = UInt64(deliveredAt) }
        return call(key, group, .group(group, .claim(ids, claim)), as: .claims(areIDs: claim.isOfIDs))
    }

    fileprivate mutating func autoClaim() throws(RedisError) -> ParsedCommand {
        let key = try key()
        let group = try groupName()
        var claim = try claimant()
        let first = try Self.bound(next(), isEnd: false)
        var count = 100
        while !isEmpty {
            if take("JUSTID") {
                claim.isOfIDs = true
                continue
            }
            guard take("COUNT", followedBy: 1) else { throw .syntax }
            let mistake = RedisError("COUNT must be > 0")
            count = try integer(from: 1, else: mistake)
            guard count <= .max / 16 else { throw mistake }
        }
        let action = GroupAction.autoClaim(from: first, count: count, claim)
        return call(key, group, .group(group, action), as: .claims(areIDs: claim.isOfIDs))
    }

    // MARK: Questions

    fileprivate mutating func pendingEntries() throws(RedisError) -> ParsedCommand {
        let key = try key()
        let group = try groupName()
        guard !isEmpty else { return call(key, group, .describe(StreamQuestion(.consumers, of: group)), as: .summary) }
        guard (3...6).contains(rest.count) else { throw .syntax }
        let minIdle = take("IDLE") ? UInt64(clamping: try integer()) : 0
        guard rest.count >= 3 else { throw .syntax }
        let ends = try next(2)
        var filter = PendingFilter(count: try integer())
        filter.first = try Self.bound(ends[0], isEnd: false)
        filter.last = try Self.bound(ends[1], isEnd: true)
        if minIdle > 0 { filter.deliveredBy = wallTime - min(wallTime, minIdle) }
        if !isEmpty { filter.consumer = try groupName() }
        // Redis passes over further words.
        rest.removeFirst(rest.count)
        return call(key, group, .group(group, .pending(filter)), as: .pending)
    }

    fileprivate mutating func description() throws(RedisError) -> ParsedCommand {
        let subcommand = quoted().uppercased()
        let key = try key()
        if subcommand == "GROUPS" { return call(key, [], .describe(StreamQuestion(.groups)), as: .groups) }
        if subcommand == "CONSUMERS" {
            let group = try groupName()
            return call(key, group, .describe(StreamQuestion(.consumers, of: group)), as: .consumers)
        }
        guard !isEmpty else { return call(key, [], .describe(StreamQuestion(.stream)), as: .stream) }
        guard take("FULL"), isEmpty || rest.count == 2 && take("COUNT") else { throw badSubcommand }
        let count = isEmpty ? -1 : try integer()
        let question = StreamQuestion(.consumers, count: count < 0 ? 10 : count == 0 ? .max : count)
        return call(key, [], .describe(question), as: .everything)
    }
}
