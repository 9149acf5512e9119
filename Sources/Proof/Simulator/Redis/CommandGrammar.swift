// SPDX-License-Identifier: Apache-2.0

/// The syntax of a command as a tree.
indirect enum CommandGrammar {
    /// One of these words. Those in lower case stand for an argument.
    case word(among: [String])
    /// Nothing, or one of these phrases.
    case option(among: [[CommandGrammar]], repeats: Bool)

    static func phrase(of syntax: String) -> [CommandGrammar] {
        var words = syntax.flatMap { $0 == "[" || $0 == "]" ? " \($0) " : "\($0)" }.split(separator: " ").map {
            String($0)
        }[...]
        return phrases(from: &words).all[0]
    }

    /// Reads as far as the closing bracket.
    private static func phrases(from words: inout ArraySlice<String>) -> (all: [[CommandGrammar]], repeats: Bool) {
        // `EX seconds|PX ms` chooses between phrases, and `AGGREGATE SUM|MIN` between words.
        let choosesPhrases = words.prefix { $0 != "[" && $0 != "]" }.contains {
            $0.first?.isLowercase == true && $0.contains("|")
        }
        var all: [[CommandGrammar]] = [[]]
        var repeats = false
        while let word = words.popFirst(), word != "]" {
            let choices = word.split(separator: "|").map(String.init)
            switch word {
            case "…": repeats = true
            case "[":
                let inner = phrases(from: &words)
                all[all.count - 1].append(.option(among: inner.all, repeats: inner.repeats))
            case _ where choosesPhrases:
                all[all.count - 1].append(.word(among: [choices[0]]))
                all += choices.dropFirst().map { [.word(among: [$0])] }
            default: all[all.count - 1].append(.word(among: choices))
            }
        }
        return (all, repeats)
    }
}
