// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension Sampling: ByteCodable {}
extension ScoreOptions: ByteCodable {}
extension CollectionRefusal: ByteCodable {}

extension CollectionOperation: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(type, action, options) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read(), reader.read(), options: reader.read())
    }
}

extension CollectionOperation.Action: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .count: writer.u8(1)
        case .read(let selection): writer.put(Byte(2), selection)
        case .countSelected(let selection): writer.put(Byte(3), selection)
        case .remove(let selection, let returns): writer.put(Byte(4), selection, returns)
        case .values(let names): writer.put(Byte(5), names.map(Blob.init))
        case .lengths(let names): writer.put(Byte(6), names.map(Blob.init))
        case .delete(let names): writer.put(Byte(7), names.map(Blob.init))
        case .scan(let cursor, let count, let pattern):
            writer.put(Byte(8), cursor, count, pattern.map { Blob($0.bytes) })
        case .sample(let count, let sampling, let seed): writer.put(Byte(9), count, sampling, seed)
        case .put(let members, let replaces): writer.put(Byte(10), members, replaces)
        case .add(let addend, let name): writer.put(Byte(11), addend, Blob(name))
        case .addDecimal(let addend, let name): writer.put(Byte(12), Blob(addend), Blob(name))
        case .score(let members, let options): writer.put(Byte(13), members, options)
        case .rank(let name, let isReversed): writer.put(Byte(14), Blob(name), isReversed)
        case .push(let elements, let atHead, let creates):
            writer.put(Byte(15), elements.map(Blob.init), atHead, creates)
        case .trim(let first, let last): writer.put(Byte(16), first, last)
        case .replace(let position, let element): writer.put(Byte(17), position, Blob(element))
        case .insert(let element, let pivot, let isAfter): writer.put(Byte(18), Blob(element), Blob(pivot), isAfter)
        case .positions(let search): writer.put(Byte(19), search)
        case .removeEqual(let search): writer.put(Byte(20), search)
        case .append(let fields, let id, let trim, let creates): writer.put(Byte(21), Blob(fields), id, trim, creates)
        case .shorten(let trim): writer.put(Byte(22), trim)
        case .lastID: writer.u8(23)
        case .extend(let slice): writer.put(Byte(24), slice)
        case .group(let name, let action): writer.put(Byte(25), Blob(name), action)
        case .describe(let question): writer.put(Byte(26), question)
        case .setID(let id, let added, let maxDeleted): writer.put(Byte(27), id, added, maxDeleted)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = .count
        case 2: self = try .read(reader.read())
        case 3: self = try .countSelected(reader.read())
        case 4: self = try .remove(reader.read(), returnsMembers: reader.read())
        case 5: self = try .values(of: reader.blobs())
        case 6: self = try .lengths(of: reader.blobs())
        case 7: self = try .delete(reader.blobs())
        case 8:
            self = try .scan(
                cursor: reader.read(),
                count: reader.read(),
                pattern: reader.optionalBlob().map(KeyPattern.init)
            )
        case 9: self = try .sample(count: reader.read(), reader.read(), seed: reader.read())
        case 10: self = try .put(reader.elements(), replaces: reader.read())
        case 11: self = try .add(reader.read(), to: reader.blob())
        case 12: self = try .addDecimal(reader.blob(), to: reader.blob())
        case 13: self = try .score(reader.elements(), reader.read())
        case 14: self = try .rank(of: reader.blob(), isReversed: reader.read())
        case 15: self = try .push(reader.blobs(), atHead: reader.read(), creates: reader.read())
        case 16: self = try .trim(first: reader.read(), last: reader.read())
        case 17: self = try .replace(at: reader.read(), with: reader.blob())
        case 18: self = try .insert(reader.blob(), beside: reader.blob(), isAfter: reader.read())
        case 19: self = try .positions(reader.read())
        case 20: self = try .removeEqual(reader.read())
        case 21:
            self = try .append(fields: reader.blob(), id: reader.read(), trims: reader.read(), creates: reader.read())
        case 22: self = try .shorten(reader.read())
        case 23: self = .lastID
        case 24: self = try .extend(reader.read())
        case 25: self = try .group(reader.blob(), reader.read())
        case 26: self = try .describe(reader.read())
        case 27: self = try .setID(reader.read(), added: reader.read(), maxDeleted: reader.read())
        case let tag: throw .unknownTag(what: "collection operation", value: UInt64(tag))
        }
    }
}

