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
        let hasPairs = ["HGETALL", "HSCAN", "ZSCAN"].contains(command[0]) && !command.contains("NOVALUES")
        let width = hasPairs || command.last!.hasPrefix("WITH") ? 2 : 1
        return lines.map { $0.first == "$" || $0.first == "," ? "" : $0 }
            + stride(from: 0, to: members.count, by: width).map { members[$0...].prefix(width).joined() }.sorted()
    }

    /// Keeps of a time only whether XCLAIM has set it far back, and leaves the figures of Redis' tree out.
    private func timeless(_ lines: [String], isList: Bool) -> [String] {
        lines.indices.map { place in
            guard lines[place].first == ":", let number = Int(lines[place].dropFirst()) else { return lines[place] }
            if place > 0, lines[place - 1].hasPrefix("$radix") { return "" }
            if number > 1 << 40 { return Int(Self.start) - number > 1_000_000 ? "old" : "new" }
            let isIdleTime =
                place > 0
                && (["$idle", "$inactive"].contains(lines[place - 1]) || isList && lines[place - 1].first == "$")
            return !isIdleTime || number < 0 ? lines[place] : number > 1_000_000 ? "old" : "new"
        }
    }

    /// Leaves out the fields of XINFO that only Redis has. A group at the last id has no lag here, whatever count of
    /// entries it was told to have read.
    private func plain(_ lines: [String], ofStreamAt last: String?) -> [String] {
        let added = ["$idmp-", "$pids-", "$iids-", "$nacked-"]
        var kept: [String] = []
        var isAtEnd = false
        for (before, line) in zip([""] + lines, lines)
        where !added.contains(where: { before.hasPrefix($0) || line.hasPrefix($0) }) {
            if before == "$last-delivered-id" { isAtEnd = line == last }
            if line == "$length" || line == "$name" { kept.removeLast() }
            kept.append(before == "$lag" && isAtEnd ? ":0" : line)
        }
        return kept
    }

    /// Asks within MULTI, where nothing waits.
    private func ask(_ redis: RedisConnection, _ command: [String]) throws -> [String] {
        try redis.run(["MULTI"])
        let queued = try redis.run(command)
        let reply = try redis.run(["EXEC"])
        return queued == ["+QUEUED"] ? Array(reply.dropFirst()) : queued
    }

    @Test("random commands, sound or spoilt, get the reply of Redis or of Valkey", arguments: seeds)
    func replies(seed: UInt64) throws {
        let servers = try [false, true].map(RedisConnection.init)
        var maker = CommandMaker(seed: seed)
        var keyspace = Keyspace()
        var answered: Set<String> = []
        keyspace.now = Self.start
        keyspace.isRESP3 = seed.isMultiple(of: 2)
        for server in servers { try server.run(["HELLO", keyspace.isRESP3 ? "3" : "2"]) }
        for step in 0..<6_000 {
            let sound = maker.next()
            let command = maker.random.chance(1, in: 8) ? maker.spoil(sound) : sound
            // Both cut such an index to 32 bits, and so replace an element that was not meant.
            if command[0] == "LSET", command.contains(where: { $0.hasSuffix("\(Int.max)") }) { continue }
            var reply = keyspace.run(command)
            var expected = try servers.map { try ask($0, command) }
            if command[0] == "XINFO", command.count > 2 {
                let last = keyspace.run(["XINFO", "STREAM", command[2]]).drop { $0 != "$last-generated-id" }.dropFirst()
                reply = plain(reply, ofStreamAt: nil)
                expected = expected.map { plain($0, ofStreamAt: last.first) }
            }
            // Which place a negative score stands for depends on Redis' processor.
            if command[0] == "GEODIST", command.count > 1, command[1] != sound[1] { continue }
            let isExcused =
                command != sound && Self.parsedEarlier.contains(command[0]) && reply[0].hasPrefix("-ERR")
                && ["-", "_", ":0", "*0"].contains(where: expected[0][0].hasPrefix)
            try #require(
                isExcused || expected.map { comparable($0, to: command) }.contains(comparable(reply, to: command)),
                "step \(step): \(command) gets \(reply), and \(expected) from Redis and Valkey"
            )
            if reply[0].first != "-" { answered.insert(command[0]) }
            guard step.isMultiple(of: 40), let key = CommandMaker.keys.randomElement(using: &maker.random) else {
                continue
            }
            let removed = keyspace.values.removeValue(forKey: key) == nil ? ":0" : ":1"
            for server in servers { try #require(server.run(["DEL", key]) == [removed]) }
        }
        #expect(Set(FixedContext.dataCommands.filter { $0.type != nil }.map(\.name)).subtracting(answered) == [])
    }
}
