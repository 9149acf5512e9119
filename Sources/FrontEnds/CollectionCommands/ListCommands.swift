// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension CollectionCommand {
    static let lists: [CollectionCommand] = [
        Self(.list, "LPUSH key element [element …]", does: "Adds at the head and returns the length.") {
            try $0.call($0.next(), .push($0.all(), atHead: true, creates: true))
        },
        Self(.list, "RPUSH key element [element …]", does: "Adds at the tail and returns the length.") {
            try $0.call($0.next(), .push($0.all(), atHead: false, creates: true))
        },
        Self(.list, "LPUSHX key element [element …]", does: "Does what LPUSH does if the list exists.") {
            try $0.call($0.next(), .push($0.all(), atHead: true, creates: false))
        },
        Self(.list, "RPUSHX key element [element …]", does: "Does what RPUSH does if the list exists.") {
            try $0.call($0.next(), .push($0.all(), atHead: false, creates: false))
        },
        Self(.list, "LPOP key [count]", does: "Removes and returns the first elements.") { try $0.pop(fromHead: true) },
        Self(.list, "RPOP key [count]", does: "Removes and returns the last elements.") { try $0.pop(fromHead: false) },
        Self(
            .list,
            "LMPOP numkeys key [key …] LEFT|RIGHT [COUNT n]",
            does: "Pops from the first key that has elements."
        ) { try $0.multiplePop(blocks: false) },
        Self(.list, "LLEN key", does: "Returns the length.") { try $0.call($0.next(), .count) },
        Self(.list, "LINDEX key index", does: "Returns an element, or null.") {
            try $0.call($0.next(), .read($0.position()))
        },
        Self(.list, "LRANGE key start stop", does: "Returns the elements between two positions.") {
            try $0.call($0.next(), .read(Selection($0.ranks())), as: .array(.name))
        },
        Self(.list, "LTRIM key start stop", does: "Keeps only the elements between two positions.") {
            try $0.call($0.next(), .trim(first: $0.integer(), last: $0.integer()))
        },
        Self(.list, "LSET key index element", does: "Replaces an element.") {
            try $0.call($0.next(), .replace(at: $0.integer(), with: $0.next()))
        },
        Self(.list, "LINSERT key BEFORE|AFTER pivot element", does: "Adds beside an element and returns the length.") {
            try $0.call($0.next(), $0.insertion())
        },
        Self(.list, "LREM key count element", does: "Removes equal elements and returns how many.") {
            try $0.call($0.next(), $0.removal())
        },
        Self(.list, "LPOS key element [RANK rank] [COUNT n] [MAXLEN n]", does: "Returns the positions of an element.") {
            try $0.search()
        },
        Self(.list, "LMOVE source destination LEFT|RIGHT LEFT|RIGHT", does: "Moves an element and returns it.") {
            try $0.move(namesEnds: true)
        },
        Self(.list, "RPOPLPUSH source destination", does: "Does what LMOVE does with RIGHT and LEFT.") {
            try $0.move(namesEnds: false)
        },
        Self(.list, "BLPOP key [key …] timeout", does: "Waits for an element, and pops the first.") {
            try $0.blockingPop(fromHead: true)
        },
        Self(.list, "BRPOP key [key …] timeout", does: "Waits for an element, and pops the last.") {
            try $0.blockingPop(fromHead: false)
        },
        Self(
            .list,
            "BLMPOP timeout numkeys key [key …] LEFT|RIGHT [COUNT n]",
            does: "Waits for an element, and does what LMPOP does."
        ) { try $0.multiplePop(blocks: true) },
        Self(
            .list,
            "BLMOVE source destination LEFT|RIGHT LEFT|RIGHT timeout",
            does: "Waits for an element, and moves it."
        ) { try $0.move(namesEnds: true) },
        Self(.list, "BRPOPLPUSH source destination timeout", does: "Does what BLMOVE does with RIGHT and LEFT.") {
            try $0.move(namesEnds: false)
        },
    ]
}

extension Words {
    fileprivate mutating func pop(fromHead: Bool) throws(CommandMistake) -> CollectionCall {
        guard rest.count <= 2 else { throw wrongNumber }
        let key = try next()
        guard !isEmpty else { return call(key, .pop(fromHead: fromHead)) }
        return call(
            key,
            .pop(fromHead: fromHead, count: try integer(from: 0, else: .notPositive)),
            as: .optionalArray(.name)
        )
    }

    fileprivate mutating func position() throws(CommandMistake) -> Selection {
        let rank = try integer()
        return Selection(.ranks(first: rank, last: rank))
    }

    fileprivate mutating func insertion() throws(CommandMistake) -> CollectionOperation.Action {
        let isAfter = try choose("AFTER", or: "BEFORE")
        let pivot = try next()
        return .insert(try next(), beside: pivot, isAfter: isAfter)
    }

    fileprivate mutating func removal() throws(CommandMistake) -> CollectionOperation.Action {
        let count = try integer()
        var search = Search(for: try next())
        search.isReversed = count < 0
        if count != 0 { search.limit = Int(clamping: count.magnitude) }
        return .removeEqual(search)
    }

    fileprivate mutating func search() throws(CommandMistake) -> CollectionCall {
        let key = try next()
        var search = Search(for: try next())
        var count: Int?
        while !isEmpty {
            if take("RANK") {
                let rank = try signedCount()
                guard rank != 0 else {
                    throw CommandMistake(
                        "RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
                            + "or use negative to start from the end of the list"
                    )
                }
                search.isReversed = rank < 0
                search.skipped = abs(rank) - 1
            } else if try choose("COUNT", or: "MAXLEN") {
                count = try integer(from: 0, else: CommandMistake("COUNT can't be negative"))
            } else {
                let reach = try integer(from: 0, else: CommandMistake("MAXLEN can't be negative"))
                search.reach = reach == 0 ? .max : reach
            }
        }
        if count != 0 { search.limit = count ?? 1 }
        return call(key, .positions(search), as: count == nil ? .one(.length) : .array(.length))
    }

    fileprivate mutating func move(namesEnds: Bool) throws(CommandMistake) -> CollectionCall {
        let keys = try next(2)
        let fromHead = namesEnds ? try choose("LEFT", or: "RIGHT") : false
        let toHead = namesEnds ? try choose("LEFT", or: "RIGHT") : true
        return CollectionCall(
            keys: keys,
            program: .moveElement(fromHead: fromHead, toHead: toHead),
            shape: .one(.name),
            timeout: isEmpty ? nil : try timeout()
        )
    }
}
