// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclinePrimitives

/// A settings file's text: a JSON object, or lines of `key = value` with `#` comments.
package struct SettingsFile: Sendable, Equatable {
    package let path: String
    /// The text, in which bytes that were not UTF-8 appear as U+FFFD.
    package let text: String
    /// Whether there were such bytes.
    private let isRepaired: Bool

    package init(path: String, text: String) {
        self.path = path
        self.text = text
        isRepaired = false
    }

    /// - Throws: when `bytes` begin as UTF-16 or UTF-32 and go on as something else.
    init(path: String, bytes: some Sequence<UInt8>) throws(BrokenText) {
        let bytes = try TextDecoder.utf8(bytes)
        self.path = path
        text = String(decoding: bytes, as: UTF8.self)
        isRepaired = String(validating: bytes, as: UTF8.self) == nil
    }

    /// A size beyond any sensible file; a mistaken path to a log or device ends here.
    static let maximumBytes = 1 << 20

    /// Reads the file that `--config` or `SYNCLINE_CONFIG` names; nil when neither does.
    package static func load(flags: [String], environment: [String: String]) throws(SettingsError) -> SettingsFile? {
        guard let path = try SettingsFlags(flags).configPath ?? environment["SYNCLINE_CONFIG"] else { return nil }
        func failure(_ cause: String, _ remedy: String) -> SettingsError {
            SettingsError([SettingProblem(path, cause, remedy)])
        }
        let remedy = "name a readable file with --config PATH, or leave it out"
        let data: Data
        do {
            data = try Data(contentsOf: URL(filePath: path))
        } catch {
            let reason = (error as? CocoaError)?.reason ?? "\(error)"
            throw failure("the settings file cannot be read (\(reason))", remedy)
        }
        guard data.count <= maximumBytes else { throw failure("the settings file is larger than 1 MiB", remedy) }
        do throws(BrokenText) {
            return try SettingsFile(path: path, bytes: data)
        } catch {
            throw failure("the settings file is not text: \(error)", "save it again as UTF-8")
        }
    }

    /// Returns what the file sets, in its order.
    func entries(table: [SettingDefinition] = SettingDefinition.all) throws(SettingsError) -> [SettingsEntry] {
        let found: [SettingsEntry]
        do throws(SettingsJSON.Failure) {
            if let entries = try SettingsJSON.read(text) { found = entries } else { found = try flatEntries(table) }
        } catch {
            throw problem(error.line, error.cause, error.remedy)
        }
        var lines: [String: Int] = [:]
        for entry in found {
            if let first = lines.updateValue(entry.line, forKey: entry.key) {
                let both = first == entry.line ? "twice" : "on line \(first) as well"
                throw problem(
                    entry.line,
                    "\(SettingDefinition.mention(entry.written)) is set \(both)",
                    "keep one of the two"
                )
            }
            if isRepaired, (entry.written + entry.value).contains("\u{fffd}") {
                throw problem(entry.line, "it has a character that is not UTF-8", "save the file again as UTF-8")
            }
        }
        return found.map { anchored($0, table) }
    }

    /// The paths of certificates and secrets are relative to this file, so that their folder can be moved as a whole.
    private func anchored(_ entry: SettingsEntry, _ table: [SettingDefinition]) -> SettingsEntry {
        let keys = ["tls-cert", "tls-key", "tls-ca", "tls-server-cert", "tls-server-key"] + table.compactMap(\.pathKey)
        guard keys.contains(entry.key), entry.value.first ?? "/" != "/", let slash = path.lastIndex(of: "/") else {
            return entry
        }
        var entry = entry
        entry.value = path[...slash] + entry.value
        return entry
    }

    private func problem(_ line: Int, _ cause: String, _ remedy: String) -> SettingsError {
        SettingsError([SettingProblem("line \(line) in \(path)", cause, remedy)])
    }

    private func flatEntries(_ table: [SettingDefinition]) throws(SettingsJSON.Failure) -> [SettingsEntry] {
        var entries: [SettingsEntry] = []
        for (number, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let line = line.trimmingSpaces
            if line.isEmpty || line.hasPrefix("#") { continue }
            guard let equals = line.firstIndex(of: "=") else {
                throw SettingsJSON.Failure(
                    line: number + 1,
                    cause: "it has no '='",
                    remedy: "write key = value, and comments after #"
                )
            }
            let value = line[line.index(after: equals)...].trimmingSpaces
            var entry = SettingsEntry(line[..<equals].trimmingSpaces, value, line: number + 1)
            if value.count >= 2, value.hasPrefix("\""), value.hasSuffix("\"") {
                entry.value = String(value.dropFirst().dropLast())
            }
            if let kind = table.first(where: { $0.key == entry.key })?.kind { entry.takeOffExtras(value, kind) }
            entries.append(entry)
        }
        return entries
    }
}

/// One setting as a file has it.
struct SettingsEntry: Equatable {
    let written: String
    var value: String
    let line: Int
    /// A warning, if the operator may have meant something other than what was read.
    var doubt: SettingValueError?

    init(_ written: String, _ value: String, line: Int) {
        self.written = written
        self.value = value
        self.line = line
    }

    /// `written` in the table's spelling, lower-case words joined by dashes.
    var key: String { written.lowercased().replacing(".", with: "-").replacing("_", with: "-") }

    /// Drops a comment behind the value and quotes, unless the value may have them: a folder can be called `data #1`.
    fileprivate mutating func takeOffExtras(_ text: String, _ kind: SettingKind) {
        var plain = text[...]
        if let quote = text.first, quote == "\"" || quote == "'", let end = text.dropFirst().firstIndex(of: quote) {
            let rest = text[text.index(after: end)...].trimmingSpaces
            guard rest.isEmpty || rest.hasPrefix("#") else { return }
            plain = text[..<end].dropFirst()
        } else if let mark = text.indices.first(where: { text[$0] == "#" && text[..<$0].last?.isWhitespace ?? true }) {
            plain = text[..<mark]
        }
        let found = plain.trimmingSpaces
        guard found != value.trimmingSpaces else { return }
        guard (try? SettingValue(value, as: kind)) != nil else { return value = found }
        doubt = SettingValueError(
            "everything after '=' is taken as the value, including '#' and quotes",
            "put a comment on a line of its own, or write the value in double quotes if it is meant this way"
        )
    }
}

extension CocoaError {
    fileprivate var reason: String {
        switch code {
        case .fileReadNoSuchFile, .fileNoSuchFile: "no such file"
        case .fileReadNoPermission: "permission denied"
        default: "error \(code.rawValue)"
        }
    }
}