extension CollectionAnswer: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .nothing: writer.u8(1)
        case .done: writer.u8(2)
        case .count(let count): writer.put(Byte(3), count)
        case .counts(let counts): writer.put(Byte(4), counts)
        case .values(let values): writer.put(Byte(5), values.map { $0.map(Blob.init) })
        case .members(let members): writer.put(Byte(6), members)
        case .page(let members, let next): writer.put(Byte(7), members, next)
        case .rank(let rank, let score): writer.put(Byte(8), rank, score)
        case .id(let id): writer.put(Byte(9), id)
        case .refused(let refusal): writer.put(Byte(10), refusal)
        case .claimed(let entries, let next, let deleted): writer.put(Byte(11), entries, next, deleted)
        case .report(let report):
            writer.put(Byte(report.hasActiveTimes ? 13 : 12), report)
            if report.hasActiveTimes { report.encodeActiveTimes(into: &writer) }
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = .nothing
        case 2: self = .done
        case 3: self = try .count(reader.read())
        case 4: self = try .counts(reader.elements())
        case 5: self = try .values(reader.optionalBlobs())
        case 6: self = try .members(reader.read())
        case 7: self = try .page(reader.read(), next: reader.read())
        case 8: self = try .rank(reader.read(), reader.read())
        case 9: self = try .id(reader.read())
        case 10: self = try .refused(reader.read())
        case 11: self = try .claimed(reader.read(), next: reader.read(), deleted: reader.elements())
        case 12: self = try .report(reader.read())
        case 13:
            var report: StreamReport = try reader.read()
            try report.decodeActiveTimes(from: &reader)
            self = .report(report)
        case let tag: throw .unknownTag(what: "collection answer", value: UInt64(tag))
        }
    }
}

extension CollectionEdit: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .put(let member): writer.put(Byte(1), member)
        case .delete(let name): writer.put(Byte(2), Blob(name))
        case .splice(let ranks, let items): writer.put(Byte(3), UInt64(ranks.lowerBound), UInt64(ranks.count), items)
        case .lastID(let id): writer.put(Byte(4), id)
        case .record(let key, let value): writer.put(Byte(5), Blob(key), value.map(Blob.init))
        case .records(let ranks, let items): writer.put(Byte(6), UInt64(ranks.lowerBound), UInt64(ranks.count), items)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .put(reader.read())
        case 2: self = try .delete(name: reader.blob())
        case 3: self = try .splice(reader.ranks(), reader.read())
        case 4: self = try .lastID(reader.read())
        case 5: self = try .record(reader.blob(), reader.optionalBlob())
        case 6: self = try .records(reader.ranks(), reader.read())
        case let tag: throw .unknownTag(what: "collection edit", value: UInt64(tag))
        }
    }
}

extension Selection.Bounds: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .ranks(let first, let last): writer.put(Byte(1), first, last)
        case .keys(let start, let end): writer.put(Byte(2), start.map(Blob.init), end.map(Blob.init))
        case .names(let start, let end): writer.put(Byte(3), start.map(Blob.init), end.map(Blob.init))
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .ranks(first: reader.read(), last: reader.read())
        case 2: self = try .keys(start: reader.optionalBlob(), end: reader.optionalBlob())
        case 3: self = try .names(start: reader.optionalBlob(), end: reader.optionalBlob())
        case let tag: throw .unknownTag(what: "bounds", value: UInt64(tag))
        }
    }
}

extension NewStreamID: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .next(let now): writer.put(Byte(1), now)
        case .within(let time): writer.put(Byte(2), time)
        case .exactly(let id): writer.put(Byte(3), id)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .next(now: reader.read())
        case 2: self = try .within(time: reader.read())
        case 3: self = try .exactly(reader.read())
        case let tag: throw .unknownTag(what: "stream id", value: UInt64(tag))
        }
    }
}

extension Selection: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(bounds, isReversed, limit, offset) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read(), isReversed: reader.read(), limit: reader.read())
        offset = try reader.read()
    }
}

extension Search: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(Blob(element), isReversed, skipped, limit, reach) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        self.init(for: try reader.blob())
        isReversed = try reader.read()
        skipped = try reader.read()
        limit = try reader.read()
        reach = try reader.read()
    }
}

extension StreamTrim: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(maxLength, minID, limit) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        maxLength = try reader.read()
        minID = try reader.read()
        limit = try reader.read()
    }
}

extension Member: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(Blob(name), Blob(value)) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(name: reader.blob(), value: reader.blob())
    }
}

extension Score: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.raw(bytes, from: 0, to: 8) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { self.init(bytes: try reader.raw(8)) }
}

extension ByteReader {
    mutating func optionalBlob() throws(DecodingError) -> [UInt8]? { try bool() ? blob() : nil }

    fileprivate mutating func blobs() throws(DecodingError) -> [[UInt8]] {
        try list(limit: remaining, "members") { reader throws(DecodingError) in try reader.blob() }
    }

    fileprivate mutating func optionalBlobs() throws(DecodingError) -> [[UInt8]?] {
        try list(limit: remaining, "values") { reader throws(DecodingError) in try reader.optionalBlob() }
    }

    fileprivate mutating func ranks() throws(DecodingError) -> Range<Int> {
        let first = Int(try position("rank"))
        return first..<first + Int(try position("rank"))
    }
}
