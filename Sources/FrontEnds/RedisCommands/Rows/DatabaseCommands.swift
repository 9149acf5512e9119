// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineServices

extension Command {
    static let databases: [Command] = [
        Command("DBSIZE", flags: [.readOnly, .fast], keys: .keyless, does: "Returns how many keys the database has.") {
            ParsedCommand(.count($0.database))
        },
        Command(
            "SCAN cursor [MATCH pattern] [COUNT n] [TYPE type]",
            flags: .readOnly,
            keys: .keyless,
            does: "Lists keys page by page."
        ) { try $0.scanKeys() },
        Command(
            "KEYS pattern",
            flags: .readOnly,
            keys: .keyless,
            does: "Returns all keys that match, if there are at most 100,000."
        ) { try ParsedCommand(.keys($0.pattern(), in: $0.database)) },
        Command(
            "RANDOMKEY",
            flags: .readOnly,
            keys: .keyless,
            does: "Returns some key, or null if the database has none."
        ) { ParsedCommand(.randomKey($0.database), as: .oneKey) },
        Command(
            "FLUSHDB [ASYNC|SYNC]",
            flags: [.write, .noMulti, .flush],
            keys: .keyless,
            does: "Removes every key of the database."
        ) { try $0.flush(by: .clear(DatabaseSet(only: $0.database))) },
        Command(
            "FLUSHALL [ASYNC|SYNC]",
            flags: [.write, .noMulti, .flush],
            keys: .keyless,
            does: "Empties all databases that the caller may clear."
        ) { try $0.flush(by: .removeAll) },
        Command(
            "WAIT numreplicas timeout",
            flags: .noScript,
            keys: .keyless,
            does: "Logs this node's unlogged writes, and returns how many followers surely have all writes."
        ) { try $0.wait() },
    ]
}

extension Words {
    fileprivate mutating func scanKeys() throws(RedisError) -> ParsedCommand {
        var scan = CacheScan(cursor: try cursor(), in: database)
        while !isEmpty {
            if take("TYPE", followedBy: 1) {
                let word = quoted().lowercased()
                scan.type = KeyType.allCases.first { $0.word == word }
                scan.isNothing = scan.type == nil
            } else if try choose("MATCH", or: "COUNT") {
                scan.pattern = try pattern()
            } else {
                scan.count = min(try integer(), CacheScan.maxCount)
                guard scan.count > 0 else { throw .syntax }
            }
        }
        return ParsedCommand(.scan(scan))
    }

    fileprivate mutating func flush(by request: CacheRequest) throws(RedisError) -> ParsedCommand {
        if !isEmpty { _ = try choose("ASYNC", or: "SYNC") }
        return ParsedCommand(request)
    }

    fileprivate mutating func wait() throws(RedisError) -> ParsedCommand {
        _ = try integer()
        _ = try milliseconds()
        return ParsedCommand(.replicate(database))
    }
}
