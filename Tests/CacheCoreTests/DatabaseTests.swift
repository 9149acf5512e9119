// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("Databases")
struct DatabaseTests {
    private func reread<Value: ByteCodable>(_ value: Value) throws -> (value: Value, bytes: [UInt8]) {
        var writer = ByteWriter()
        writer.put(value)
        var reader = ByteReader(writer.bytes)
        return (try reader.read(), writer.bytes)
    }

    @Test("the history of transactions loses the keys of an emptied database, and only those")
    func history() {
        var (state, effects) = (CacheState(isWrittenBack: false), CacheEffects())
        let keys = [CacheKey("a"), CacheKey([1], in: CacheDatabase.all[1])]
        state.beginHistory(after: .zero, hasGap: false)
        state.history?.append(
            .init(
                id: TransactionID(origin: 1, number: 1),
                partners: [],
                undo: keys.map { KeyChange(key: $0, effect: .remove) }
            )
        )
        #expect(state.hasDatabases)
        _ = state.apply(.removeAll(DatabaseSet(rawValue: 2)), index: LogIndex(5), stamp: 0, into: &effects)
        #expect(state.history?.keys == [keys[0]] && !state.hasDatabases)
    }

    @Test("a key keeps its name and its database, even if the name looks like a key of another")
    func marks() throws {
        let stem: [UInt8] = [0xff, 0x8e, 0x53, 0xc1, 0xd7, 0xa4, 0xf9]
        let longest = [UInt8](repeating: 1, count: CacheLimits.keyBytes)
        let plain: [[UInt8]] = [[], [7], stem, stem + [0x70], longest]
        let marked: [[UInt8]] = [stem + [0x61, 7], stem + [0x60], stem + [0x6f]]
        #expect(plain.map { CacheKey($0, in: .zero).bytes } == plain)
        #expect(CacheKey([7], in: CacheDatabase.all[1]).bytes == marked[0])
        for database in CacheDatabase.all {
            for name in plain + marked {
                let key = try reread(CacheKey(name, in: database)).value
                #expect(key.name == name && key.database == database)
            }
            #expect(throws: DecodingError.limitExceeded(what: "key")) {
                try reread(CacheKey(longest + [1], in: database))
            }
        }
        #expect([-1, 15, 16].map { CacheDatabase($0)?.number } == [nil, 15, nil])
    }

    @Test("a clearing hides only its own database in Redis, and one of database 0 keeps the released form")
    func clearings() throws {
        var clearings = Clearings()
        clearings.begin(.zero, at: 5)
        #expect(try reread(clearings).bytes == [5, 1] && clearings.digest == StableHash.combine(5, 1))
        clearings.begin(DatabaseSet(rawValue: 2), at: 9)
        #expect(clearings.oldest?.index == 5 && clearings.oldest?.databases == .zero)
        clearings.end(5)
        let copy = try reread(clearings).value
        #expect(copy.pending.rawValue == 2 && copy.digest == clearings.digest)
        let hidden = (0...2).map { database in
            (0...UInt64(20)).last { copy.covers(CacheVersion(index: $0), of: CacheKey("k", in: database)) }
        }
        #expect(hidden == [5, 9, nil])
        clearings.end(9)
        #expect(clearings.pending.isEmpty && clearings.digest != StableHash.combine(5, 0))
    }
}
