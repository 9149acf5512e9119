// SPDX-License-Identifier: Apache-2.0
import SynclineCProcess

extension Secret {
    /// Keeps this process's memory out of core dumps and away from tracers. Returns false if the system refuses.
    package static func forbidDumps() -> Bool { syncline_forbid_dumps() == 0 }

    /// Hides the passwords of URLs, and every word that looks like a token or a key. A message about a mistake repeats
    /// what was written, and that may be a secret in the wrong place, such as where the name of its file belongs.
    package static func masking(_ message: String) -> String {
        // The examples in our own messages have the word "password" there.
        let login = #/(?<user>://[^\s:/]*:)(?!password@)\S+@/#
        return message.split { $0.isWhitespace || "'\"`,:@".contains($0) }.filter(looksRandom)
            .reduce(message.replacing(login) { "\($0.user)(hidden)@" }) { $0.replacing($1, with: "(hidden)") }
    }

    private static func looksRandom(_ word: Substring) -> Bool {
        guard word.count >= 32, word.allSatisfy({ $0.isLetter || $0.isNumber || "+/=_-".contains($0) }) else {
            return false
        }
        // A word with a slash is a path unless it ends as base 64 does.
        return word.hasSuffix("=") || word.hasPrefix("syn_")
            || (!word.contains("/") && word.contains(where: \.isNumber))
    }
}
