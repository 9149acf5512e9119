// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclineSecrets

/// Reads the settings that take lists, and returns them with nothing but commas between their items.
enum SettingList {
    private static let maxBytes = 4_096

    /// Templates often write a list into a variable as JSON. Any other text is returned as it is.
    static func withCommas(_ text: String) -> String {
        guard text.hasPrefix("["), case .array(let items)? = try? JSONParser.parse(text) else { return text }
        let texts = items.compactMap { if case .string(let item) = $0 { item } else { nil } }
        return texts.count == items.count ? texts.joined(separator: ",") : text
    }

    static func prefixes(_ text: String) throws(SettingValueError) -> String {
        guard !["true", "yes", "on", "all"].contains(text.lowercased()) else {
            throw SettingValueError(
                "'\(text)' would select only the keys that begin with this word",
                "write `*` for all keys, or `\(text)*` if you mean those"
            )
        }
        var read: [String] = []
        for item in try items(text) { read.append(try prefix(item, example: "card:,user:")) }
        return read.joined(separator: ",")
    }

    /// The words are left to the setting's own reader.
    static func rules(_ text: String) throws(SettingValueError) -> String {
        var read: [String] = []
        for item in try items(text) where !item.isEmpty {
            guard let equals = item.lastIndex(of: "=") else {
                read.append(try prefix(item, example: "a:=WORD,b:=WORD"))
                continue
            }
            let name = try prefix(item[..<equals].trimmingSpaces, example: "a:=WORD,b:=WORD")
            guard !name.contains("*") else {
                throw SettingValueError("the prefix '\(name)' has a star", "write only what the keys begin with")
            }
            guard !read.contains(where: { $0[..<($0.lastIndex(of: "=") ?? $0.startIndex)] == name }) else {
                throw SettingValueError("the prefix '\(name)' is listed twice", "keep one of the two")
            }
            read.append(name + "=" + item[equals...].dropFirst().trimmingSpaces)
        }
        return read.joined(separator: ",")
    }

    private static func items(_ text: String) throws(SettingValueError) -> [String] {
        _ = try SettingValue(text, as: .text(maximumBytes: maxBytes))
        return text.split(separator: ",", omittingEmptySubsequences: false).map(\.trimmingSpaces)
    }

    private static func prefix(_ written: String, example: String) throws(SettingValueError) -> String {
        do {
            return try WrittenPrefix(written).text
        } catch {
            throw SettingValueError(
                error.reason,
                "write the list as `\(example)`; if your keys really have that character, put a backslash before it"
            )
        }
    }
}
