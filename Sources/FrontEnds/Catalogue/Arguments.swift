// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclineFormats
import SynclineRESP
package import SynclineServices

/// The value of one field as it arrived, before its type has checked it.
package enum Argument: Sendable {
    /// The bytes of a command's argument, of a part of a path, or of a raw body.
    case bytes(ByteBuffer)
    case json(JSONValue)
    case list([Argument])
    indirect case group(Arguments)

    var json: JSONValue? { if case .json(let value) = self { value } else { nil } }

    func text(_ field: FieldInfo, bytes range: ClosedRange<Int> = 0 ... .max) throws(BadRequest) -> String {
        let text: String?
        switch self {
        case .json(.string(let string)): text = string
        case .bytes(let buffer): text = buffer.withUnsafeReadableBytes(Self.text)
        default: throw .wrongType(field.json, expected: "a string")
        }
        guard let text else { throw .notUTF8(field) }
        guard text.utf8.count >= range.lowerBound else { throw .empty(field) }
        guard text.utf8.count <= range.upperBound else { throw .tooLong(field, limit: range.upperBound) }
        return text
    }

    private static func text(_ bytes: UnsafeRawBufferPointer) -> String? {
        let bytes = bytes.bindMemory(to: UInt8.self)
        guard let text = try? UTF8Span(validating: bytes.span) else { return nil }
        return String(copying: text)
    }

    func bytes(_ field: FieldInfo) throws(BadRequest) -> [UInt8] {
        guard case .bytes(let buffer) = self else { return Array(try text(field).utf8) }
        return buffer.withUnsafeReadableBytes { [UInt8]($0) }
    }

    func integer(_ field: FieldInfo) throws(BadRequest) -> Int64 {
        switch self {
        case .json(.integer(let value)): return value
        // JSON Schema counts 1500.0 as an integer. From 2^53 on, parsing may have rounded it to another one.
        case .json(.double(let value)) where value == value.rounded() && abs(value) < 0x1p53: return Int64(value)
        case .json(.unsigned): throw .notANumber(field)
        case .bytes(let buffer):
            guard let value = buffer.withUnsafeReadableBytes({ RESPNumber.parse($0) }) else { throw .notANumber(field) }
            return Int64(value)
        default: throw .wrongType(field.json, expected: "an integer")
        }
    }

}

/// The arguments into which both parsers turn a request, so that an operation reads its fields in one way.
package struct Arguments: Sendable {
    let frontEnd: FrontEnd
    /// The time to live of sessions and consumers that name none, in milliseconds.
    let defaultTTL: UInt64
    package var preconditions = Preconditions()
    private var given: [(id: Int, value: Argument)] = []

    package init(_ frontEnd: FrontEnd, defaultTTL: UInt64 = 0) {
        self.frontEnd = frontEnd
        self.defaultTTL = defaultTTL
        given.reserveCapacity(6)
    }

    subscript<Value>(field: Field<Value>) -> Value {
        get throws {
            if let index = index(of: field.info.id) { return try field.read(given[index].value) }
            guard let fallback = field.fallback else { throw BadRequest.missing(field.info) }
            return fallback
        }
    }

    private func index(of id: Int) -> Int? { given.indices.first { given[$0].id == id } }

    package func has(_ id: Int) -> Bool { index(of: id) != nil }

    package mutating func add(_ value: Argument, for id: Int) { given.append((id, value)) }

    /// An unknown member is an error, because a misspelt `wait_ms` must not silently become a try. A member that is
    /// `null` counts as absent.
    package mutating func add(_ members: [JSONValue.Member], _ fields: [FieldInfo]) throws(BadRequest) {
        for member in members {
            guard let index = fields.indices.first(where: { fields[$0].json == member.name }) else {
                let near = Suggestion.nearest(to: member.name, among: fields.map(\.json))
                throw .unknownField(String(member.name.prefix(64)), suggestion: near)
            }
            if member.value != .null { add(.json(member.value), for: fields[index].id) }
        }
        try checkAlternatives(fields)
    }

    package func checkAlternatives(_ fields: [FieldInfo]) throws(BadRequest) {
        for index in fields.indices {
            guard let id = fields[index].replaces, has(id), has(fields[index].id),
                let other = fields.first(where: { $0.id == id })
            else { continue }
            throw .notAllowed(fields[index], reason: "\(other.name(in: frontEnd)) is given too")
        }
    }
}

extension RESPCommand {
    /// Returns one argument's bytes, sharing the command's storage.
    package func argument(_ index: Int) -> ByteBuffer {
        let slot = slots[index]
        return buffer.getSlice(at: buffer.readerIndex + slot.offset, length: slot.count) ?? ByteBuffer()
    }
}
