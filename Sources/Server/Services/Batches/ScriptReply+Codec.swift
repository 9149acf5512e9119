// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
import SynclineScriptCore

extension ScriptReply: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .null: writer.u8(0)
        case .integer(let number): writer.put(Byte(1), number)
        case .bulk(let bytes): writer.put(Byte(2), Blob(bytes))
        case .status(let text): writer.put(Byte(3), text)
        case .error(let text): writer.put(Byte(4), text)
        case .bool(let value): writer.put(Byte(5), value)
        case .double(let number): writer.put(Byte(6), Fixed(number.bitPattern))
        case .bigNumber(let text): writer.put(Byte(7), text)
        case .verbatim(let format, let bytes): writer.put(Byte(8), format, Blob(bytes))
        case .array(let elements): writer.put(Byte(9), elements)
        case .map(let elements): writer.put(Byte(10), elements)
        case .set(let elements): writer.put(Byte(11), elements)
        }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { try self.init(&reader, depth: 0) }

    private init(_ reader: inout ByteReader, depth: Int) throws(DecodingError) {
        func elements() throws(DecodingError) -> [ScriptReply] {
            guard depth <= 2 * ScriptLimits.replyDepth else { throw .limitExceeded(what: "depth of a reply") }
            return try reader.list(limit: reader.remaining, "elements") { reader throws(DecodingError) in
                try ScriptReply(&reader, depth: depth + 1)
            }
        }
        switch try reader.u8() {
        case 0: self = .null
        case 1: self = try .integer(reader.read())
        case 2: self = try .bulk(reader.blob())
        case 3: self = try .status(reader.text())
        case 4: self = try .error(reader.text())
        case 5: self = try .bool(reader.read())
        case 6: self = try .double(Double(bitPattern: reader.u64()))
        case 7: self = try .bigNumber(reader.text())
        case 8: self = try .verbatim(format: reader.text(), reader.blob())
        case 9: self = try .array(elements())
        case 10: self = try .map(elements())
        case 11: self = try .set(elements())
        case let tag: throw .unknownTag(what: "reply of a script", value: UInt64(tag))
        }
    }
}
