// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

extension Command {
    static let hashes: [Command] = [
        Command(
            "HSET key field value [field value …]",
            on: .hash,
            flags: [.write, .needsRoom, .fast],
            does: "Sets fields and returns how many are new."
        ) { try $0.call($0.key(), .put($0.fields(), replaces: true)) },
        Command(
            "HMSET key field value [field value …]",
            on: .hash,
            flags: [.write, .needsRoom, .fast],
            does: "Sets fields and returns OK."
        ) { try $0.call($0.key(), .put($0.fields(), replaces: true), as: .ok) },
        Command(
            "HSETNX key field value",
            on: .hash,
            flags: [.write, .needsRoom, .fast],
            does: "Creates a field and returns 1, unless it exists."
        ) { try $0.call($0.key(), .put($0.fields(), replaces: false)) },
        Command("HGET key field", on: .hash, flags: [.readOnly, .fast], does: "Returns a field's value, or null.") {
            try $0.call($0.key(), .values(of: $0.all()), as: .one(.value))
        },
        Command(
            "HMGET key field [field …]",
            on: .hash,
            flags: [.readOnly, .fast],
            does: "Returns the values of several fields."
        ) { try $0.call($0.key(), .values(of: $0.all()), as: .array(.value)) },
        Command("HGETALL key", on: .hash, flags: .readOnly, does: "Returns all fields with their values.") {
            try $0.call($0.key(), .read(Selection()), as: .map)
        },
        Command("HKEYS key", on: .hash, flags: .readOnly, does: "Returns all fields.") {
            try $0.call($0.key(), .read(Selection()), as: .array(.name))
        },
        Command("HVALS key", on: .hash, flags: .readOnly, does: "Returns all values.") {
            try $0.call($0.key(), .read(Selection()), as: .array(.value))
        },
        Command(
            "HDEL key field [field …]",
            on: .hash,
            flags: [.write, .fast],
            does: "Removes fields and returns how many existed."
        ) { try $0.call($0.key(), .delete($0.all())) },
        Command("HEXISTS key field", on: .hash, flags: [.readOnly, .fast], does: "Returns 1 if the field exists.") {
            try $0.call($0.key(), .lengths(of: $0.all()), as: .one(.presence))
        },
        Command(
            "HSTRLEN key field",
            on: .hash,
            flags: [.readOnly, .fast],
            does: "Returns the length of a field's value."
        ) { try $0.call($0.key(), .lengths(of: $0.all()), as: .one(.length)) },
        Command("HLEN key", on: .hash, flags: [.readOnly, .fast], does: "Returns the number of fields.") {
            try $0.call($0.key(), .count)
        },
        Command(
            "HINCRBY key field n",
            on: .hash,
            flags: [.write, .needsRoom, .fast],
            does: "Adds to an integer and returns the result."
        ) { try $0.call($0.key(), $0.increment()) },
        Command(
            "HINCRBYFLOAT key field x",
            on: .hash,
            flags: [.write, .needsRoom, .fast],
            does: "Adds to a decimal number exactly and returns the result."
        ) { try $0.call($0.key(), $0.decimalIncrement(), as: .one(.value)) },
        Command(
            "HSCAN key cursor [MATCH pattern] [COUNT n] [NOVALUES]",
            on: .hash,
            flags: .readOnly,
            does: "Lists fields and values page by page."
        ) { try $0.scan(showing: .nameAndValue) },
        Command("HRANDFIELD key [count [WITHVALUES]]", on: .hash, flags: .readOnly, does: "Returns random fields.") {
            try $0.sample(option: ("WITHVALUES", .nameAndValue))
        },
    ]
}

extension Words {
    fileprivate mutating func fields() throws(RedisError) -> [Member] {
        guard rest.count.isMultiple(of: 2) else { throw wrongNumber }
        var fields: [Member] = []
        while !isEmpty { fields.append(try Member(name: next(), value: next())) }
        return fields
    }

    fileprivate mutating func increment() throws(RedisError) -> CollectionOperation.Action {
        let name = try next()
        return .add(Int64(try integer()), to: name)
    }

    fileprivate mutating func decimalIncrement() throws(RedisError) -> CollectionOperation.Action {
        let name = try next()
        let addend = try decimal()
        do { _ = try DecimalNumber.add(addend, to: nil) } catch {
            throw error == .notNumber ? .notFloat : RedisError("value is NaN or Infinity")
        }
        return .addDecimal(addend, to: name)
    }
}
