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
    ]
    private static let seeds = 1...(ProcessInfo.processInfo.environment["SYNCLINE_SEEDS"].flatMap(UInt64.init) ?? 2)

    /// Removes the known differences: the order of hashes and sets, and the sign of a score of zero.
    private func comparable(_ reply: [String], to command: [String]) -> [String] {
        let lines = reply.map { $0 == ",-0" || $0 == "$-0" ? $0.prefix(1) + "0" : $0 }
        guard Self.unordered.contains(where: command[0].contains) else { return lines }
        let members = lines.filter { $0.first == "$" || $0.first == "," }.reversed().map { $0 }
        let width = ["HGETALL", "HSCAN", "ZSCAN"].contains(command[0]) || command.last!.hasPrefix("WITH") ? 2 : 1
        return lines.map { $0.first == "$" || $0.first == "," ? "" : $0 }
            + stride(from: 0, to: members.count, by: width).map { members[$0...].prefix(width).joined() }.sorted()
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
        keyspace.isRESP3 = seed.isMultiple(of: 2)
        try redis.run(["HELLO", keyspace.isRESP3 ? "3" : "2"])
        for step in 0..<6_000 {
            let sound = maker.next()
            let command = maker.random.chance(1, in: 8) ? maker.spoil(sound) : sound
            let expected = try ask(redis, command)
            let reply = keyspace.run(command)
            let isExcused =
                command != sound && Self.parsedEarlier.contains(command[0]) && reply[0].hasPrefix("-ERR")
                && ["-", "_", ":0"].contains(where: expected[0].hasPrefix)
            try #require(
                isExcused || comparable(reply, to: command) == comparable(expected, to: command),
                "step \(step): \(command)"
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
