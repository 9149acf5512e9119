// SPDX-License-Identifier: Apache-2.0

/// A key prefix as an operator has typed it.
///
/// Any text is a possible prefix. So the brackets, quotes or separators of another notation would become part of it,
/// and the keys that it was meant for would go unprotected without a word.
package struct WrittenPrefix {
    package struct Mistake: Error, Equatable {
        package let reason: String
    }

    /// The punctuation that keys usually have. Braces are those of a hash tag.
    private static let usual = ":_-./@=+%~!&#*\\{}"

    /// The prefix without the backslashes that stood before unusual characters.
    package private(set) var text = ""

    package init(_ written: some StringProtocol) throws(Mistake) {
        var rest = Array(written)[...]
        var bare = ""
        while let character = rest.popFirst() {
            if character == "\\", let next = rest.first, !Self.isUsual(next) || "{}#".contains(next) {
                text.append(rest.removeFirst())
                bare.append("_")
                continue
            }
            guard Self.isUsual(character), character != "#" || !text.isEmpty else {
                throw Mistake(reason: "a prefix has \(Self.name(of: character))")
            }
            text.append(character)
            bare.append(character)
        }
        let isList = bare.hasPrefix("{") && bare.hasSuffix(":}")
        guard !isList, bare.count(where: { $0 == "{" }) == bare.count(where: { $0 == "}" }) else {
            throw Mistake(reason: "a prefix has a brace that belongs to no hash tag")
        }
    }

    private static func isUsual(_ character: Character) -> Bool {
        character.isLetter || character.isNumber || usual.contains(character)
    }

    private static func name(of character: Character) -> String {
        if character.isWhitespace { return "a blank or a line end" }
        if let byte = character.asciiValue, (0x21...0x7e).contains(byte) { return "the character \(character)" }
        let number = String(character.unicodeScalars.first?.value ?? 0, radix: 16, uppercase: true)
        return "the character U+\(String(repeating: "0", count: max(0, 4 - number.count)))\(number)"
    }
}
