// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension CacheDurability: ByteCodable {}
extension LineState: ByteCodable {}

extension LineData: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        if let collection {
            writer.put(Byte(2), collection, version)
        } else {
            writer.put(value.map(Blob.init), version)
        }
        writer.varint(remaining.map { $0 &+ 1 } ?? 0)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 0: value = nil
        case 1: value = try reader.cacheValue()
        case 2:
            value = []
            collection = try CacheCollection(decoding: &reader)
        case let tag: throw .unknownTag(what: "line", value: UInt64(tag))
        }
        version = try reader.read()
        let raw = try reader.varint()
        remaining = raw == 0 ? nil : raw - 1
    }
}

extension LineGrant: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(gid, Byte(state.rawValue | (isSilent ? 0x10 : 0))) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let gid = try reader.varint()
        let raw = try reader.u8()
        guard raw & 0xe0 == 0, let state = LineState(rawValue: raw & 0x0f) else {
            throw .unknownTag(what: "line state", value: UInt64(raw))
        }
        self.init(gid: gid, state: state, isSilent: raw & 0x10 != 0)
    }
}

extension CacheWrite: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(Fixed(id.origin), id.number, floor, payload.earlier, payload.operation)
        writer.put(durability, held, gid, payload.data, payload.token)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        id = try RequestID(origin: reader.u64(), number: reader.read())
        floor = try reader.read()
        let earlier: [CacheOperation] = try reader.earlier()
        let operation: CacheOperation = try reader.read()
        durability = try reader.read()
        held = try reader.read()
        gid = try reader.read()
        payload = try WritePayload(
            earlier: earlier,
            operation,
            data: reader.read(),
            token: reader.token(after: earlier)
        )
    }
}

extension HomeRequest: ByteCodable {
    /// One message carries at most this many hints.
    package static let maxHints = 1_024

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .read(let key, let number, nil): writer.put(Byte(1), key, number)
        case .read(let key, let number, let stored?): writer.put(Byte(12), key, number, stored)
        case .write(let key, let write):
            writer.put(Byte(write.payload.isExtended ? 22 : 2), key, write)
            if write.payload.isExtended { write.payload.encodeExtension(into: &writer) }
        case .hints(let hints):
            writer.put(Byte(3), UInt64(hints.count))
            for (key, gid) in hints { writer.put(key, gid) }
        case .put(let key, let gid, let reason, let data): writer.put(Byte(4), key, gid, reason, data)
        case .ack(let key, let gid, let data, let isKept): writer.put(Byte(5), key, gid, data, isKept)
        case .synchronised(let view, 0, nil): writer.put(Byte(6), view)
        case .sets(let sets): writer.put(Byte(7), sets)
        case .synchronised(let view, let policies, nil): writer.put(Byte(8), view, Fixed(policies))
        case .uses(let tags): writer.put(Byte(9), tags)
        case .batch(let batch): writer.put(Byte(21), batch)
        case .subscribe(let subscription): writer.put(Byte(20), subscription)
        case .synchronised(let view, let policies, let terms?): writer.put(Byte(11), view, Fixed(policies), terms)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .read(reader.read(), number: reader.read())
        case 2: self = try .write(reader.read(), reader.read())
        case 3:
            var hints: [(CacheKey, UInt64)] = []
            for _ in 0..<(try reader.count(limit: Self.maxHints, "hints")) {
                hints.append(try (reader.read(), reader.read()))
            }
            self = .hints(hints)
        case 4: self = try .put(reader.read(), gid: reader.read(), reader.read(), reader.read())
        case 5: self = try .ack(reader.read(), gid: reader.read(), data: reader.read(), isKept: reader.read())
        case 6: self = try .synchronised(view: reader.read())
        case 7: self = try .sets(reader.list(limit: CacheCommand.maxBatch, "sets"))
        case 8: self = try .synchronised(view: reader.read(), policies: reader.u64())
        case 9: self = try .uses(reader.list(limit: RecentHits.capacity, "uses"))
        case 21: self = try .batch(reader.read())
        case 20: self = try .subscribe(reader.read())
        case 22:
            let key: CacheKey = try reader.read()
            var write: CacheWrite = try reader.read()
            write.payload = try write.payload.extended(from: &reader)
            self = .write(key, write)
        case 11:
            self = try .synchronised(view: reader.read(), policies: reader.u64(), terms: StoreTerms(decoding: &reader))
        case 12: self = try .read(reader.read(), number: reader.read(), stored: CacheVersion(decoding: &reader))
        case let tag: throw .unknownTag(what: "cache request", value: UInt64(tag))
        }
    }
}

