// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What a shard's replicas know of transactions that span shards and have not ended.
package struct TransactionLedger: Sendable {
    /// No transaction of an origin up to this number can be decided here any more.
    struct Bar: Sendable {
        var number: UInt64
        var stamp: UInt64
    }

    struct Tables: Sendable {
        var prepared = OrderedMap<TransactionID, PreparedTransaction>()
        /// The transactions that are done, each with the shards that may not have finished them yet.
        var decided = OrderedMap<TransactionID, [ShardID]>()
        var barred = OrderedMap<UInt64, Bar>()
        var growth = 0
    }

    /// A bar lasts so many milliseconds of cluster time, which is far longer than any request travels.
    static let barLifetime: UInt64 = 3_600_000

    /// It has one element from the first transaction on. Every step of a home copies the ledger, which thus costs one
    /// word.
    private var storage: [Tables] = []

    package init() {}

    var tables: Tables {
        get { storage.first ?? Tables() }
        _modify {
            markUsed()
            yield &storage[0]
        }
    }

    /// A shard that has never seen a transaction has no tables in its snapshots.
    package var isUnused: Bool { storage.isEmpty }

    mutating func markUsed() { if storage.isEmpty { storage = [Tables()] } }

    package var preparedCount: Int { tables.prepared.count }

    /// Each prepared transaction, with the shard that knows whether it counts.
    package var deciders: [(id: TransactionID, shard: ShardID)] { tables.prepared.map { ($0.key, $0.value.decider) } }

    /// The index of the first entry whose transaction is still prepared.
    package var oldestPrepared: UInt64? { tables.prepared.values.lazy.map(\.pieces[0].version.index).min() }

    /// The bytes that the prepared transactions will add to the store.
    package var growth: Int { isUnused ? 0 : storage[0].growth }

    package var decidedCount: Int { tables.decided.count }

    package func isPrepared(_ id: TransactionID) -> Bool { tables.prepared[id] != nil }

    package func isDecided(_ id: TransactionID) -> Bool { tables.decided[id] != nil }

    /// Whether keys will get this version once their transaction is finished.
    package func isPending(_ version: CacheVersion) -> Bool {
        !isUnused && tables.prepared.contains { $0.value.pieces.contains { $0.version == version } }
    }

    /// The most prepared transactions among which a peek looks for its key.
    private static let peekedTransactions = 64

    /// Returns what a prepared transaction would make of the key.
    package func preparedChange(of key: CacheKey, in store: CacheStore) -> (id: TransactionID, value: CacheCurrent)? {
        for (id, prepared) in tables.prepared.prefix(Self.peekedTransactions) {
            if let value = prepared.value(of: key, in: store) { return (id, value) }
        }
        return nil
    }

    func isBarred(_ id: TransactionID) -> Bool { tables.barred[id.origin].map { id.number <= $0.number } ?? false }

    mutating func bar(_ id: TransactionID, stamp: UInt64) {
        for (origin, bar) in tables.barred where bar.stamp &+ Self.barLifetime < stamp { tables.barred[origin] = nil }
        let number = max(id.number, tables.barred[id.origin]?.number ?? 0)
        tables.barred[id.origin] = Bar(number: number, stamp: stamp)
    }

    /// The values are left out, since the store's digest covers them once they count.
    var digest: UInt64 {
        var hash: UInt64 = 0
        func add(_ one: UInt64, _ other: UInt64) { hash = StableHash.combine(hash, StableHash.combine(one, other)) }
        for (id, prepared) in tables.prepared {
            add(id.origin, id.number)
            for piece in prepared.pieces { add(piece.version.index, UInt64(piece.changes.count)) }
        }
        for (id, others) in tables.decided { add(id.origin, id.number &+ UInt64(others.count) << 48) }
        for (origin, bar) in tables.barred { add(origin, bar.number) }
        return hash
    }
}

extension TransactionLedger: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.varint(UInt64(preparedCount))
        for (id, prepared) in tables.prepared { writer.put(id, prepared) }
        writer.varint(UInt64(decidedCount))
        for (id, others) in tables.decided { writer.put(id, others) }
        writer.varint(UInt64(tables.barred.count))
        for (origin, bar) in tables.barred { writer.put(origin, bar.number, bar.stamp) }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        tables.prepared = try reader.table { reader throws(DecodingError) in try reader.read() }
        tables.decided = try reader.table { reader throws(DecodingError) in try reader.perKey() }
        tables.barred = try reader.table { reader throws(DecodingError) in
            try Bar(number: reader.read(), stamp: reader.read())
        }
    }
}

extension KeyChange: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch effect {
        case .none: writer.put(key, Byte(0))
        case .store(let value, let expiresAt): writer.put(key, Byte(1), Blob(value), expiresAt)
        case .remove: writer.put(key, Byte(2))
        case .edit(let change): writer.put(key, Byte(3), change)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        key = try reader.read()
        switch try reader.u8() {
        case 0: effect = .none
        case 1: effect = try .store(reader.cacheValue(), expiresAt: reader.read())
        case 2: effect = .remove
        case 3: effect = try .edit(reader.read())
        case let tag: throw .unknownTag(what: "prepared change", value: UInt64(tag))
        }
    }
}

extension ByteReader {
    mutating func table<Key: ByteCodable & Comparable, Value>(
        _ value: (inout ByteReader) throws(DecodingError) -> Value
    ) throws(DecodingError) -> OrderedMap<Key, Value> {
        var table = OrderedMap<Key, Value>()
        for _ in 0..<(try count(limit: remaining, "commits")) {
            let key: Key = try read()
            if let last = table.last, last.key >= key { throw .invalidValue(what: "order of commits") }
            table[key] = try value(&self)
        }
        return table
    }
}
