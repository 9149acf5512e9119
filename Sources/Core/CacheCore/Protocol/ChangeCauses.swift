// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
package import SynclinePrimitives

/// A kind of change, by the name of its keyspace event in Redis. Messages have its number, so new ones go at the end.
package enum ChangeCause: UInt8, Sendable, CaseIterable {
    case expired, evicted
    case set, incrby, incrbyfloat, append, setrange, setbit, pfadd
    case hset, hincrby, hincrbyfloat, hdel
    case sadd, srem, spop
    case zadd, zincr, zrem, zpopmin, zpopmax, zremrangebyrank, zremrangebyscore, zremrangebylex
    case lpush, rpush, linsert, lset, lpop, rpop, lrem, ltrim
    case xadd, xdel, xtrim, xsetid, xgroupCreate, xgroupSetid, xgroupCreateconsumer, xgroupDelconsumer, xgroupDestroy
    case expire, persist, del
    case new, renameFrom, renameTo, moveFrom, moveTo, copyTo
    case sinterstore, sunionstore, sdiffstore, zinterstore, zunionstore, zdiffstore, zrangestore
    case georadiusstore, geosearchstore
    /// It stands for the events of a transaction that had too many.
    case lost

    package var name: String {
        let name = "\(self)"
        let separator = name.hasPrefix("xgroup") ? "-" : "_"
        return name.map { $0.isUppercase ? separator + $0.lowercased() : String($0) }.joined()
    }

    /// The order in which Redis gives the events of one command.
    fileprivate static let inOrder: [ChangeCause] = [.expired, .new] + allCases.filter { $0 != .expired && $0 != .new }
}

/// The events that one command has given for a key.
package struct ChangeCauses: OptionSet, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    @inline(__always) package init(_ cause: ChangeCause?) { rawValue = cause.map { 1 << $0.rawValue } ?? 0 }

    /// What can be said of a change whose operation is not known.
    init(of effect: CacheEffect) {
        switch effect {
        case .store(_, let end): self = Self.ofSet(expires: end != 0)
        case .remove: self.init(.del)
        case .none, .edit: self = []
        }
    }

    /// The events of an operation that has changed its key, except for those that `meeting` adds.
    /// - Parameter sideEffects: What only the edits of a collection have shown.
    package init(of operation: CacheOperation, leavesKey: Bool, sideEffects: ChangeCauses = []) {
        self = leavesKey || operation.isOfCollection ? operation.causes : []
        if !leavesKey { insert(Self(.del)) }
        formUnion(contains(Self(.xadd)) ? sideEffects : sideEffects.subtracting(Self(.xtrim)))
    }

    init(sideEffectsOf edits: [CollectionEdit], inverses: [CollectionEdit]) {
        // A read or a claim by a new consumer ends with its creation.
        self = Self(inverses.last?.removesConsumer == true ? .xgroupCreateconsumer : nil)
        if edits.contains(where: \.removesRanks) { insert(Self(.xtrim)) }
    }

    /// Returns nil unless Redis gives an event for the operation although it has changed nothing.
    package init?(ofIdle operation: CacheOperation, answer: CacheAnswer, hasKey: Bool) {
        guard hasKey, operation.isAnnouncedWhenIdle else { return nil }
        switch answer {
        case .refused, .collection(.refused, _): return nil
        default: self = operation.causes
        }
    }

    static func ofSet(expires: Bool) -> ChangeCauses { Self(.set).union(Self(expires ? .expire : nil)) }

    package var all: [ChangeCause] { ChangeCause.inOrder.filter { contains(Self($0)) } }

    /// Returns the events as they are if the key did not exist.
    package var creating: ChangeCauses { isEmpty || contains(Self(.del)) ? [] : union(Self(.new)) }

    /// Returns the events together with those that follow from what the key had.
    func meeting(_ old: CacheCurrent?, at now: UInt64) -> ChangeCauses {
        guard let old, old.value != nil else { return creating }
        guard old.isExpired(now) else { return self }
        return contains(Self(.del)) ? Self(.expired) : creating.union(Self(.expired))
    }
}

extension [ChangeCauses] {
    /// Only a key's first event meets what the key had.
    func meeting(_ old: CacheCurrent?, at now: UInt64) -> [ChangeCauses] {
        first.map { [$0.meeting(old, at: now)] + dropFirst() } ?? []
    }
}

