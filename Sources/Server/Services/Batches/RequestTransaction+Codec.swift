// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
package import SynclinePrimitives

/// The form in which a transaction travels to its leader.
extension RequestTransaction {
    /// - Parameter hasMetChecks: Whether the versions of absent keys need not be compared again.
    func encode(into writer: inout ByteWriter, hasMetChecks: Bool) {
        writer.put(UInt64(checks.count))
        for check in checks { writer.put(check.key, check.condition, hasMetChecks ? nil : check.absentAt) }
        writer.put(UInt64(requests.count))
        for place in requests.indices {
            requests[place].encode(into: &writer)
            writer.put(!looks.isEmpty && looks.contains(place), parts.isEmpty ? nil : parts[place])
        }
        writer.put(commandEnds)
    }

    init(decoding reader: inout ByteReader) throws(DecodingError) {
        let checks = try reader.list(limit: BatchLimits.requests, "checks") { reader throws(DecodingError) in
            try CacheCheck(reader.read(), reader.read(), absentAt: reader.read())
        }
        self.init(checks: checks, requests: [])
        let count = try reader.count(limit: BatchLimits.requests, "requests")
        requests.reserveCapacity(count)
        for place in 0..<count {
            requests.append(try CacheRequest(decoding: &reader))
            if try reader.bool() { looks.insert(place) }
            if try reader.bool() { parts[place] = try ReadPart(decoding: &reader) }
        }
        commandEnds = try reader.read()
        try reader.expectEnd()
    }
}

extension CacheRequest {
    fileprivate func encode(into writer: inout ByteWriter) {
        switch self {
        case .read(let key): writer.put(Byte(1), key)
        case .readMany(let keys): writer.put(Byte(2), keys)
        case .write(let key, let operation, _): writer.put(Byte(3), key, operation)
        case .writeMany(let writes): writer.put(Byte(4), writes)
        case .setAll(let writes, let onlyIfNew): writer.put(Byte(5), writes, onlyIfNew)
        case .move(let move): writer.put(Byte(6), move.source, move.target, move.keepsSource, move.replacesTarget)
        case .merge(let merge): writer.put(Byte(7), merge)
        case .script(let call): writer.put(Byte(8), call)
        case .collections(let request): writer.put(Byte(9), request.keys, request.program)
        case .publish(let message): writer.put(Byte(10), message)
        case .keys(let pattern, let database): writer.put(Byte(11), Blob(pattern.bytes), database)
        case .scan(let scan): writer.put(Byte(12), scan)
        case .count(let database): writer.put(Byte(13), database)
        default: invariantFailure("a request was put into a batch that cannot be a part of one")
        }
    }

    fileprivate init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .read(reader.read())
        case 2: self = try .readMany(reader.elements())
        case 3: self = try .write(reader.read(), reader.read(), CacheWriteOptions())
        case 4: self = try .writeMany(reader.elements())
        case 5: self = try .setAll(reader.elements(), onlyIfNew: reader.read())
        case 6:
            self = try .move(
                CacheMove(
                    source: reader.read(),
                    target: reader.read(),
                    keepsSource: reader.read(),
                    replacesTarget: reader.read()
                )
            )
        case 7: self = try .merge(reader.read())
        case 8: self = try .script(reader.read())
        case 9:
            let request = try CollectionRequest(keys: reader.elements(), program: reader.read())
            try reader.require(request.program.suits(keys: request.keys.count), "keys of a command")
            self = .collections(request)
        case 10: self = try .publish(reader.read())
        case 11: self = try .keys(KeyPattern(reader.blob()), in: reader.read())
        case 12: self = try .scan(reader.read())
        case 13: self = try .count(reader.read())
        case let tag: throw .unknownTag(what: "request of a batch", value: UInt64(tag))
        }
    }
}

extension KeyWrite: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(key, operation) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(reader.read(), reader.read())
    }
}

extension CacheScan: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(cursor, database, count)
        writer.put(pattern.map { Blob($0.bytes) }, type, isNothing)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(cursor: reader.read(), in: reader.read())
        count = try reader.read()
        pattern = try reader.bool() ? KeyPattern(reader.blob()) : nil
        type = try reader.read()
        isNothing = try reader.read()
    }
}

extension ReadPart: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .presence: writer.u8(1)
        case .length: writer.u8(2)
        case .fields(let fields): writer.put(Byte(3), fields)
        case .range(let start, let end): writer.put(Byte(4), start, end)
        case .bits(let question):
            writer.put(Byte(5), question.sought, question.countsBits)
            writer.put(Int64(question.start), question.end.map { Int64($0) })
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = .presence
        case 2: self = .length
        case 3: self = try .fields(reader.elements())
        case 4: self = try .range(reader.read(), reader.read())
        case 5:
            var question = BitQuestion(sought: try reader.read())
            question.countsBits = try reader.bool()
            question.start = Int(try reader.read() as Int64)
            question.end = (try reader.read() as Int64?).map { Int($0) }
            self = .bits(question)
        case let tag: throw .unknownTag(what: "part of a value", value: UInt64(tag))
        }
    }
}

extension ScriptCall: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch body {
        case .source(let source): writer.put(true, Blob(source))
        case .digest(let digest): writer.put(false, digest)
        }
        for words in [keys, arguments] {
            writer.put(UInt64(words.count))
            for word in words { writer.blob(word) }
        }
        writer.put(isReadOnly, database)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        func words() throws(DecodingError) -> [[UInt8]] {
            try reader.list(limit: reader.remaining, "words") { reader throws(DecodingError) in try reader.blob() }
        }
        let body: Body = try reader.bool() ? .source(reader.blob()) : .digest(reader.read())
        try self.init(body: body, keys: words(), arguments: words(), isReadOnly: reader.read())
        database = try reader.read()
    }
}

extension ChannelMessage: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(Blob(channel), Blob(payload), isSharded) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(channel: reader.blob(), payload: reader.blob(), isSharded: reader.read())
    }
}
