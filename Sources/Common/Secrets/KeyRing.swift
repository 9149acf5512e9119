// SPDX-License-Identifier: Apache-2.0

/// The lines of `cache-keys`. The first line that applies to a name says how its value is written, and all are read.
package struct KeyRing: Sendable {
    /// The reason never quotes a line, because that may be most of a key.
    package struct Mistake: Error, Equatable {
        package let reason: String
    }

    package static let maxLines = 32

    /// Each line is named here in a form that anyone may see.
    package private(set) var ids: [String] = []
    private(set) var keys: [EncryptionKey] = []
    private var plain: [(prefixes: EncryptedPrefixes?, isWritten: Bool)] = []

    package init(_ text: Secret) throws(Mistake) {
        let lines = text.lines
        guard lines.count <= Self.maxLines else { throw Mistake(reason: "it has more than \(Self.maxLines) lines") }
        for (number, line) in zip(1..., lines) {
            if let key = EncryptionKey(line) {
                let id = key.id.hexadecimal
                guard !ids.contains(id) else { throw Mistake(reason: "it has the key \(id) twice") }
                keys.append(key)
                ids.append(id)
                continue
            }
            let words = line.revealed.split(maxSplits: 1, whereSeparator: \.isWhitespace).map(String.init)
            let scope = words.count > 1 ? words[1] : "*"
            // A key that lost its line end must not be shown as a prefix.
            guard words.first == "plain", EncryptionKey(Secret(String(scope.suffix(64)))) == nil,
                let prefixes = Self.prefixes(scope)
            else {
                throw Mistake(reason: "its entry \(number) is neither 64 hexadecimal digits nor like `plain a:,b:`")
            }
            plain.append((words.count > 1 ? prefixes : nil, keys.isEmpty))
            ids.append(words.count == 1 ? "plain" : "plain " + prefixes.names.joined(separator: ","))
        }
        guard !keys.isEmpty else { throw Mistake(reason: "it has no key") }
    }

    private static func prefixes(_ scope: String) -> EncryptedPrefixes? {
        let items = scope.split(separator: ",", omittingEmptySubsequences: false)
        let read = try? items.map { try WrittenPrefix(Secret(String($0)).trimmed.revealed).text }
        return read.flatMap { EncryptedPrefixes($0.joined(separator: ",")) }
    }

    package var allowsPlain: Bool { !plain.isEmpty }

    func readsPlain(_ name: [UInt8], _ sealed: EncryptedPrefixes) -> Bool {
        plain.contains { Self.applies($0.prefixes, name, sealed) }
    }

    /// Returns nil if the value is written unencrypted.
    func writingKey(_ name: [UInt8], _ sealed: EncryptedPrefixes) -> EncryptionKey? {
        plain.contains { $0.isWritten && Self.applies($0.prefixes, name, sealed) } ? nil : keys[0]
    }

    /// A longer encrypted prefix wins, so that its values stay encrypted while a wider one is being started or stopped.
    private static func applies(_ scope: EncryptedPrefixes?, _ name: [UInt8], _ sealed: EncryptedPrefixes) -> Bool {
        scope.map { $0.longestMatch(name) ?? -1 >= sealed.longestMatch(name) ?? 0 } ?? true
    }
}
