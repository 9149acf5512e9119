// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

extension CollectionCommand {
    static let hashes: [CollectionCommand] = [
        Self(.hash, "HSET key field value [field value …]", does: "Sets fields and returns how many are new.") {
            try $0.call($0.next(), .put($0.fields(), replaces: true))
        },
        Self(.hash, "HMSET key field value [field value …]", does: "Sets fields and returns OK.") {
            try $0.call($0.next(), .put($0.fields(), replaces: true), as: .ok)
        },
        Self(.hash, "HSETNX key field value", does: "Creates a field and returns 1, unless it exists.") {
            try $0.call($0.next(), .put($0.fields(), replaces: false))
        },
        Self(.hash, "HGET key field", does: "Returns a field's value, or null.") {
            try $0.call($0.next(), .values(of: $0.all()), as: .one(.value))
        },
        Self(.hash, "HMGET key field [field …]", does: "Returns the values of several fields.") {
            try $0.call($0.next(), .values(of: $0.all()), as: .array(.value))
        },
        Self(.hash, "HGETALL key", does: "Returns all fields with their values.") {
            try $0.call($0.next(), .read(Selection()), as: .map)
        },
        Self(.hash, "HKEYS key", does: "Returns all fields.") {
            try $0.call($0.next(), .read(Selection()), as: .array(.name))
        },
        Self(.hash, "HVALS key", does: "Returns all values.") {
            try $0.call($0.next(), .read(Selection()), as: .array(.value))
        },
        Self(.hash, "HDEL key field [field …]", does: "Removes fields and returns how many existed.") {
            try $0.call($0.next(), .delete($0.all()))
        },
        Self(.hash, "HEXISTS key field", does: "Returns 1 if the field exists.") {
            try $0.call($0.next(), .lengths(of: $0.all()), as: .one(.presence))
        },
        Self(.hash, "HSTRLEN key field", does: "Returns the length of a field's value.") {
            try $0.call($0.next(), .lengths(of: $0.all()), as: .one(.length))
        },
        Self(.hash, "HLEN key", does: "Returns the number of fields.") { try $0.call($0.next(), .count) },
        Self(.hash, "HINCRBY key field n", does: "Adds to an integer and returns the result.") {
            try $0.call($0.next(), $0.increment())
        },
        Self(.hash, "HINCRBYFLOAT key field x", does: "Adds to a decimal number exactly and returns the result.") {
            try $0.call($0.next(), $0.decimalIncrement(), as: .one(.value))
        },
        Self(.hash, "HSCAN key cursor [MATCH pattern] [COUNT n]", does: "Lists fields and values page by page.") {
            try $0.scan(showing: .nameAndValue)
        },
        Self(.hash, "HRANDFIELD key [count [WITHVALUES]]", does: "Returns random fields.") {
            try $0.sample(option: ("WITHVALUES", .nameAndValue))
        },
    ]
}

extension Words {
    fileprivate mutating func fields() throws(CommandMistake) -> [Member] {
        guard rest.count.isMultiple(of: 2) else { throw wrongNumber }
        var fields: [Member] = []
        while !isEmpty { fields.append(try Member(name: next(), value: next())) }
        return fields
    }

    fileprivate mutating func increment() throws(CommandMistake) -> CollectionOperation.Action {
        let name = try next()
        return .add(Int64(try integer()), to: name)
    }

    fileprivate mutating func decimalIncrement() throws(CommandMistake) -> CollectionOperation.Action {
        let name = try next()
        let addend = try next()
        do { _ = try DecimalNumber.add(addend, to: nil) } catch {
            throw error == .notNumber ? .notFloat : CommandMistake("value is NaN or Infinity")
        }
        return .addDecimal(addend, to: name)
    }
}
