// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension CacheCommand: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .write(let key, let payload):
            writer.put(Byte(payload.isExtended ? 29 : 1), key)
            writer.put(payload.earlier, payload.operation, payload.data, payload.token)
            if payload.isExtended { payload.encodeExtension(into: &writer) }
        case .persist(let entries): writer.put(Byte(2), entries)
        case .expire(let entries): writer.put(Byte(3), entries)
        case .removeAll(.zero): writer.u8(4)
        case .flushed(let entries): writer.put(Byte(5), entries)
        case .join(let member): writer.put(Byte(6), member)
        case .remove(let member): writer.put(Byte(7), member)
        case .released(let entries): writer.put(Byte(8), entries)
        case .backingStoreChanged(let mark): writer.put(Byte(9), mark)
        case .backingStoreCleared(let version): writer.put(Byte(10), version)
        case .backingStoreFenced(let mark): writer.put(Byte(11), mark)
        case .commit(.commit(let part)): writer.put(Byte(12), part)
        case .commit(.prepare(let id, let decider, let part)): writer.put(Byte(13), id, decider, part)
        case .commit(.decide(let id, let others, let part)): writer.put(Byte(14), id, others, part)
        case .commit(.finish(let id, let isCommitted)): writer.put(Byte(15), id, isCommitted)
        case .commit(.abandon(let id)): writer.put(Byte(16), id)
        case .commit(.forget(let ids)): writer.put(Byte(17), ids)
        case .commit(.refuse(let refusal)): writer.put(Byte(18), refusal)
        case .sets(let sets): writer.put(Byte(19), sets)
        case .evict(let entries): writer.put(Byte(20), entries)
        case .removeAll(let databases): writer.put(Byte(21), databases)
        case .stand(let member, let isCandidate): writer.put(Byte(22), member, isCandidate)
        case .choose(let member, let choice): writer.put(Byte(25), member, choice)
        case .undo(let change): writer.put(Byte(23), change)
        case .commit(.piece(let id, let piece, let part)): writer.put(Byte(24), id, piece, part)
        case .slot(let command): writer.put(Byte(26), command)
        case .effects(let sets): writer.put(Byte(28), sets)
        case .commit(.redirect(let place)): writer.put(Byte(27), place)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case let tag where tag == 1 || tag == 29:
            let key: CacheKey = try reader.read()
            let earlier: [CacheOperation] = try reader.earlier()
            let payload = try WritePayload(
                earlier: earlier,
                reader.read(),
                data: reader.read(),
                token: reader.token(after: earlier)
            )
            self = .write(key, tag == 1 ? payload : try payload.extended(from: &reader))
        case 2: self = try .persist(reader.list(limit: Self.maxBatch, "cache entries"))
        case 3: self = try .expire(reader.list(limit: Self.maxBatch, "cache entries"))
        case 4: self = .removeAll(.zero)
        case 5: self = try .flushed(reader.list(limit: Self.maxBatch, "cache entries"))
        case 6: self = try .join(reader.read())
        case 7: self = try .remove(reader.read())
        case 8: self = try .released(reader.list(limit: Self.maxBatch, "cache entries"))
        case 9: self = try .backingStoreChanged(reader.read())
        case 10: self = try .backingStoreCleared(reader.read())
        case 11: self = try .backingStoreFenced(reader.read())
        case 12: self = try .commit(.commit(reader.read()))
        case 13: self = try .commit(.prepare(reader.read(), decider: reader.read(), reader.read()))
        case 14: self = try .commit(.decide(reader.read(), others: reader.perKey(), reader.read()))
        case 15: self = try .commit(.finish(reader.read(), isCommitted: reader.read()))
        case 16: self = try .commit(.abandon(reader.read()))
        case 17: self = try .commit(.forget(reader.list(limit: Self.maxBatch, "commits")))
        case 18: self = try .commit(.refuse(reader.read()))
        case 19: self = try .sets(reader.read())
        case 20: self = try .evict(reader.list(limit: Self.maxBatch, "cache entries"))
        case 21: self = try .removeAll(reader.read())
        case 22: self = try .stand(reader.read(), isCandidate: reader.read())
        case 23: self = try .undo(reader.read())
        case 24: self = try .commit(.piece(reader.read(), reader.read(), reader.read()))
        case 25: self = try .choose(reader.read(), reader.read())
        case 26: self = try .slot(reader.read())
        case 27: self = try .commit(.redirect(reader.read()))
        case 28: self = try .effects(reader.list(limit: Self.maxBatch, "write sets"))
        case let tag: throw .unknownTag(what: "cache command", value: UInt64(tag))
        }
    }
}

extension CacheResponse: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .written(let answer, let version, let earlier): writer.put(Byte(1), answer, version, earlier)
        case .done: writer.u8(2)
        case .commit(let answer): writer.put(Byte(3), answer)
        case .finished(let id): writer.put(Byte(4), id)
        case .setsDone(let skipped): writer.put(Byte(6), skipped)
        case .slot(let answer): writer.put(Byte(7), answer)
        case .cleared(let tally): writer.put(Byte(8), tally)
        case .ran(let answer): writer.put(Byte(9), Blob(answer))
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .written(reader.read(), reader.read(), earlier: reader.earlier())
        case 2: self = .done
        case 3: self = try .commit(reader.read())
        case 4: self = try .finished(reader.read())
        case 6: self = try .setsDone(skipped: reader.list(limit: CacheCommand.maxBatch, "sets"))
        case 7: self = try .slot(reader.read())
        case 8: self = try .cleared(reader.read())
        case 9: self = try .ran(reader.batchAnswer())
        case let tag: throw .unknownTag(what: "cache response", value: UInt64(tag))
        }
    }
}

extension CacheKeyData: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(key, data) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        key = try reader.read()
        data = try reader.read()
    }
}

extension CacheKeyVersion: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(key, version) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        key = try reader.read()
        version = try reader.read()
    }
}
