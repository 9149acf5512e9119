// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineCollectionCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineSimulator
import Testing

@Suite("Collections beside a real Redis")
struct RedisComparisonTests {
    private static let unordered = [
        "HGETALL", "HKEYS", "HVALS", "SCAN", "RAND", "SMEMBERS", "SPOP", "SUNION", "SINTER", "SDIFF",
    ]
    /// Redis looks at the keys of these before it has read all arguments, or has fewer options before version 7.2.
    private static let parsedEarlier = [
        "LINDEX", "LSET", "XDEL", "XREAD", "ZINTERSTORE", "ZUNIONSTORE", "ZUNION", "ZRANK", "ZREVRANK",
        "ZINTER", "ZINTERCARD", "ZDIFF", "ZDIFFSTORE", "XGROUP", "XREADGROUP", "XACK", "XCLAIM", "XINFO", "GEOSEARCH",
        "GEOSEARCHSTORE", "GEORADIUS", "GEORADIUS_RO", "GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO",
    ]
    private static let start = UInt64(Date().timeIntervalSince1970 * 1_000)
    private static let seeds = 1...(ProcessInfo.processInfo.environment["SYNCLINE_SEEDS"].flatMap(UInt64.init) ?? 2)

    /// Removes the known differences: the order of hashes and sets, and the sign of a score of zero.
    private func comparable(_ reply: [String], to command: [String]) -> [String] {
        let lines = reply.map { $0 == ",-0" || $0 == "$-0" ? $0.prefix(1) + "0" : $0 }
        if ["XINFO", "XPENDING"].contains(command[0]) {
            return timeless(lines, isList: command.count > 3 && command[0] == "XPENDING")
        }
        guard Self.unordered.contains(where: command[0].contains) else { return lines }
        let members = lines.filter { $0.first == "$" || $0.first == "," }.reversed().map { $0 }
        let width = ["HGETALL", "HSCAN", "ZSCAN"].contains(command[0]) || command.last!.hasPrefix("WITH") ? 2 : 1
        return lines.map { $0.first == "$" || $0.first == "," ? "" : $0 }
            + stride(from: 0, to: members.count, by: width).map { members[$0...].prefix(width).joined() }.sorted()
    }

    /// Keeps of a time only whether XCLAIM has set it far back, and leaves the figures of Redis' tree out.
    private func timeless(_ lines: [String], isList: Bool) -> [String] {
        lines.indices.map { place in
            guard lines[place].first == ":", let number = Int(lines[place].dropFirst()) else { return lines[place] }
            if place > 0, lines[place - 1].hasPrefix("$radix") { return "" }
            if number > 1 << 40 { return Int(Self.start) - number > 1_000_000 ? "old" : "new" }
            let isIdleTime = place > 0 && (lines[place - 1] == "$idle" || isList && lines[place - 1].first == "$")
            return !isIdleTime ? lines[place] : number > 1_000_000 ? "old" : "new"
        }
    }

    /// Asks within MULTI, where nothing waits.
    private func ask(_ redis: RedisConnection, _ command: [String]) throws -> [String] {
        try redis.run(["MULTI"])
        let queued = try redis.run(command)
        let reply = try redis.run(["EXEC"])
        return queued == ["+QUEUED"] ? Array(reply.dropFirst()) : queued
    }

    @Test("random commands, sound or spoilt, get Redis' replies", arguments: seeds)
    func replies(seed: UInt64) throws {
        let redis = try RedisConnection()
        var maker = CommandMaker(seed: seed)
        var keyspace = Keyspace()
        var answered: Set<String> = []
        keyspace.now = Self.start
        keyspace.isRESP3 = seed.isMultiple(of: 2)
        try redis.run(["HELLO", keyspace.isRESP3 ? "3" : "2"])
        for step in 0..<6_000 {
            let sound = maker.next()
            let command = maker.random.chance(1, in: 8) ? maker.spoil(sound) : sound
            let reply = keyspace.run(command)
            // Redis has this refusal since version 7.2.
            if reply[0].hasSuffix("current max_deleted_entry_id") { continue }
            let expected = try ask(redis, command)
            // Which place a negative score stands for depends on Redis' processor.
            if command[0] == "GEODIST", command.count > 1, command[1] != sound[1] { continue }
            let isExcused =
                command != sound && Self.parsedEarlier.contains(command[0]) && reply[0].hasPrefix("-ERR")
                && ["-", "_", ":0", "*0"].contains(where: expected[0].hasPrefix)
            try #require(
                isExcused || comparable(reply, to: command) == comparable(expected, to: command),
                "step \(step): \(command) gets \(reply), and \(expected) from Redis"
            )
            if reply[0].first != "-" { answered.insert(command[0]) }
            guard step.isMultiple(of: 40), let key = CommandMaker.keys.randomElement(using: &maker.random) else {
                continue
            }
            try #require(redis.run(["DEL", key]) == [keyspace.values.removeValue(forKey: key) == nil ? ":0" : ":1"])
        }
        #expect(Set(FixedContext.dataCommands.filter { $0.type != nil }.map(\.name)).subtracting(answered) == [])
    }
}
