// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension CollectionCommand {
    static let sets: [CollectionCommand] = [
        Self(.set, "SADD key member [member …]", does: "Adds members and returns how many are new.") {
            try $0.call($0.next(), .put($0.all().map { Member(name: $0) }, replaces: false))
        },
        Self(.set, "SREM key member [member …]", does: "Removes members and returns how many existed.") {
            try $0.call($0.next(), .delete($0.all()))
        },
        Self(.set, "SCARD key", does: "Returns the number of members.") { try $0.call($0.next(), .count) },
        Self(.set, "SISMEMBER key member", does: "Returns 1 if the set has the member.") {
            try $0.call($0.next(), .lengths(of: $0.all()), as: .one(.presence))
        },
        Self(.set, "SMISMEMBER key member [member …]", does: "Returns 1 or 0 for each member.") {
            try $0.call($0.next(), .lengths(of: $0.all()), as: .array(.presence))
        },
        Self(.set, "SMEMBERS key", does: "Returns all members.") {
            try $0.call($0.next(), .read(Selection()), as: .set)
        },
        Self(.set, "SSCAN key cursor [MATCH pattern] [COUNT n]", does: "Lists members page by page.") {
            try $0.scan(showing: .name)
        },
        Self(.set, "SRANDMEMBER key [count]", does: "Returns random members.") { try $0.sample() },
        Self(.set, "SPOP key [count]", does: "Removes and returns random members.") { try $0.popRandom() },
        Self(.set, "SMOVE source destination member", does: "Moves a member and returns 1 if it existed.") {
            try $0.moveMember()
        },
        Self(.set, "SUNION key [key …]", does: "Returns the members of any of the sets.") {
            try $0.combine(.union, goal: .members)
        },
        Self(.set, "SINTER key [key …]", does: "Returns the members that all sets have.") {
            try $0.combine(.intersection, goal: .members)
        },
        Self(.set, "SDIFF key [key …]", does: "Returns the members that only the first set has.") {
            try $0.combine(.difference, goal: .members)
        },
        Self(.set, "SUNIONSTORE destination key [key …]", does: "Stores the union and returns its size.") {
            try $0.combine(.union, goal: .store)
        },
        Self(.set, "SINTERSTORE destination key [key …]", does: "Stores the intersection and returns its size.") {
            try $0.combine(.intersection, goal: .store)
        },
        Self(.set, "SDIFFSTORE destination key [key …]", does: "Stores the difference and returns its size.") {
            try $0.combine(.difference, goal: .store)
        },
        Self(.set, "SINTERCARD numkeys key [key …] [LIMIT n]", does: "Returns the size of the intersection.") {
            try $0.countCommon()
        },
    ]
}

extension Words {
    fileprivate mutating func popRandom() throws(CommandMistake) -> CollectionCall {
        guard rest.count <= 2 else { throw .syntax }
        let key = try next()
        guard !isEmpty else { return call(key, .sample(count: 1, .removing, seed: seed)) }
        return call(key, .sample(count: try integer(from: 0, else: .notPositive), .removing, seed: seed), as: .set)
    }

    fileprivate mutating func moveMember() throws(CommandMistake) -> CollectionCall {
        let keys = try next(2)
        guard keys[0] != keys[1] else { return call(keys[0], .lengths(of: all()), as: .one(.presence)) }
        return CollectionCall(keys: keys, program: .moveMember(try next()), shape: .one(.name))
    }

    fileprivate mutating func combine(_ kind: Combination.Kind, goal: Combination.Goal) throws(CommandMistake)
        -> CollectionCall
    {
        let destination = try next(goal == .store ? 1 : 0)
        return CollectionCall(
            keys: all() + destination,
            program: .combine(Combination(kind, type: .set, goal: goal)),
            shape: .set
        )
    }

    fileprivate mutating func countCommon() throws(CommandMistake) -> CollectionCall {
        let keys = try countedKeys(else: CommandMistake("Number of keys can't be greater than number of args"))
        var limit = 0
        while take("LIMIT") { limit = try integer(from: 0, else: CommandMistake("LIMIT can't be negative")) }
        let combination = Combination(.intersection, type: .set, goal: .count(limit: limit == 0 ? .max : limit))
        return CollectionCall(keys: keys, program: .combine(combination), shape: .set)
    }
}