/// A key that has changed. Some changes, such as an acknowledgement in a stream, have no event.
package struct ChangedKey: Sendable, Equatable {
    package let key: CacheKey
    package var causes: ChangeCauses

    package init(_ key: CacheKey, causes: ChangeCauses = []) {
        self.key = key
        self.causes = causes
    }
}

extension [ChangedKey] {
    /// Adds one change for each command, and one without an event if there is none.
    mutating func append(_ key: CacheKey, causes: [ChangeCauses]) {
        if causes.isEmpty { append(ChangedKey(key)) }
        for one in causes { append(ChangedKey(key, causes: one)) }
    }

    mutating func append(_ key: CacheKey, causes: [ChangeCauses], meeting old: CacheCurrent, at now: UInt64) {
        let first = count
        append(key, causes: causes)
        if !causes.isEmpty { self[first].causes = causes[0].meeting(old, at: now) }
    }
}

extension ByteReader {
    mutating func events() throws(DecodingError) -> [ChangeCauses] { try list(limit: EventLog.limit, "events") }
}

extension ChangeCauses: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { rawValue = try reader.read() }
}

extension WritePayload {
    var isAnnouncedWhenIdle: Bool { !events.isEmpty || operations.contains(where: \.isAnnouncedWhenIdle) }
}

extension CacheOperation {
    /// Whether Redis gives its event for any key that exists, as for an `LTRIM` that removes nothing.
    var isAnnouncedWhenIdle: Bool {
        guard case .collection(let operation) = self else {
            if case .append = self { return true } else { return false }
        }
        switch operation.action {
        case .trim, .replace, .add, .addDecimal: return true
        case .put(_, let replaces): return replaces && operation.type == .hash
        default: return false
        }
    }

    @inline(__always) fileprivate var causes: ChangeCauses {
        switch self {
        case .set(_, let expiry, _, _): .ofSet(expires: expiry.setsMoment)
        case .remove: ChangeCauses(.del)
        case .expire(let expiry, _, _): ChangeCauses(expiry.setsMoment ? .expire : .persist)
        case .add: ChangeCauses(.incrby)
        case .addDecimal: ChangeCauses(.incrbyfloat)
        case .append: ChangeCauses(.append)
        case .setRange: ChangeCauses(.setrange)
        case .bitField: ChangeCauses(.setbit)
        case .raise: ChangeCauses(.pfadd)
        case .collection(let operation): ChangeCauses(operation.cause)
        case .setCollection(let value, _): ChangeCauses(value.type.causes.added)
        }
    }
}

extension CollectionType {
    fileprivate var causes: (added: ChangeCause, removed: ChangeCause) {
        switch self {
        case .hash: (.hset, .hdel)
        case .set: (.sadd, .srem)
        case .sortedSet: (.zadd, .zrem)
        case .list: (.rpush, .lrem)
        case .stream: (.xadd, .xdel)
        }
    }
}

extension CollectionOperation {
    fileprivate var cause: ChangeCause? {
        switch action {
        case .score(_, let options) where options.contains(.increments): .zincr
        case .push(_, atHead: true, _): .lpush
        case .put, .score, .push, .append, .extend: type.causes.added
        case .remove(let selection, _) where type == .list: selection.isReversed ? .rpop : .lpop
        case .remove(let selection, _) where type == .sortedSet: selection.cause
        case .delete, .removeEqual, .remove: type.causes.removed
        case .sample: .spop
        case .add: .hincrby
        case .addDecimal: .hincrbyfloat
        case .trim: .ltrim
        case .replace: .lset
        case .insert: .linsert
        case .shorten: .xtrim
        case .setID: .xsetid
        case .group(_, .create): .xgroupCreate
        case .group(_, .move): .xgroupSetid
        case .group(_, .addConsumer): .xgroupCreateconsumer
        case .group(_, .removeConsumer): .xgroupDelconsumer
        case .group(_, .destroy): .xgroupDestroy
        case .group, .count, .read, .countSelected, .values, .lengths, .scan, .rank, .positions, .lastID, .describe: nil
        }
    }
}

extension Selection {
    /// Only a pop has a limit.
    fileprivate var cause: ChangeCause {
        switch bounds {
        case .ranks: limit < 0 ? .zremrangebyrank : isReversed ? .zpopmax : .zpopmin
        case .keys: .zremrangebyscore
        case .names: .zremrangebylex
        }
    }
}
