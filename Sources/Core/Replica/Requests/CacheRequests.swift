// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives

/// What a node asks of a shard's cache beside the protocol itself.
package enum CacheQuery: Sendable, Equatable {
    /// To the system shard: prolong this member's lease, or take it in.
    case lease(CacheMember, LeaseChoice = .first)
    /// To the system shard: a member that renews its lease and does not answer a home.
    case suspect(CacheMember)
    /// Keys of the shard, those that have lapsed included until they are removed.
    case count(CacheDatabase)
    /// - Parameter cursor: zero begins; below two to the power of `cursorBits`.
    /// - Parameter slot: nil for the slot that has the shard's own number.
    case scan(cursor: UInt64, count: UInt32, in: CacheDatabase = .zero, only: KeyType? = nil, slot: Int? = nil)
    /// FLUSHALL or FLUSHDB, for this shard.
    case removeAll(DatabaseSet)
    /// The steps before and behind `removeAll` if keys lie in several shards. The flush has a random number.
    case beginFlush(UInt64)
    case endFlush(UInt64)
    /// Answered once the backing store (Redis) has this version of the key, or a later one.
    case stored(CacheKey, CacheVersion)
    /// To the system shard: the asker's own member has released everything, and its lease with it.
    case leave(CacheMember)
    /// The question to the system shard which node is named, with the asker's word on whether it may be.
    case naming(CacheMember, isCandidate: Bool)
    /// What the leader's replica has under these keys, as far as their values fit into so many bytes.
    case peek([CacheKey], maxBytes: UInt64)
    /// A question about a collection. If the asker's replica is behind, it is sent a heartbeat before the answer.
    indirect case consult(Consultation, isBehind: Bool)
    /// The two requests of a slot's source to its target.
    case mayTake(slot: Int)
    indirect case take(SlotPiece)

    /// Cursors from here on walk the backing store, with Redis as backing store.
    package static let backingStoreCursor: UInt64 = 1 << UInt64(CacheStore.cursorBits)
    /// All cursors are below two to this.
    package static let cursorBits = CacheStore.cursorBits + 1
    package static let maxScanCount: UInt32 = 10_000
}

package enum CacheInformation: Sendable, Equatable {
    /// To `lease`. Not granted: ask again, as the member that the node is by then.
    case lease(LeaseVerdict, CacheView)
    case count(UInt64)
    case page([CacheKey], next: UInt64)
    case done
    indirect case commit(TransactionAnswer)
    /// The answer to `naming` from rule set 9 on, with the version of its view.
    indirect case naming(Naming, version: UInt64)
    /// The answer to `peek`, with nil for a key that has to be read in the usual way.
    case peeked([LineData?])
    /// The answer to `consult`, or nil if the version or the copy is gone.
    indirect case consulted(HomeFinding?)
    case slot(SlotAnswer)
    /// The answer to `scan` if another shard has the keys at the cursor.
    indirect case moved(SlotPlace)
    indirect case tally(ShardTally)
    indirect case figures(KeyFigures, ShardTally)
}

