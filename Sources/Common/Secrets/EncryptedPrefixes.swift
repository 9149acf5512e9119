// SPDX-License-Identifier: Apache-2.0

/// Prefixes that select cache keys, as `card:,user:` does. A star selects all.
package struct EncryptedPrefixes: Sendable {
    private(set) var prefixes: [[UInt8]] = []

    /// A prefix may end with a star, as in a grant. Taken literally, `card:*` would leave every card unencrypted
    /// without a word, and so would the other patterns and separators that are refused here.
    package init?(_ text: String) {
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let words = part.split(whereSeparator: \.isWhitespace)
            guard words.count == 1 else { return nil }
            let prefix = Array(words[0].utf8.dropLast(words[0].hasSuffix("*") ? 1 : 0))
            guard !prefix.contains(where: "*\"'".utf8.contains) else { return nil }
            if !prefixes.contains(prefix) { prefixes.append(prefix) }
        }
        prefixes.sort { $0.lexicographicallyPrecedes($1) }
    }

    /// The order is fixed, so that the lists of two nodes can be compared.
    package var names: [String] { texts.map { $0.isEmpty ? "*" : $0 } }

    /// The prefixes themselves, of which the star is the empty one.
    package var texts: [String] { prefixes.map { String(decoding: $0, as: UTF8.self) } }

    package func covers(_ name: UnsafeRawBufferPointer) -> Bool { prefixes.contains { name.starts(with: $0) } }

    func longestMatch(_ name: [UInt8]) -> Int? { prefixes.last { name.starts(with: $0) }?.count }

    package func covers(_ name: [UInt8]) -> Bool { name.withUnsafeBytes { covers($0) } }
}
