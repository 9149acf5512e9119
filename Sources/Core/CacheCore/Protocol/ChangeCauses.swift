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

    package var name: String {
        let name = "\(self)".lowercased()
        return name.hasPrefix("xgroup") ? "xgroup-" + name.dropFirst(6) : name
    }
}

/// The kinds of change that one commit has made to a key.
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

    static func ofSet(expires: Bool) -> ChangeCauses { Self(.set).union(Self(expires ? .expire : nil)) }

    package var all: [ChangeCause] { ChangeCause.allCases.filter { contains(Self($0)) } }

    /// A read or a claim by a new consumer ends with its creation.
    mutating func note(inverses: [CollectionEdit]) {
        if inverses.last?.removesConsumer == true { formUnion(Self(.xgroupCreateconsumer)) }
    }

    /// Adds what an operation has done. The last word on whether the key exists must be the true one.
    /// - Parameter hadLapsed: Whether the operation has met a value whose time had come.
    @inline(__always) mutating func note(_ operation: CacheOperation, leavesKey: Bool, hadLapsed: Bool) {
        if hadLapsed { formUnion(Self(.expired)) }
        if leavesKey {
            self = subtracting(Self(.del)).union(operation.causes)
        } else if !hadLapsed {
            self = union(operation.isOfCollection ? operation.causes : []).union(Self(.del))
        }
    }
}

/// A key that has changed. Some changes, such as an acknowledgement in a stream, have no event.
package struct ChangedKey: Sendable, Equatable {
    package let key: CacheKey
    package let causes: ChangeCauses

    package init(_ key: CacheKey, causes: ChangeCauses = []) {
        self.key = key
        self.causes = causes
    }
}

extension ChangeCauses: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(rawValue) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { rawValue = try reader.read() }
}

extension CacheOperation {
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