extension CacheQuery: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .lease(let member, .first): writer.put(Byte(1), member)
        case .lease(let member, let choice): writer.put(Byte(15), member, choice)
        case .suspect(let member): writer.put(Byte(2), member)
        case .count(let database): writer.put(Byte(19), database)
        case .scan(let cursor, let count, let database, let type, let slot?):
            writer.put(Byte(18), cursor, UInt64(count))
            writer.put(database, type, UInt64(slot))
        case .scan(let cursor, let count, let database, let type, nil):
            writer.put(Byte(type != nil ? 14 : database == .zero ? 4 : 9), cursor)
            writer.u32(count)
            if let type { writer.put(database, type) } else if database != .zero { writer.put(database) }
        case .removeAll(.zero): writer.u8(5)
        case .removeAll(let databases): writer.put(Byte(10), databases)
        case .stored(let key, let version): writer.put(Byte(6), key, version)
        case .leave(let member): writer.put(Byte(7), member)
        case .naming(let member, let isCandidate): writer.put(Byte(11), member, isCandidate)
        case .peek(let keys, let maxBytes): writer.put(Byte(12), keys, maxBytes)
        case .consult(let question, let isBehind): writer.put(Byte(13), question, isBehind)
        case .mayTake(let slot): writer.put(Byte(16), UInt64(slot))
        case .take(let piece): writer.put(Byte(17), piece)
        case .beginFlush(let flush): writer.put(Byte(20), Fixed(flush))
        case .endFlush(let flush): writer.put(Byte(21), Fixed(flush))
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .lease(reader.read())
        case 2: self = try .suspect(reader.read())
        case let tag where tag == 4 || tag == 9 || tag == 14:
            let cursor = try reader.varint()
            let count = try reader.u32()
            guard count <= Self.maxScanCount else { throw .limitExceeded(what: "scanned keys") }
            self = .scan(
                cursor: cursor,
                count: count,
                in: tag == 4 ? .zero : try reader.read(),
                only: tag == 14 ? try KeyType(decoding: &reader) : nil
            )
        case 5: self = .removeAll(.zero)
        case 6: self = try .stored(reader.read(), reader.read())
        case 7: self = try .leave(reader.read())
        case 10: self = try .removeAll(reader.read())
        case 11: self = try .naming(reader.read(), isCandidate: reader.read())
        case 12: self = try .peek(reader.list(limit: EntrySize.largest.keys, "keys"), maxBytes: reader.read())
        case 13: self = try .consult(reader.read(), isBehind: reader.read())
        case 15: self = try .lease(reader.read(), reader.read())
        case 16: self = try .mayTake(slot: reader.count(limit: Int(UInt16.max), "slot"))
        case 17: self = try .take(reader.read())
        case 18:
            self = try .scan(
                cursor: reader.read(),
                count: UInt32(reader.count(limit: Int(Self.maxScanCount), "scanned keys")),
                in: reader.read(),
                only: reader.read(),
                slot: reader.count(limit: Int(UInt16.max), "slot")
            )
        case 19: self = try .count(reader.read())
        case 20: self = try .beginFlush(reader.u64())
        case 21: self = try .endFlush(reader.u64())
        case let tag: throw .unknownTag(what: "cache inquiry", value: UInt64(tag))
        }
    }
}

extension CacheInformation: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .lease(let verdict, let view): writer.put(Byte(1), verdict, view)
        case .count(let count): writer.put(Byte(2), count)
        case .page(let keys, let next): writer.put(Byte(3), keys, next)
        case .done: writer.u8(4)
        case .commit(let answer): writer.put(Byte(5), answer)
        case .naming(let naming, let version): writer.put(Byte(6), naming, version)
        case .peeked(let values): writer.put(Byte(7), values)
        case .consulted(let finding): writer.put(Byte(8), finding)
        case .slot(let answer): writer.put(Byte(9), answer)
        case .moved(let place): writer.put(Byte(10), place)
        case .tally(let tally): writer.put(Byte(11), tally)
        case .figures(let figures, let tally): writer.put(Byte(12), figures, tally)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .lease(reader.read(), reader.read())
        case 2: self = try .count(reader.read())
        case 3: self = try .page(reader.elements(), next: reader.read())
        case 4: self = .done
        case 5: self = try .commit(reader.read())
        case 6: self = try .naming(reader.read(), version: reader.read())
        case 7: self = try .peeked(reader.list(limit: EntrySize.largest.keys, "keys"))
        case 8: self = try .consulted(reader.read())
        case 9: self = try .slot(reader.read())
        case 10: self = try .moved(reader.read())
        case 11: self = try .tally(reader.read())
        case 12: self = try .figures(reader.read(), reader.read())
        case let tag: throw .unknownTag(what: "cache information", value: UInt64(tag))
        }
    }
}

extension LineInspection: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(state, version)
        writer.varint(leaseRemaining.map { $0 &+ 1 } ?? 0)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        state = try reader.read()
        version = try reader.read()
        let left = try reader.varint()
        leaseRemaining = left == 0 ? nil : left - 1
    }
}
