// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore

extension Command {
    static let sets: [Command] = [
        Command(
            "SADD key member [member …]",
            on: .set,
            flags: [.write, .needsRoom, .fast],
            does: "Adds members and returns how many are new."
        ) { try $0.call($0.key(), .put($0.all().map { Member(name: $0) }, replaces: false)) },
        Command(
            "SREM key member [member …]",
            on: .set,
            flags: [.write, .fast],
            does: "Removes members and returns how many existed."
        ) { try $0.call($0.key(), .delete($0.all())) },
        Command("SCARD key", on: .set, flags: [.readOnly, .fast], does: "Returns the number of members.") {
            try $0.call($0.key(), .count)
        },
        Command(
            "SISMEMBER key member",
            on: .set,
            flags: [.readOnly, .fast],
            does: "Returns 1 if the set has the member."
        ) { try $0.call($0.key(), .lengths(of: $0.all()), as: .one(.presence)) },
        Command(
            "SMISMEMBER key member [member …]",
            on: .set,
            flags: [.readOnly, .fast],
            does: "Returns 1 or 0 for each member."
        ) { try $0.call($0.key(), .lengths(of: $0.all()), as: .array(.presence)) },
        Command("SMEMBERS key", on: .set, flags: .readOnly, does: "Returns all members.") {
            try $0.call($0.key(), .read(Selection()), as: .set)
        },
        Command(
            "SSCAN key cursor [MATCH pattern] [COUNT n]",
            on: .set,
            flags: .readOnly,
            does: "Lists members page by page."
        ) { try $0.scan(showing: .name) },
        Command("SRANDMEMBER key [count]", on: .set, flags: .readOnly, does: "Returns random members.") {
            try $0.sample()
        },
        Command("SPOP key [count]", on: .set, flags: [.write, .fast], does: "Removes and returns random members.") {
            try $0.popRandom()
        },
        Command(
            "SMOVE source destination member",
            on: .set,
            flags: [.write, .fast],
            keys: .two,
            does: "Moves a member and returns 1 if it existed."
        ) { try $0.moveMember() },
        Command(
            "SUNION key [key …]",
            on: .set,
            flags: .readOnly,
            keys: .all,
            does: "Returns the members of any of the sets."
        ) { try $0.combine(.union, goal: .members) },
        Command(
            "SINTER key [key …]",
            on: .set,
            flags: .readOnly,
            keys: .all,
            does: "Returns the members that all sets have."
        ) { try $0.combine(.intersection, goal: .members) },
        Command(
            "SDIFF key [key …]",
            on: .set,
            flags: .readOnly,
            keys: .all,
            does: "Returns the members that only the first set has."
        ) { try $0.combine(.difference, goal: .members) },
        Command(
            "SUNIONSTORE destination key [key …]",
            on: .set,
            flags: [.write, .needsRoom],
            keys: .all,
            does: "Stores the union and returns its size."
        ) { try $0.combine(.union, goal: .store) },
        Command(
            "SINTERSTORE destination key [key …]",
            on: .set,
            flags: [.write, .needsRoom],
            keys: .all,
            does: "Stores the intersection and returns its size."
        ) { try $0.combine(.intersection, goal: .store) },
        Command(
            "SDIFFSTORE destination key [key …]",
            on: .set,
            flags: [.write, .needsRoom],
            keys: .all,
            does: "Stores the difference and returns its size."
        ) { try $0.combine(.difference, goal: .store) },
        Command(
            "SINTERCARD numkeys key [key …] [LIMIT n]",
            on: .set,
            flags: .readOnly,
            keys: .counted(at: 1),
            does: "Returns the size of the intersection."
        ) { try $0.countCommon() },
    ]
}

extension Words {
    fileprivate mutating func popRandom() throws(RedisError) -> ParsedCommand {
        guard rest.count <= 2 else { throw .syntax }
        let key = try key()
        guard !isEmpty else { return call(key, .sample(count: 1, .removing, seed: context.makeSeed())) }
        return call(
            key,
            .sample(count: try integer(from: 0, else: .notPositive), .removing, seed: context.makeSeed()),
            as: .set
        )
    }

    fileprivate mutating func moveMember() throws(RedisError) -> ParsedCommand {
        let keys = try keys(2)
        guard keys[0] != keys[1] else { return try call(keys[0], .lengths(of: all()), as: .one(.presence)) }
        return try call(keys: keys, program: .moveMember(next()), as: .one(.name))
    }

    fileprivate mutating func combine(_ kind: Combination.Kind, goal: Combination.Goal) throws(RedisError)
        -> ParsedCommand
    {
        let destination = try keys(goal == .store ? 1 : 0)
        return try call(
            keys: keys() + destination,
            program: .combine(Combination(kind, type: .set, goal: goal)),
            as: .set
        )
    }

    fileprivate mutating func countCommon() throws(RedisError) -> ParsedCommand {
        let keys = try countedKeys(else: RedisError("Number of keys can't be greater than number of args"))
        var limit = 0
        while take("LIMIT") { limit = try integer(from: 0, else: RedisError("LIMIT can't be negative")) }
        let combination = Combination(.intersection, type: .set, goal: .count(limit: limit == 0 ? .max : limit))
        return try call(keys: keys, program: .combine(combination), as: .set)
    }
}
