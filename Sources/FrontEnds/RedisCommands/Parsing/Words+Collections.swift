// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives
import SynclineServices

/// The grammar that several types of collections share.
extension Words {
    private var type: CollectionType {
        guard let type = command.type else { invariantFailure("\(command.name) names no type of collection") }
        return type
    }

    func operation(_ action: CollectionOperation.Action) -> CollectionOperation {
        var options: CollectionOperation.Options = type == .stream && action.mayRemoveEntries ? .countsRemovals : []
        if action.hasChangedInRedis, context.isUpgraded { options.insert(.current) }
        return CollectionOperation(type, action, options: options)
    }

    func call(_ key: CacheKey, _ action: CollectionOperation.Action, as shape: MemberShape = .one(.name))
        -> ParsedCommand
    {
        let operation = operation(action)
        guard !operation.isWrite || operation.mayNeedProgram || operation.isGroupRead else {
            return .write(key, .collection(operation), as: .members(shape))
        }
        let program: CollectionProgram =
            operation.isWrite && !operation.isGroupRead ? .popFirst(operation) : .each([operation])
        let request = CollectionRequest(keys: [key], program: program)
        return ParsedCommand(.collections(request), as: .members(shape))
    }

    func call(
        keys: [CacheKey],
        program: CollectionProgram,
        as shape: MemberShape,
        timeout: UInt64? = nil,
        limit: Int = -1
    ) throws(RedisError) -> ParsedCommand {
        guard timeout == nil || keys.count <= CollectionWait.maxKeys else {
            throw .limit("a command may wait for \(CollectionWait.maxKeys) keys, so use several connections")
        }
        var request = CollectionRequest(keys: keys, program: program)
        request.timeout = timeout
        request.limit = limit
        return ParsedCommand(.collections(request), as: .members(shape))
    }

    mutating func scan(showing part: MemberShape.Part) throws(RedisError) -> ParsedCommand {
        let key = try key()
        // A cursor that no page has given begins a walk, since one that ended would look complete.
        let given = try cursor()
        let cursor =
            given >> (52 - CollectionLimits.spareCursorBits) == 0 ? given << CollectionLimits.spareCursorBits : 0
        var count = 10
        var pattern: KeyPattern?
        var part = part
        while !isEmpty {
            if take("NOVALUES") {
                guard type == .hash else { throw RedisError("NOVALUES option can only be used in HSCAN") }
                part = .name
                continue
            }
            if try choose("COUNT", or: "MATCH") { count = try integer() } else { pattern = try self.pattern() }
            guard count > 0 else { throw .syntax }
        }
        return call(key, .scan(cursor: cursor, count: count, pattern: pattern), as: .array(part))
    }

    /// - Parameter option: The word that asks for each member's value too, and what is then shown.
    mutating func sample(option: (word: StaticString, part: MemberShape.Part)? = nil) throws(RedisError)
        -> ParsedCommand
    {
        let key = try key()
        guard !isEmpty else { return call(key, .sample(count: 1, .distinct, seed: context.makeSeed())) }
        let count = try signedCount()
        let shape: MemberShape = if let option, take(option.word) { .pairs(option.part) } else { .array(.name) }
        guard shape == .array(.name) || abs(count) <= .max / 2 else { throw RedisError("value is out of range") }
        return call(
            key,
            .sample(count: abs(count), count < 0 ? .repeating : .distinct, seed: context.makeSeed()),
            as: shape
        )
    }

    /// Reads `numkeys key [key …]`.
    mutating func countedKeys(else tooFew: RedisError = .syntax) throws(RedisError) -> [CacheKey] {
        let count = try integer(from: 1, else: RedisError("numkeys should be greater than 0"))
        guard count <= rest.count else { throw tooFew }
        return try keys(count)
    }

    /// Reads `key [key …] timeout`.
    mutating func blockingPop(fromHead: Bool) throws(RedisError) -> ParsedCommand {
        let pop = CollectionOperation(type, .pop(fromHead: fromHead))
        return try call(
            keys: keys(rest.count - 1),
            program: .popFirst(pop),
            as: .keyAndMember(type == .list ? .name : .nameAndScore),
            timeout: timeout()
        )
    }

    /// Reads `[timeout] numkeys key [key …] end [COUNT count]`.
    mutating func multiplePop(blocks: Bool) throws(RedisError) -> ParsedCommand {
        let timeout = blocks ? try timeout() : nil
        let keys = try countedKeys()
        let fromHead = try type == .list ? choose("LEFT", or: "RIGHT") : choose("MIN", or: "MAX")
        let count = take("COUNT") ? try integer(from: 1, else: RedisError("count should be greater than 0")) : 1
        let pop = CollectionOperation(type, .pop(fromHead: fromHead, count: count))
        return try call(
            keys: keys,
            program: .popFirst(pop),
            as: .keyAndMembers(type == .list ? .name : .nameAndScore),
            timeout: timeout
        )
    }
}

extension CollectionOperation.Action {
    fileprivate var mayRemoveEntries: Bool {
        switch self {
        case .delete, .shorten, .append(_, _, trims: .some, _): true
        default: false
        }
    }

    fileprivate var hasChangedInRedis: Bool {
        switch self {
        case .group(_, .deliver), .group(_, .redeliver), .group(_, .claim), .group(_, .autoClaim),
            .group(_, .addConsumer), .group(_, .create), .group(_, .move):
            true
        case .remove(let selection, _): if case .names = selection.bounds { true } else { false }
        default: false
        }
    }

    static func pop(fromHead: Bool, count: Int = 1) -> Self {
        .remove(Selection(isReversed: !fromHead, limit: count), returnsMembers: true)
    }
}
