// SPDX-License-Identifier: Apache-2.0
/// Finds prefixes that cover all encrypted values of a backup, which an older one does not name.
package struct PrefixSurvey: Sendable {
    private static let maxGuesses = 32

    private var found: [String]
    private let configured: [String]
    /// The beginnings of the other keys. They are as long as their number allows, so that they cover little else.
    private var guesses: [ArraySlice<UInt8>] = []
    private var guessedBytes = Int.max

    /// - Parameter named: The backup's own prefixes.
    /// - Parameter configured: Those of the restored node's `cache-sealed`.
    package init(named: [String], configured: [String]) {
        found = named
        self.configured = configured
    }

    package var prefixes: [String] {
        var all = found
        for guess in guesses {
            var text = guess
            while String(validating: text, as: UTF8.self) == nil { text.removeLast() }
            if case let prefix = String(decoding: text, as: UTF8.self), !all.contains(prefix) { all.append(prefix) }
        }
        return all.sorted()
    }

    /// The prefixes whose keys the restored node will refuse.
    package var lacking: [String] {
        prefixes.filter { prefix in !configured.contains { prefix.utf8.starts(with: $0.utf8) } }
    }

    package mutating func note(encrypted name: [UInt8]) {
        guard !found.contains(where: { name.starts(with: $0.utf8) }) else { return }
        if let prefix = configured.first(where: { name.starts(with: $0.utf8) }) { return found.append(prefix) }
        guess(name[...])
        while guesses.count > Self.maxGuesses {
            guessedBytes = (guesses.map(\.count).max() ?? 1) - 1
            for longer in exchange(&guesses, with: []) { guess(longer) }
        }
    }

    private mutating func guess(_ name: ArraySlice<UInt8>) {
        if case let start = name.prefix(guessedBytes), !guesses.contains(start) { guesses.append(start) }
    }
}
