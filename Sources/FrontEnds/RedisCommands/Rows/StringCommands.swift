// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts
import SynclineServices

extension Command {
    private static let expiry = "EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms"
    private static let setOptions =
        "[NX|XX|IFEQ value|IFNE value|IFVERSION version] [GET] [\(expiry)|KEEPTTL] "
        + "[DURABILITY REPLICATED|THROUGH|LOCAL|VOLATILE] [LOCK name TOKEN t] [NAMESPACE ns]"

    static let strings: [Command] = [
        Command(
            "GET key",
            flags: [.readOnly, .fast],
            does: "Returns the value of a key, or null if it does not exist."
        ) { try .read($0.key(), as: .value) },
        Command(
            "SET key value \(setOptions)",
            flags: [.write, .needsRoom],
            does: "Sets a value if the condition holds. It returns OK or null, or with GET the previous value."
        ) { try $0.set() },
        Command(
            "SETNX key value",
            flags: [.write, .needsRoom, .fast],
            does: "Creates a key and returns 1, unless it exists."
        ) { try .write($0.key(), .store($0.value(), if: .absent), as: .isDone) },
        Command(
            "SETEX key seconds value",
            flags: [.write, .needsRoom],
            does: "Sets a value with a lifetime in seconds."
        ) { try $0.setExpiring(in: .seconds) },
        Command(
            "PSETEX key ms value",
            flags: [.write, .needsRoom],
            does: "Sets a value with a lifetime in milliseconds."
        ) { try $0.setExpiring(in: .milliseconds) },
        Command(
            "GETSET key value",
            flags: [.write, .needsRoom, .fast],
            does: "Sets a value and returns the previous one."
        ) { try .write($0.key(), .set(value: $0.value(), expiry: .never, condition: .always, wantsOld: true)) },
        Command("GETDEL key", flags: [.write, .fast], does: "Removes a key and returns its value.") {
            try .write($0.key(), .remove(condition: .always, wantsOld: true))
        },
        Command(
            "GETEX key [\(expiry)|PERSIST]",
            flags: [.write, .fast],
            does: "Returns a value and changes its expiry."
        ) { try $0.getAndExpire() },
        Command(
            "MGET key [key …]",
            flags: [.readOnly, .fast],
            keys: .all,
            does: "Returns several values as they were at one moment."
        ) { try ParsedCommand(.readMany($0.keys())) },
        Command(
            "MSET key value [key value …]",
            flags: [.write, .needsRoom],
            keys: .range(from: 1, through: -1, step: 2),
            does: "Sets several keys in one step."
        ) { try $0.setAll(onlyIfNew: false) },
        Command(
            "MSETNX key value [key value …]",
            flags: [.write, .needsRoom],
            keys: .range(from: 1, through: -1, step: 2),
            does: "Creates several keys in one step and returns 1, unless one of them exists."
        ) { try $0.setAll(onlyIfNew: true) },
        Command("DELIFEQ key value", flags: [.write, .fast], does: "Removes a key and returns 1 if it has this value.")
        { try .write($0.key(), .remove(condition: .equals($0.value()), wantsOld: false)) },
        Command("INCR key", flags: [.write, .needsRoom, .fast], does: "Adds one to an integer and returns the result.")
        { try .write($0.key(), .add(1)) },
        Command(
            "DECR key",
            flags: [.write, .needsRoom, .fast],
            does: "Subtracts one from an integer and returns the result."
        ) { try .write($0.key(), .add(-1)) },
        Command("INCRBY key n", flags: [.write, .needsRoom, .fast], does: "Adds to an integer and returns the result.")
        { try .write($0.key(), .add(Int64($0.integer()))) },
        Command(
            "DECRBY key n",
            flags: [.write, .needsRoom, .fast],
            does: "Subtracts from an integer and returns the result."
        ) { try .write($0.key(), $0.subtraction()) },
        Command(
            "INCRBYFLOAT key x",
            flags: [.write, .needsRoom, .fast],
            does: "Adds to a decimal number exactly and returns the result."
        ) { try .write($0.key(), .addDecimal($0.decimal())) },
        Command(
            "APPEND key value",
            flags: [.write, .needsRoom, .fast],
            does: "Appends to a value and returns its length."
        ) { try .write($0.key(), .append($0.value())) },
        Command(
            "STRLEN key",
            flags: [.readOnly, .fast],
            does: "Returns a value's length in bytes, or 0 if there is none."
        ) { try .read($0.key(), as: .length) },
        Command(
            "GETRANGE key start end",
            flags: .readOnly,
            does: "Returns a part of a value, both ends included. Negative positions count from the end."
        ) { try $0.getRange() },
        Command("SUBSTR key start end", flags: .readOnly, does: "Does what GETRANGE does.") { try $0.getRange() },
        Command(
            "SETRANGE key offset value",
            flags: [.write, .needsRoom],
            does: "Overwrites a part of a value and returns its length."
        ) { try .write($0.key(), $0.overwriting()) },
    ]
}

