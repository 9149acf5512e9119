// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePrimitives

/// The members of a request, or of an object in it, whichever protocol brought them.
struct Parameters {
    let fields: Fields

    init(_ fields: Fields) { self.fields = fields }

    init(_ value: JSONValue, as name: @autoclosure () -> String) throws {
        guard let members = value.members else { throw SQSError.invalid(name(), mustBe: "a structure") }
        fields = members
    }

    subscript(name: String) -> JSONValue? {
        let length = name.utf8.count
        guard let index = fields.firstIndex(where: { $0.name.utf8.count == length && $0.name == name }) else {
            return nil
        }
        if case .null = fields[index].value { return nil }
        return fields[index].value
    }

    func text(_ name: String) throws -> String? {
        guard let value = self[name] else { return nil }
        guard let text = value.string else { throw SQSError.invalid(name, mustBe: "a string") }
        return text
    }

    func required(_ name: String) throws -> String {
        guard let text = try text(name), !text.isEmpty else { throw SQSError.missing(name) }
        return text
    }

    func id(_ name: String) throws -> Name? {
        guard let text = try text(name) else { return nil }
        if (1...128).contains(text.utf8.count), text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }) {
            return Name(text)
        }
        throw SQSError.invalid(name, mustBe: "1 to 128 printable ASCII characters without blanks")
    }

    func number(_ name: String, _ range: ClosedRange<UInt64>) throws -> UInt64? {
        guard let value = self[name] else { return nil }
        let number: UInt64? =
            switch value {
            case .integer(let number): UInt64(exactly: number)
            case .double(let number): UInt64(exactly: number)
            default: value.string.flatMap { UInt64($0) }
            }
        guard let number, range.contains(number) else { throw SQSError.invalid(name, mustBe: range.rule) }
        return number
    }

    func list(_ name: String) throws -> [JSONValue] {
        guard let value = self[name] else { return [] }
        guard let items = value.array else { throw SQSError.invalid(name, mustBe: "a list") }
        return items
    }

    /// Each name is compared with every attribute of an answer, so there must not be many.
    func names(_ name: String) throws -> [String] {
        let items = try list(name)
        let names = items.compactMap(\.string)
        guard names.count == items.count, names.count <= 256, names.allSatisfy({ $0.utf8.count <= 1_024 }) else {
            throw SQSError.invalid(name, mustBe: "a list of at most 256 strings of at most 1024 bytes")
        }
        return names
    }

    func map(_ name: String) throws -> Fields {
        // PHP writes an empty map as an empty list.
        guard let value = self[name]?.unlessEmpty else { return [] }
        guard let entries = value.members, Set(entries.map { Name($0.name) }).count == entries.count else {
            throw SQSError.invalid(name, mustBe: "a map that has each name once")
        }
        return entries
    }

    /// Clients in loosely typed languages send numbers and booleans where the model has strings.
    func texts(_ name: String) throws -> [(name: String, value: String)] {
        try map(name).map {
            switch $0.value {
            case .string(let text): ($0.name, text)
            case .integer, .bool: ($0.name, $0.value.text)
            default: throw SQSError.invalid(name, mustBe: "a map of strings")
            }
        }
    }

    func queue(_ name: String = "QueueUrl") throws -> Name {
        let address = try required(name)
        guard let queue = Name(address: address) else { throw SQSError.noQueue(address) }
        return queue
    }
}

extension ClosedRange<UInt64> {
    var rule: String { "a whole number from \(lowerBound) to \(upperBound)" }
}
