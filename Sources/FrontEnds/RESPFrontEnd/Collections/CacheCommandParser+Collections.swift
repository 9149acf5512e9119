// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCatalogue
import SynclineCollectionCommands
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineServices

extension CommandTable {
    private static let collectionIDs = CommandID.allCases.filter(\.isOfCollections)

    /// The grammar of each of those commands, in their order.
    private static let grammars: [CollectionCommand] = collectionIDs.map { id in
        let name = "\(id)".uppercased()
        guard let found = CollectionCommand.all.first(where: { $0.name == name }) else {
            invariantFailure("\(name) has no grammar")
        }
        return found
    }

    private static let collectionReads: Set<CommandID> = [
        .hget, .hmget, .hgetall, .hexists, .hlen, .hkeys, .hvals, .hstrlen, .hscan, .hrandfield, .scard, .sismember,
        .smismember, .smembers, .sscan, .srandmember, .sunion, .sinter, .sintercard, .sdiff, .zcard, .zcount,
        .zlexcount, .zscore, .zmscore, .zrange, .zrevrange, .zrangebyscore, .zrevrangebyscore, .zrangebylex,
        .zrevrangebylex, .zrank, .zrevrank, .zscan, .zrandmember, .llen, .lindex, .lrange, .lpos, .xlen, .xrange,
        .xrevrange, .xread,
    ]

    static let collections: [CommandDescription] = zip(collectionIDs, grammars).map { id, grammar in
        var flags = collectionReads.contains(id) ? "readonly" : "write"
        if grammar.name.first == "B" || id == .xread { flags += " blocking" }
        if grammar.usage.split(separator: " ").contains("numkeys") || id == .xread { flags += " movablekeys" }
        return CommandDescription(id, grammar.usage, flags).does(grammar.summary)
    }

    static func grammar(of id: CommandID) -> CollectionCommand {
        grammars[Int(id.rawValue - collectionIDs[0].rawValue)]
    }
}

/// The commands for collections, bit fields and channels.
extension CacheCommandParser {
    func collection() throws(RedisError) -> ParsedCacheCommand {
        // The words of a command that is far too long are not even copied.
        guard arguments.count <= 2 + CollectionLimits.pushesPerMember * CollectionLimits.handledMembers else {
            throw .other(Problem(CacheRefusal.operationTooLong).line)
        }
        let draws = id == .spop || id == .srandmember || id == .hrandfield || id == .zrandmember
        let call: CollectionCall
        do {
            call = try CommandTable.grammar(of: id).parse(
                (1..<arguments.count).map(bytes),
                seed: draws ? .random(in: 0 ... .max) : 0,
                now: id == .xadd ? UInt64(clamping: now) : 0
            )
        } catch {
            throw .other(error.line)
        }
        guard call.keys.allSatisfy({ $0.count <= CacheLimits.keyBytes }) else { throw .keyTooLong }
        if case .each(let operations) = call.program, operations[0].isWrite {
            let key = CacheKey(call.keys[0], in: database)
            return .init(.write(key, .collection(operations[0]), CacheWriteOptions()), .collection(call.shape))
        }
        guard call.timeout == nil || call.keys.count <= CollectionWait.maxKeys else {
            throw .other("LIMIT a command may wait for \(CollectionWait.maxKeys) keys, so use several connections")
        }
        var request = CollectionRequest(keys: call.keys.map { CacheKey($0, in: database) }, program: call.program)
        request.timeout = call.timeout
        request.limit = call.limit
        return .init(.collections(request), .collection(call.shape))
    }

    // MARK: Bit fields

    func bitField() throws(RedisError) -> ParsedCacheCommand {
        var steps: [BitField] = []
        var overflow = BitField.Overflow.wrap
        var place = 2
        while place < arguments.count {
            guard steps.count < BitField.maxSteps else {
                throw .other("LIMIT BITFIELD may have \(BitField.maxSteps) steps, so split it")
            }
            let action: BitField.Action? =
                equals(place, "GET") ? .get : equals(place, "SET") ? .set : equals(place, "INCRBY") ? .add : nil
            let words = action == nil ? 2 : action == .get ? 3 : 4
            guard action != nil || equals(place, "OVERFLOW"), place + words <= arguments.count else { throw .syntax }
            if let action {
                var step = try field(at: place + 1)
                step.action = action
                step.overflow = overflow
                if action != .get { step.number = try integer(place + 3) }
                steps.append(step)
            } else {
                overflow = equals(place + 1, "WRAP") ? .wrap : equals(place + 1, "SAT") ? .saturate : .fail
                guard overflow != .fail || equals(place + 1, "FAIL") else {
                    throw .other("ERR Invalid OVERFLOW type specified")
                }
            }
            place += words
        }
        guard steps.contains(where: { $0.action != .get }) else { return .init(.read(try key(1)), .bitFields(steps)) }
        guard id == .bitField else { throw .other("ERR BITFIELD_RO only supports the GET subcommand") }
        return .init(.write(try key(1), .bitField(steps), CacheWriteOptions()), .plain)
    }

    /// Parses a type and an offset, such as `u16 #3`.
    private func field(at place: Int) throws(RedisError) -> BitField {
        let isSigned = arguments[place].first == UInt8(ascii: "i")
        guard isSigned || arguments[place].first == UInt8(ascii: "u"),
            let width = StrictInteger.parse(Array(arguments[place].dropFirst())).map(Int.init),
            BitField(isSigned: isSigned, width: width, offset: 0) != nil
        else {
            throw .other(
                "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
            )
        }
        let isInFields = arguments[place + 1].first == UInt8(ascii: "#")
        guard
            let offset = StrictInteger.parse(Array(arguments[place + 1].dropFirst(isInFields ? 1 : 0))).flatMap(
                UInt32.init(exactly:)
            ),
            let field = BitField(isSigned: isSigned, width: width, offset: Int(offset) * (isInFields ? width : 1))
        else { throw .other("ERR bit offset is not an integer or out of range") }
        return field
    }

    // MARK: Channels

    func channel(_ index: Int) throws(RedisError) -> [UInt8] {
        guard arguments[index].count <= ChannelLimits.nameBytes else {
            throw .other("LIMIT a channel or a pattern may have \(ChannelLimits.nameBytes) bytes, so shorten it")
        }
        return bytes(index)
    }

    func publish() throws(RedisError) -> ParsedCacheCommand {
        let message = ChannelMessage(channel: try channel(1), payload: try value(2))
        guard !Topic(message.channel).isOfNode else {
            throw .other("UNSUPPORTED only the node itself publishes on this channel")
        }
        return .init(.publish(message), .plain)
    }

    func subscriptions() throws(RedisError) -> ParsedCacheCommand {
        let question: ChannelQuestion
        switch (text(1).uppercased(), arguments.count - 2) {
        case ("CHANNELS", 0): question = .channels(KeyPattern(Array("*".utf8)))
        case ("CHANNELS", 1): question = .channels(KeyPattern(try channel(2)))
        case ("NUMPAT", 0): question = .patterns
        case ("NUMSUB", ...ChannelLimits.listedNames): question = .subscribers(try (2..<arguments.count).map(channel))
        case ("NUMSUB", _):
            throw .other("LIMIT PUBSUB NUMSUB may name \(ChannelLimits.listedNames) channels, so split it")
        case ("CHANNELS", _), ("NUMPAT", _): throw .arity("pubsub|\(text(1).lowercased())")
        default: throw .other("ERR unknown subcommand '\(text(1))' of PUBSUB; it has CHANNELS, NUMSUB, NUMPAT")
        }
        return .init(.subscriptions(question), .plain)
    }
}
