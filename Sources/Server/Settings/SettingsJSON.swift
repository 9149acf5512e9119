// SPDX-License-Identifier: Apache-2.0
import SynclineFormats

/// The reader of a settings file that is a JSON object: nested objects become dotted keys, and a list becomes
/// comma-separated text. Comments (`//`, `/* */`, `#`) and a comma behind the last item may stand in it.
struct SettingsJSON {
    struct Failure: Error, Equatable {
        let line: Int
        let cause: String
        let remedy: String
    }

    private static let maximumDepth = 16
    private static let repetition =
        SettingValueError("the name is repeated in one object, and only the first one counts", "keep one of the two")

    private let bytes: [UInt8]
    private var index = 0
    private var line = 1
    private var entries: [SettingsEntry] = []
    /// Whether the reader is within a value that does not count, whatever it is.
    private var isSkipping = false

    private init(_ text: String) { bytes = Array(text.utf8) }

    /// Nil when the text does not begin as an object.
    static func read(_ text: String) throws(Failure) -> [SettingsEntry]? {
        var reader = SettingsJSON(text)
        guard (try? reader.skipBlanks()) != nil, reader.next == UInt8(ascii: "{") else { return nil }
        try reader.object(prefix: "", depth: 0)
        try reader.skipBlanks()
        guard reader.next == nil else { throw reader.failure("something follows the closing brace") }
        return reader.entries
    }

    private var next: UInt8? { index < bytes.count ? bytes[index] : nil }

    private func failure(
        _ cause: String,
        _ remedy: String = "check commas, quotes and brackets here and on the line before"
    ) -> Failure {
        Failure(line: line, cause: cause, remedy: remedy)
    }

    private mutating func accept(_ text: StaticString) -> Bool {
        let isNext = text.withUTF8Buffer { bytes[index...].starts(with: $0) }
        if isNext { index += text.utf8CodeUnitCount }
        return isNext
    }

    /// Steps over one byte of what lies between the values.
    private mutating func step() {
        let byte = bytes[index]
        index += 1
        if byte == 0x0a || (byte == 0x0d && next != 0x0a) { line += 1 }
    }

    private mutating func skipBlanks() throws(Failure) {
        while let byte = next {
            if [0x20, 0x09, 0x0a, 0x0d].contains(byte) {
                step()
            } else if accept("#") || accept("//") {
                while let byte = next, byte != 0x0a, byte != 0x0d { index += 1 }
            } else if accept("/*") {
                let unended = failure("a comment is not closed", "end it with */")
                while !accept("*/") {
                    guard next != nil else { throw unended }
                    step()
                }
            } else {
                return
            }
        }
    }

    /// What stands between two brackets.
    private mutating func items(
        until end: StaticString,
        _ item: (inout SettingsJSON) throws(Failure) -> Void
    ) throws(Failure) {
        index += 1
        while true {
            try skipBlanks()
            if accept(end) { return }
            try item(&self)
            try skipBlanks()
            if accept(",") { continue }
            guard accept(end) else { throw failure("a comma or '\(end)' is missing") }
            return
        }
    }

    private mutating func object(prefix: String, depth: Int) throws(Failure) {
        guard depth < Self.maximumDepth else { throw failure("it is nested too deeply", "write dotted keys") }
        var read: [String: Range<Int>] = [:]
        try items(until: "}") { reader throws(Failure) in
            guard reader.next == UInt8(ascii: "\""), case .string(let name) = try reader.scalar() else {
                throw reader.failure("a name in double quotes is missing")
            }
            let count = reader.entries.count
            try reader.skipBlanks()
            guard reader.accept(":") else { throw reader.failure("a colon is missing after a name") }
            try reader.skipBlanks()
            let key = prefix.isEmpty ? name : "\(prefix).\(name)"
            guard let first = read[name.lowercased()] else {
                try reader.value(key, depth: depth)
                return read[name.lowercased()] = count..<reader.entries.count
            }
            // Nodes run with such files, and have always taken the first.
            let wasSkipping = reader.isSkipping
            reader.isSkipping = true
            try reader.value(key, depth: depth)
            reader.isSkipping = wasSkipping
            if let lost = reader.entries[count...].first(where: { SettingDefinition.protects($0.key) }) {
                throw reader.failure(
                    "a name is repeated in one object, so \(lost.key) would not count",
                    "merge the two"
                )
            }
            reader.entries.removeSubrange(count...)
            if !first.isEmpty { reader.entries[first.lowerBound].doubt = Self.repetition }
        }
    }

    private mutating func value(_ key: String, depth: Int) throws(Failure) {
        let line = line
        switch next {
        case UInt8(ascii: "{"): try object(prefix: key, depth: depth + 1)
        case UInt8(ascii: "[") where isSkipping:
            guard depth < Self.maximumDepth else { throw failure("it is nested too deeply", "write dotted keys") }
            try items(until: "]") { reader throws(Failure) in try reader.value(key, depth: depth + 1) }
        case UInt8(ascii: "["):
            var texts: [String] = []
            try items(until: "]") { reader throws(Failure) in texts.append(try reader.text(key)) }
            entries.append(SettingsEntry(key, texts.joined(separator: ","), line: line))
        default: entries.append(SettingsEntry(key, try text(key), line: line))
        }
    }

    private mutating func text(_ key: String) throws(Failure) -> String {
        let start = index
        switch try scalar() {
        case .string(let text): return text
        case .bool(let value): return "\(value)"
        case .integer(let value): return "\(value)"
        // 7700.0 is a whole number; what is none is told by the setting.
        case .double(let value) where Int(exactly: value) != nil: return "\(Int(value))"
        case .double, .unsigned: return String(decoding: bytes[start..<index], as: UTF8.self)
        case .null where isSkipping: return ""
        case .null, .array, .object: throw failure("\(key) is null", "give it a value or leave it out")
        }
    }

    private mutating func scalar() throws(Failure) -> JSONValue {
        let start = index
        if accept("\"") {
            while let byte = next, byte != UInt8(ascii: "\""), byte >= 0x20 {
                index = min(index + (byte == UInt8(ascii: "\\") ? 2 : 1), bytes.count)
            }
            guard accept("\"") else { throw failure("a string has no closing quote") }
        } else {
            while let byte = next, !",:]}[{\"#/ \t\r\n".utf8.contains(byte) { index += 1 }
        }
        let token = String(decoding: bytes[start..<index], as: UTF8.self)
        do throws(JSONError) {
            return try JSONParser.parse(token)
        } catch {
            throw failure(
                token.isEmpty ? "a value is missing" : "a value is not valid JSON",
                "write strings in double quotes, and double each backslash in them"
            )
        }
    }
}
