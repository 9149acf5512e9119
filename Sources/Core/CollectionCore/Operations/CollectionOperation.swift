// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a command asks of one collection.
package struct CollectionOperation: Sendable, Equatable {
    package enum Action: Sendable, Equatable {
        // Of any type.
        case count
        case read(Selection)
        case countSelected(Selection)
        /// A removal that answers with the members or with their number.
        case remove(Selection, returnsMembers: Bool)
        /// The next `slice` of a collection that is being copied, from feature level 7 on.
        indirect case extend(CollectionValue)

        // Of members with names.
        case values(of: [[UInt8]])
        /// The lengths of the values, with -1 for a missing member.
        case lengths(of: [[UInt8]])
        case delete([[UInt8]])
        case scan(cursor: UInt64, count: Int, pattern: KeyPattern?)
        case sample(count: Int, Sampling, seed: UInt64)

        // Of hashes and sets.
        case put([Member], replaces: Bool)
        case add(Int64, to: [UInt8])
        case addDecimal([UInt8], to: [UInt8])

        // Of sorted sets.
        case score([Member], ScoreOptions)
        /// The member's rank, which comes with its score.
        case rank(of: [UInt8], isReversed: Bool)

        // Of lists.
        case push([[UInt8]], atHead: Bool, creates: Bool)
        case trim(first: Int, last: Int)
        case replace(at: Int, with: [UInt8])
        case insert([UInt8], beside: [UInt8], isAfter: Bool)
        case positions(Search)
        case removeEqual(Search)

        // Of streams.
        case append(fields: [UInt8], id: NewStreamID, trims: StreamTrim?, creates: Bool)
        case shorten(StreamTrim)
        case lastID

        // Of streams, from feature level 7 on.
        indirect case group([UInt8], GroupAction)
        indirect case describe(StreamQuestion)
        indirect case setID(StreamID, added: Int?, maxDeleted: StreamID)
    }

    package struct Options: OptionSet, ByteCodable, Sendable {
        package let rawValue: UInt8

        package init(rawValue: UInt8) { self.rawValue = rawValue }

        /// It stores what another key gives up, which needs no room.
        package static let move = Options(rawValue: 1)
        /// A stream notes what it loses. The operations from before feature level 7 must go on leaving no record.
        package static let countsRemovals = Options(rawValue: 2)
        /// Its answer is `done`, because the client has had the real one from a draft.
        package static let quiet = Options(rawValue: 4)
        /// It does what Redis does from 7.2 on, and needs feature level 8. Logs have operations without it.
        package static let current = Options(rawValue: 8)
        /// It is a waiting consumer's further attempt, which changes nothing if it finds nothing.
        package static let isRepeated = Options(rawValue: 16)
    }

    package let type: CollectionType
    package let action: Action
    package let options: Options

    package init(_ type: CollectionType, _ action: Action, options: Options = []) {
        self.options = options
        self.type = type
        self.action = action
    }

    package var isMove: Bool { options.contains(.move) }

    package var isWrite: Bool {
        switch action {
        case .count, .read, .countSelected, .values, .lengths, .scan, .rank, .positions, .lastID, .describe,
            .group(_, .pending):
            false
        case .sample(_, let sampling, _): sampling == .removing
        case .remove, .delete, .put, .add, .addDecimal, .score, .push, .trim, .replace, .insert, .removeEqual, .append,
            .shorten, .extend, .group, .setID:
            true
        }
    }

    /// Whether the action suits the type. Any other could break the order of a tree.
    var isValid: Bool {
        switch action {
        case .count: true
        case .extend(let slice): slice.type == type && slice.itemCount > 0
        case .read(let selection), .countSelected(let selection), .remove(let selection, _): selection.suits(type)
        case .values(let names), .lengths(let names), .delete(let names):
            type == .stream ? names.allSatisfy { $0.count == 16 } : type != .list
        case .scan(_, let count, _), .sample(let count, _, _): type != .list && type != .stream && count >= 0
        case .put(let members, _): type == .hash || type == .set && members.allSatisfy { $0.value.isEmpty }
        case .add, .addDecimal: type == .hash
        case .score(let members, _): type == .sortedSet && members.allSatisfy { Score.isValid($0.value) }
        case .rank: type == .sortedSet
        case .push, .trim, .replace, .insert, .positions, .removeEqual: type == .list
        case .append, .shorten, .lastID, .setID: type == .stream
        case .group(let name, let action):
            type == .stream && max(name.count, action.consumer.count) <= GroupAction.nameBytes
        case .describe(let question):
            type == .stream && question.count >= 0 && question.group?.count ?? 0 <= GroupAction.nameBytes
        }
    }
}

/// Members that follow each other.
package struct Selection: Sendable, Equatable {
    package enum Bounds: Sendable, Equatable {
        /// Ranks in the selection's direction, both included. Negative ones count from the other end.
        case ranks(first: Int, last: Int)
        /// The bytes of scores or ids. The end is not included, and nil lies behind all members.
        case keys(start: [UInt8]?, end: [UInt8]?)
        /// The same for the names of a sorted set whose members have one score.
        case names(start: [UInt8]?, end: [UInt8]?)
    }

    package var bounds: Bounds
    package var isReversed: Bool
    /// The number of members that are passed over. A negative one selects nothing.
    package var offset = 0
    /// The most members, or a negative number for all.
    package var limit: Int

    package init(_ bounds: Bounds = .ranks(first: 0, last: -1), isReversed: Bool = false, limit: Int = -1) {
        self.bounds = bounds
        self.isReversed = isReversed
        self.limit = limit
    }

    fileprivate func suits(_ type: CollectionType) -> Bool {
        switch bounds {
        case .ranks: true
        case .keys: type == .sortedSet || type == .stream
        case .names: type == .sortedSet
        }
    }
}

package enum Sampling: UInt8, Sendable {
    case distinct = 1
    case repeating = 2
    case removing = 3
}

/// The options of `ZADD`.
package struct ScoreOptions: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    package static let onlyNew = ScoreOptions(rawValue: 1)
    package static let onlyExisting = ScoreOptions(rawValue: 2)
    package static let onlyGreater = ScoreOptions(rawValue: 4)
    package static let onlyLess = ScoreOptions(rawValue: 8)
    package static let countsChanged = ScoreOptions(rawValue: 16)
    package static let increments = ScoreOptions(rawValue: 32)
}

/// A search for the elements of a list that equal one.
package struct Search: Sendable, Equatable {
    package var element: [UInt8]
    package var isReversed = false
    /// The numbers of matches to pass over, of matches to find, and of elements to compare.
    package var skipped = 0
    package var limit = Int.max
    package var reach = Int.max

    package init(for element: [UInt8]) { self.element = element }
}

package enum NewStreamID: Sendable, Equatable {
    /// The wall time of the client's node, or the last id's successor if that is higher.
    case next(now: UInt64)
    /// The next id with this time.
    case within(time: UInt64)
    case exactly(StreamID)
}

/// The removal of a stream's oldest entries.
package struct StreamTrim: Sendable, Equatable {
    package var maxLength = Int.max
    package var minID = StreamID.zero
    /// The most entries to remove.
    package var limit = Int.max

    package init() {}
}
