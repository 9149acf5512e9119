// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineServices

extension Command {
    static let anyKeys: [Command] = [
        Command("DEL key [key …]", flags: .write, keys: .all, does: "Removes keys and returns how many existed.") {
            try $0.delete()
        },
        Command(
            "UNLINK key [key …]",
            flags: [.write, .fast],
            keys: .all,
            does: "Removes keys and returns how many existed."
        ) { try $0.delete() },
        Command(
            "EXISTS key [key …]",
            flags: [.readOnly, .fast, .look],
            keys: .all,
            does: "Returns how many of the keys exist."
        ) { try ParsedCommand(.readMany($0.keys()), as: .existing) },
        Command(
            "TOUCH key [key …]",
            flags: [.readOnly, .fast],
            keys: .all,
            does: "Marks keys as used and returns how many exist."
        ) { try ParsedCommand(.readMany($0.keys()), as: .existing) },
        Command("RENAME key newkey", flags: .write, keys: .two, does: "Moves a value and its expiry to another key.") {
            try $0.rename(replaces: true)
        },
        Command(
            "RENAMENX key newkey",
            flags: [.write, .fast],
            keys: .two,
            does: "Does what RENAME does and returns 1, unless the other key exists."
        ) { try $0.rename(replaces: false) },
        Command(
            "COPY source destination [DB index] [REPLACE]",
            flags: [.write, .needsRoom],
            keys: .two,
            does: "Copies a value and its expiry and returns 1. Without REPLACE the destination must not exist."
        ) { try $0.copyKey() },
        Command(
            "MOVE key db",
            flags: [.write, .fast],
            does: "Moves a key to another database and returns 1, unless it exists there."
        ) { try $0.moveKey() },
        Command(
            "TYPE key",
            flags: [.readOnly, .fast, .look],
            does: "Returns string, hash, set, zset, list or stream, or none if the key does not exist."
        ) { try .read($0.key(), as: .type) },
        Command(
            "MEMORY USAGE key [SAMPLES count]",
            flags: [.readOnly, .look],
            keys: .second,
            arity: -2,
            has: ["USAGE": 1 ... .max],
            lacks: "DOCTOR HELP MALLOC-STATS PURGE STATS",
            does: "Returns the bytes that a key counts for in the store, or null."
        ) { try $0.memoryUsage() },
        Command(
            "OBJECT ENCODING|REFCOUNT key",
            flags: [.readOnly, .look],
            keys: .second,
            arity: -2,
            has: ["ENCODING": 1...1, "REFCOUNT": 1...1],
            lacks: "FREQ HELP IDLETIME",
            does: "Returns what Redis says of a value that was just set, or null."
        ) { try $0.object() },
    ]
}

extension Words {
    fileprivate mutating func delete() throws(RedisError) -> ParsedCommand {
        // The usual case needs no batch.
        guard rest.count > 1 else { return .write(try key(), .delete) }
        return ParsedCommand(.writeMany(try keys().map { KeyWrite($0, .delete) }), as: .sum)
    }

    fileprivate mutating func rename(replaces: Bool) throws(RedisError) -> ParsedCommand {
        let move = try CacheMove(source: key(), target: key(), keepsSource: false, replacesTarget: replaces)
        return ParsedCommand(.move(move), as: replaces ? .plain : .isDone)
    }

    fileprivate mutating func copyKey() throws(RedisError) -> ParsedCommand {
        let source = try key()
        var target = try key()
        var replaces = false
        while !isEmpty {
            if try choose("REPLACE", or: "DB") {
                replaces = true
            } else {
                target = CacheKey(target.name, in: try CacheDatabase(index: next()))
            }
        }
        return try transfer(CacheMove(source: source, target: target, keepsSource: true, replacesTarget: replaces))
    }

    fileprivate mutating func moveKey() throws(RedisError) -> ParsedCommand {
        let source = try key()
        let target = CacheKey(source.name, in: try CacheDatabase(index: next()))
        return try transfer(CacheMove(source: source, target: target, keepsSource: false, replacesTarget: false))
    }

    private func transfer(_ move: CacheMove) throws(RedisError) -> ParsedCommand {
        guard move.source != move.target else { throw RedisError("source and destination objects are the same") }
        return ParsedCommand(.move(move), as: .isDone)
    }

    fileprivate mutating func memoryUsage() throws(RedisError) -> ParsedCommand {
        _ = take("USAGE")
        let key = try key()
        if take("SAMPLES"), try integer() < 0 { throw .syntax }
        return .read(key, as: .usage(keyBytes: key.bytes.count))
    }

    fileprivate mutating func object() throws(RedisError) -> ParsedCommand {
        let isEncoding = try choose("ENCODING", or: "REFCOUNT")
        return .read(try key(), as: isEncoding ? .encoding : .references)
    }
}
