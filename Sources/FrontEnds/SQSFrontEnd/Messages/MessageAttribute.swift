// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclineQueueCore
import SynclineSecrets

/// The headers in which a message keeps what only SQS knows. No user's attribute can have such a name.
enum ReservedHeader {
    static let typePrefix = "AWS.type."
    static let trace = "AWS.trace"
    static let sender = "AWS.sender"
    static let group = "AWS.group"
}

/// A typed attribute of a message.
struct MessageAttribute: Equatable {
    static let maxCount = 10

    let name: String
    let type: String
    let value: [UInt8]

    var byteCount: Int { name.utf8.count + type.utf8.count + value.count }
    fileprivate var isBinary: Bool { type.hasPrefix("Binary") }

    var headers: [MessageHeader] {
        let own = MessageHeader(name: name, value: value)
        return type == "String"
            ? [own] : [own, MessageHeader(name: ReservedHeader.typePrefix + name, value: Array(type.utf8))]
    }

    var field: JSONValue.Member {
        let text = isBinary ? Base64.encode(value) : String(decoding: value, as: UTF8.self)
        return JSONValue.Member(
            name,
            .object((isBinary ? "BinaryValue" : "StringValue", .string(text)), ("DataType", .string(type)))
        )
    }

    static func isName(_ name: String) -> Bool {
        guard name.utf8.count <= 256 else { return false }
        let parts = name.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy(\.isInName) }) else { return false }
        return parts.count == 1 || !["aws", "amazon"].contains(Substring(parts[0]).lowercased())
    }

    private static func isType(_ type: String) -> Bool {
        let (base, label) = type[...].cut(at: ".") ?? (type[...], "-")
        return ["String", "Number", "Binary"].contains(base) && !label.isEmpty && type.unicodeScalars.count <= 256
            && type.isXMLText
    }

    private static func isNumber(_ text: String) -> Bool {
        guard text.utf8.allSatisfy({ $0.isDigit || "+-.eE".utf8.contains($0) }), let size = Double(text)?.magnitude
        else { return false }
        let digits = text.utf8.prefix { $0 | 0x20 != UInt8(ascii: "e") }.filter(\.isDigit)
        let significant = digits.drop { $0 == 0x30 }.reversed().drop { $0 == 0x30 }.count
        return significant == 0 || significant <= 38 && (1e-128...1e126).contains(size)
    }
}

extension MessageAttribute {
    init(_ field: JSONValue.Member) throws {
        func invalid(_ part: String, _ rule: String) -> SQSError {
            .invalid("The \(part) of the message attribute \(field.name.quoted)", mustBe: rule)
        }
        guard Self.isName(field.name) else {
            throw invalid(
                "name",
                "1 to 256 letters, digits, -, _ and single inner dots, without AWS. or Amazon. in front"
            )
        }
        let given = try Parameters(field.value, as: "The message attribute \(field.name.quoted)")
        guard let type = try given.text("DataType"), Self.isType(type) else {
            throw invalid("DataType", "String, Number or Binary, with an optional .label and at most 256 characters")
        }
        let isBinary = type.hasPrefix("Binary")
        for other in [isBinary ? "StringValue" : "BinaryValue", "StringListValues", "BinaryListValues"] {
            if let value = given[other]?.unlessEmpty, value != .string("") { throw invalid(other, "left out") }
        }
        if isBinary {
            guard let bytes = try given.text("BinaryValue").flatMap(Base64.decode), !bytes.isEmpty else {
                throw invalid("BinaryValue", "at least one byte in base 64")
            }
            value = bytes
        } else {
            guard let text = try given.text("StringValue"), !text.isEmpty, text.isXMLText else {
                throw invalid("StringValue", "one or more of the characters that XML 1.0 allows")
            }
            guard !type.hasPrefix("Number") || Self.isNumber(text) else {
                throw invalid("StringValue", "a number of at most 38 digits, whose size is 0 or from 1e-128 to 1e126")
            }
            value = Array(text.utf8)
        }
        (name, self.type) = (field.name, type)
    }

    /// Returns nil if SQS forbids the name. A native producer may have written anything, so the type is checked too.
    init?(_ header: MessageHeader, among all: [MessageHeader]) {
        guard Self.isName(header.name) else { return nil }
        let noted = all.text(ReservedHeader.typePrefix + header.name).flatMap { Self.isType($0) ? $0 : nil } ?? "String"
        type = noted.hasPrefix("Binary") || String(xmlText: header.value) != nil ? noted : "Binary"
        (name, value) = (header.name, header.value)
    }
}

extension [MessageAttribute] {
    /// The MD5 by which SDKs check attributes, or nil if there are none.
    var digest: String? {
        guard !isEmpty else { return nil }
        var bytes: [UInt8] = []
        func put(_ part: some Collection<UInt8>) {
            Swift.withUnsafeBytes(of: UInt32(part.count).bigEndian) { bytes += $0 }
            bytes += part
        }
        for attribute in sorted(by: { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }) {
            put(attribute.name.utf8)
            put(attribute.type.utf8)
            bytes.append(attribute.isBinary ? 2 : 1)
            put(attribute.value)
        }
        return Cryptography.md5(bytes).hexadecimal
    }
}

extension [MessageHeader] {
    func text(_ name: String) -> String? { first { $0.name == name }.flatMap { String(xmlText: $0.value) } }
}