extension Words {
    private static let longestRedisValue = 512 << 20

    fileprivate mutating func set() throws(RedisError) -> ParsedCommand {
        let key = try key()
        let value = try value()
        let options = try SetOptions(&self, isSet: true)
        let expiry = options.expiry ?? .never
        let change = CacheOperation.set(
            value: value,
            expiry: expiry,
            condition: options.condition,
            wantsOld: options.wantsOld
        )
        return ParsedCommand(.write(key, change, try options.writeOptions()))
    }

    fileprivate mutating func setExpiring(in unit: TimeUnit) throws(RedisError) -> ParsedCommand {
        let key = try key()
        let expiry = try expiry(in: unit, from: 1)
        return .write(key, .set(value: try value(), expiry: expiry, condition: .always, wantsOld: false))
    }

    fileprivate mutating func getAndExpire() throws(RedisError) -> ParsedCommand {
        let key = try key()
        guard let expiry = try SetOptions(&self, isSet: false).expiry else { return .read(key, as: .value) }
        return .write(key, .expire(expiry, condition: .always, wantsValue: true))
    }

    fileprivate mutating func setAll(onlyIfNew: Bool) throws(RedisError) -> ParsedCommand {
        guard rest.count.isMultiple(of: 2) else { throw wrongNumber }
        let shape: ReplyShape = onlyIfNew ? .isDone : .plain
        // One key needs no transaction, so it keeps its mode of durability.
        guard rest.count > 2 else {
            return try .write(key(), .store(value(), if: onlyIfNew ? .absent : .always), as: shape)
        }
        let writes = try (0..<rest.count / 2).map { _ throws(RedisError) in
            try KeyWrite(key(), .store(value(), if: .always))
        }
        return ParsedCommand(.setAll(writes, onlyIfNew: onlyIfNew), as: shape)
    }

    fileprivate mutating func subtraction() throws(RedisError) -> CacheOperation {
        let subtrahend = try integer()
        guard subtrahend != .min else { throw RedisError("decrement would overflow") }
        return .add(Int64(-subtrahend))
    }

    fileprivate mutating func getRange() throws(RedisError) -> ParsedCommand {
        try .read(key(), as: .range(Int64(integer()), Int64(integer())))
    }

    fileprivate mutating func overwriting() throws(RedisError) -> CacheOperation {
        let offset = try integer()
        guard offset >= 0 else { throw RedisError("offset is out of range") }
        let bytes = try value()
        guard bytes.isEmpty || offset <= Self.longestRedisValue - bytes.count else {
            throw RedisError(Problem(CacheRefusal.tooLong).detail)
        }
        return .setRange(offset: UInt64(offset), bytes)
    }
}

extension CacheOperation {
    fileprivate static func store(_ value: [UInt8], if condition: CacheCondition) -> Self {
        .set(value: value, expiry: .never, condition: condition, wantsOld: false)
    }
}