extension CacheNotice: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .data(let key, let number, let grant, let data): writer.put(Byte(1), key, number, grant, data)
        case .written(let key, let number, let grant, let answer, let version, let earlier, let data):
            writer.put(Byte(2), key, number, grant)
            writer.put(answer, version, earlier, data)
        case .invalidate(let key, let gid): writer.put(Byte(3), key, gid)
        case .recall(let key, let gid, let toShared, let version): writer.put(Byte(4), key, gid, toShared, version)
        case .putDone(let key, let gid, let version, let isStored): writer.put(Byte(5), key, gid, version, isStored)
        case .synchronise(let view): writer.put(Byte(6), view)
        case .refused(let key, let number, let isWrite, let refusal): writer.put(Byte(7), key, number, isWrite, refusal)
        case .setsDone(let numbers, let version): writer.put(Byte(8), numbers, version)
        case .ran(let number, let answer): writer.put(Byte(21), number, answer.map(Blob.init))
        case .changes(let report) where report.since != nil || report.through != nil:
            writer.put(Byte(22), report, report.causes, report.since, report.through)
        case .changes(let report) where report.causes.isEmpty: writer.put(Byte(9), report)
        case .changes(let report): writer.put(Byte(20), report, report.causes)
        case .stored(let key, let number, let grant, let data): writer.put(Byte(10), key, number, grant, data)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let tag = try reader.u8()
        switch tag {
        case 6: self = try .synchronise(view: reader.read())
        case 8: self = try .setsDone(reader.list(limit: CacheCommand.maxBatch, "sets"), reader.read())
        case 9: self = try .changes(reader.read())
        case 21: self = try .ran(number: reader.read(), reader.bool() ? reader.batchAnswer() : nil)
        case 20, 22:
            var report: ChangeReport = try reader.read()
            report.causes = try reader.list(limit: report.keys.count, "causes")
            if tag == 22 { (report.since, report.through) = try (reader.read(), reader.read()) }
            self = .changes(report)
        default: try self.init(tag, &reader)
        }
    }

    private init(_ tag: UInt8, _ reader: inout ByteReader) throws(DecodingError) {
        let key: CacheKey = try reader.read()
        switch tag {
        case 1: self = try .data(key, number: reader.read(), reader.read(), reader.read())
        case 2:
            self = try .written(
                key,
                number: reader.read(),
                reader.read(),
                reader.read(),
                reader.read(),
                earlier: reader.earlier(),
                data: reader.read()
            )
        case 3: self = try .invalidate(key, gid: reader.read())
        case 4: self = try .recall(key, gid: reader.read(), toShared: reader.read(), reader.read())
        case 5: self = try .putDone(key, gid: reader.read(), reader.read(), isStored: reader.read())
        case 7: self = try .refused(key, number: reader.read(), isWrite: reader.read(), reader.read())
        case 10: self = try .stored(key, number: reader.read(), reader.read(), reader.read())
        default: throw .unknownTag(what: "cache notice", value: UInt64(tag))
        }
    }
}

extension HomeRefusal: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .busy(let reason): writer.put(Byte(1), reason)
        case .backingStoreDown(let reason): writer.put(Byte(2), reason)
        case .moved(let place): writer.put(Byte(3), place)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        let tag = try reader.u8()
        guard tag != 3 else {
            self = try .moved(reader.read())
            return
        }
        let reason = try reader.text(limit: 1_024, "reason")
        switch tag {
        case 1: self = .busy(reason: reason)
        case 2: self = .backingStoreDown(reason: reason)
        default: throw .unknownTag(what: "home refusal", value: UInt64(tag))
        }
    }
}

extension KeyTag: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.u32(bits) }
    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(UInt64(try reader.u32())) }
}
