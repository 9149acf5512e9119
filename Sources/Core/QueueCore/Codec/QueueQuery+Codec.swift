// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension QueueQuery: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .queue(let name): writer.put(Byte(1), name)
        case .queues(let prefix, let after, let limit): writer.put(Byte(2), prefix, after, limit)
        case .peek(let name, let state, let limit): writer.put(Byte(3), name, state, limit)
        case .message(let name, let id): writer.put(Byte(4), name, id)
        case .consumer(let id): writer.put(Byte(5), id)
        case .page(let name, let state, let place, let limit): writer.put(Byte(6), name, state, place, limit)
        case .described(let name): writer.put(Byte(7), name)
        case .find(let name, let uuid): writer.put(Byte(8), name, uuid)
        case .transfer(let name, let ticket): writer.put(Byte(9), name, ticket)
        case .moveTasks(let name): writer.put(Byte(10), name)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        switch try reader.u8() {
        case 1: self = try .queue(reader.read())
        case 2: self = try .queues(prefix: reader.read(), after: reader.read(), limit: reader.read())
        case 3: self = try .peek(reader.read(), reader.read(), limit: reader.read())
        case 4: self = try .message(reader.read(), reader.read())
        case 5: self = try .consumer(reader.read())
        case 6: self = try .page(reader.read(), reader.read(), after: reader.read(), limit: reader.read())
        case 7: self = try .described(reader.read())
        case 8: self = try .find(reader.read(), reader.read())
        case 9: self = try .transfer(reader.read(), ticket: reader.read())
        case 10: self = try .moveTasks(reader.read())
        case let tag: throw .unknownTag(what: "queue query", value: UInt64(tag))
        }
    }
}

extension MessagePlace: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(time, id) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(time: reader.read(), id: reader.read())
    }
}
