// SPDX-License-Identifier: Apache-2.0

struct Token {
    /// Each raw value is how a message quotes the token.
    enum Kind: String, CaseIterable {
        case and, `break`, `do`, `else`, elseif, end, `false`, `for`, function, `if`, `in`, local, `nil`, not, or
        case `repeat`, `return`, then, `true`, until, `while`
        case plus = "+", minus = "-", star = "*", slash = "/", percent = "%", caret = "^", hash = "#"
        case equal = "==", notEqual = "~=", lessOrEqual = "<=", greaterOrEqual = ">=", less = "<", greater = ">"
        case assign = "=", openParenthesis = "(", closeParenthesis = ")", openBrace = "{", closeBrace = "}"
        case openBracket = "[", closeBracket = "]", semicolon = ";", colon = ":", comma = ","
        case dot = ".", dots = "..", ellipsis = "..."
        case name = "<name>", string = "<string>", number = "<number>", endOfText = "<eof>"
        /// A character that means nothing in Lua.
        case stray

        static let keywords = Array(allCases.prefix { $0 != .plus })

        var endsBlock: Bool {
            switch self {
            case .else, .elseif, .end, .until, .endOfText: true
            default: false
            }
        }
    }

    var kind = Kind.endOfText
    /// Where it stands in the source.
    var range = 0..<0
    /// The text of a name or a string.
    var word: Handle = 0
    var number = 0.0
}

struct SyntaxError: Error {
    var line: Int
    var message: String
}
