// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension Command {
    static let lists: [Command] = [
        Command(
            "LPUSH key element [element …]",
            on: .list,
            flags: [.write, .needsRoom, .fast],
            does: "Adds at the head and returns the length."
        ) { try $0.call($0.key(), .push($0.all(), atHead: true, creates: true)) },
        Command(
            "RPUSH key element [element …]",
            on: .list,
            flags: [.write, .needsRoom, .fast],
            does: "Adds at the tail and returns the length."
        ) { try $0.call($0.key(), .push($0.all(), atHead: false, creates: true)) },
        Command(
            "LPUSHX key element [element …]",
            on: .list,
            flags: [.write, .needsRoom, .fast],
            does: "Does what LPUSH does if the list exists."
        ) { try $0.call($0.key(), .push($0.all(), atHead: true, creates: false)) },
        Command(
            "RPUSHX key element [element …]",
            on: .list,
            flags: [.write, .needsRoom, .fast],
            does: "Does what RPUSH does if the list exists."
        ) { try $0.call($0.key(), .push($0.all(), atHead: false, creates: false)) },
        Command("LPOP key [count]", on: .list, flags: [.write, .fast], does: "Removes and returns the first elements.")
        { try $0.pop(fromHead: true) },
        Command("RPOP key [count]", on: .list, flags: [.write, .fast], does: "Removes and returns the last elements.") {
            try $0.pop(fromHead: false)
        },
        Command(
            "LMPOP numkeys key [key …] LEFT|RIGHT [COUNT n]",
            on: .list,
            flags: .write,
            keys: .counted(at: 1),
            does: "Pops from the first key that has elements."
        ) { try $0.multiplePop(blocks: false) },
        Command("LLEN key", on: .list, flags: [.readOnly, .fast], does: "Returns the length.") {
            try $0.call($0.key(), .count)
        },
        Command("LINDEX key index", on: .list, flags: .readOnly, does: "Returns an element, or null.") {
            try $0.call($0.key(), .read($0.position()))
        },
        Command(
            "LRANGE key start stop",
            on: .list,
            flags: .readOnly,
            does: "Returns the elements between two positions."
        ) { try $0.call($0.key(), .read(Selection($0.ranks())), as: .array(.name)) },
        Command(
            "LTRIM key start stop",
            on: .list,
            flags: .write,
            does: "Keeps only the elements between two positions."
        ) { try $0.call($0.key(), .trim(first: $0.integer(), last: $0.integer())) },
        Command("LSET key index element", on: .list, flags: [.write, .needsRoom], does: "Replaces an element.") {
            try $0.call($0.key(), .replace(at: $0.integer(), with: $0.next()))
        },
        Command(
            "LINSERT key BEFORE|AFTER pivot element",
            on: .list,
            flags: [.write, .needsRoom],
            does: "Adds beside an element and returns the length."
        ) { try $0.call($0.key(), $0.insertion()) },
        Command(
            "LREM key count element",
            on: .list,
            flags: .write,
            does: "Removes equal elements and returns how many."
        ) { try $0.call($0.key(), $0.removal()) },
        Command(
            "LPOS key element [RANK rank] [COUNT n] [MAXLEN n]",
            on: .list,
            flags: .readOnly,
            does: "Returns the positions of an element."
        ) { try $0.search() },
        Command(
            "LMOVE source destination LEFT|RIGHT LEFT|RIGHT",
            on: .list,
            flags: [.write, .needsRoom],
            keys: .two,
            does: "Moves an element and returns it."
        ) { try $0.move(namesEnds: true) },
        Command(
            "RPOPLPUSH source destination",
            on: .list,
            flags: [.write, .needsRoom],
            keys: .two,
            does: "Does what LMOVE does with RIGHT and LEFT."
        ) { try $0.move(namesEnds: false) },
        Command(
            "BLPOP key [key …] timeout",
            on: .list,
            flags: [.write, .blocking],
            keys: .allButLast,
            does: "Waits for an element, and pops the first."
        ) { try $0.blockingPop(fromHead: true) },
        Command(
            "BRPOP key [key …] timeout",
            on: .list,
            flags: [.write, .blocking],
            keys: .allButLast,
            does: "Waits for an element, and pops the last."
        ) { try $0.blockingPop(fromHead: false) },
        Command(
            "BLMPOP timeout numkeys key [key …] LEFT|RIGHT [COUNT n]",
            on: .list,
            flags: [.write, .blocking],
            keys: .counted(at: 2),
            does: "Waits for an element, and does what LMPOP does."
        ) { try $0.multiplePop(blocks: true) },
        Command(
            "BLMOVE source destination LEFT|RIGHT LEFT|RIGHT timeout",
            on: .list,
            flags: [.write, .needsRoom, .blocking],
            keys: .two,
            does: "Waits for an element, and moves it."
        ) { try $0.move(namesEnds: true) },
        Command(
            "BRPOPLPUSH source destination timeout",
            on: .list,
            flags: [.write, .needsRoom, .blocking],
            keys: .two,
            does: "Does what BLMOVE does with RIGHT and LEFT."
        ) { try $0.move(namesEnds: false) },
    ]
}

extension Words {
    fileprivate mutating func pop(fromHead: Bool) throws(RedisError) -> ParsedCommand {
        guard rest.count <= 2 else { throw wrongNumber }
        let key = try key()
        guard !isEmpty else { return call(key, .pop(fromHead: fromHead)) }
        return call(
            key,
            .pop(fromHead: fromHead, count: try integer(from: 0, else: .notPositive)),
            as: .optionalArray(.name)
        )
    }

    fileprivate mutating func position() throws(RedisError) -> Selection {
        let rank = try integer()
        return Selection(.ranks(first: rank, last: rank))
    }

    fileprivate mutating func insertion() throws(RedisError) -> CollectionOperation.Action {
        let isAfter = try choose("AFTER", or: "BEFORE")
        let pivot = try next()
        return .insert(try next(), beside: pivot, isAfter: isAfter)
    }

    fileprivate mutating func removal() throws(RedisError) -> CollectionOperation.Action {
        let count = try integer()
        var search = Search(for: try next())
        search.isReversed = count < 0
        if count != 0 { search.limit = Int(clamping: count.magnitude) }
        return .removeEqual(search)
    }

    fileprivate mutating func search() throws(RedisError) -> ParsedCommand {
        let key = try key()
        var search = Search(for: try next())
        var count: Int?
        while !isEmpty {
            if take("RANK") {
                let rank = try signedCount()
                guard rank != 0 else {
                    throw RedisError(
                        "RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
                            + "or use negative to start from the end of the list"
                    )
                }
                search.isReversed = rank < 0
                search.skipped = abs(rank) - 1
            } else if try choose("COUNT", or: "MAXLEN") {
                count = try integer(from: 0, else: RedisError("COUNT can't be negative"))
            } else {
                let reach = try integer(from: 0, else: RedisError("MAXLEN can't be negative"))
                search.reach = reach == 0 ? .max : reach
            }
        }
        if count != 0 { search.limit = count ?? 1 }
        return call(key, .positions(search), as: count == nil ? .one(.length) : .array(.length))
    }

    fileprivate mutating func move(namesEnds: Bool) throws(RedisError) -> ParsedCommand {
        let keys = try keys(2)
        let fromHead = namesEnds ? try choose("LEFT", or: "RIGHT") : false
        let toHead = namesEnds ? try choose("LEFT", or: "RIGHT") : true
        return try call(
            keys: keys,
            program: .moveElement(fromHead: fromHead, toHead: toHead),
            as: .one(.name),
            timeout: isEmpty ? nil : timeout()
        )
    }
}
