// SPDX-License-Identifier: Apache-2.0

struct Lexer {
    private let source: [UInt8]
    private var position: Int
    private var start = 0
    /// The line on which the last token ends.
    private(set) var line = 1
    /// The keywords come first, and then all names and strings.
    private(set) var words = StringTable()
    /// The steps that looking up names may still take. Compiling cannot pause.
    var fuel = ScriptLimits.unbrokenSteps

    init(_ source: [UInt8], from position: Int) {
        self.source = source
        self.position = position
        for keyword in Token.Kind.keywords { _ = word(keyword.rawValue) }
    }

    mutating func word(_ text: String) -> Handle { word(Array(text.utf8)[...]) }

    private mutating func word(_ bytes: ArraySlice<UInt8>) -> Handle {
        let hash = StringTable.hash(bytes)
        return (words.find(bytes, hash: hash, fuel: &fuel) ?? words.add(Array(bytes), hash: hash)).handle
    }

    func error(_ message: String, near token: Token) -> SyntaxError {
        var text = source[token.range].text
        let first = source[padded: token.range.lowerBound]
        if token.kind == .endOfText { text = token.kind.rawValue }
        if token.kind == .stray, first.isControl { text = "char(\(first))" }
        if token.kind == .string, first != "[" { text = first.text + words.pool[token.word].bytes.text + first.text }
        return SyntaxError(line: line, message: "\(message) near '\(text)'")
    }

    mutating func next() throws -> Token {
        try skipBlanks()
        start = position
        var token = Token()
        let byte = current
        if isAtEnd {
            token.kind = .endOfText
        } else if byte.isLetter || byte == "_" {
            skipWord()
            token.word = word(source[start..<position])
            token.kind = token.word < Token.Kind.keywords.count ? Token.Kind.keywords[Int(token.word)] : .name
        } else if byte.isDigit || (byte == "." && source[padded: position + 1].isDigit) {
            (token.kind, token.number) = (.number, try number())
        } else if byte == "\"" || byte == "'" {
            (token.kind, token.word) = (.string, word(try quotedString()[...]))
        } else if byte == "[", let level = bracketLevel() {
            (token.kind, token.word) = (.string, word(try longString(level: level, of: "string")[...]))
        } else {
            token.kind = try symbol()
        }
        token.range = start..<position
        guard fuel > 0 else { throw SyntaxError(line: line, message: "chunk takes too long to compile") }
        return token
    }

    private var isAtEnd: Bool { position >= source.count }
    private var current: UInt8 { source[padded: position] }

    private func error(_ message: String, near text: String) -> SyntaxError {
        SyntaxError(line: line, message: "\(message) near '\(text)'")
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard current == character else { return false }
        position += 1
        return true
    }

    private mutating func skipWord() {
        while current.isAlphanumeric || current == "_" { position += 1 }
    }

    private mutating func skipLineBreak() {
        let first = current
        position += 1
        if current.isLineBreak, current != first { position += 1 }
        line += 1
    }

    private mutating func skipBlanks() throws {
        while true {
            if current.isLineBreak {
                skipLineBreak()
            } else if current.isSpace {
                position += 1
            } else if current == "-", source[padded: position + 1] == "-" {
                position += 2
                if current == "[", let level = bracketLevel() {
                    _ = try longString(level: level, of: "comment")
                } else {
                    while !isAtEnd, !current.isLineBreak { position += 1 }
                }
            } else {
                return
            }
        }
    }

    private mutating func symbol() throws -> Token.Kind {
        position += 1
        switch source[start] {
        case "+": return .plus
        case "-": return .minus
        case "*": return .star
        case "/": return .slash
        case "%": return .percent
        case "^": return .caret
        case "#": return .hash
        case "(": return .openParenthesis
        case ")": return .closeParenthesis
        case "{": return .openBrace
        case "}": return .closeBrace
        case "]": return .closeBracket
        case ";": return .semicolon
        case ":": return .colon
        case ",": return .comma
        case "=": return take("=") ? .equal : .assign
        case "<": return take("=") ? .lessOrEqual : .less
        case ">": return take("=") ? .greaterOrEqual : .greater
        case "~": return take("=") ? .notEqual : .stray
        case ".": return take(".") ? (take(".") ? .ellipsis : .dots) : .dot
        case "[":
            guard current == "=" else { return .openBracket }
            while take("=") {}
            throw error("invalid long string delimiter", near: source[start..<position].text)
        default: return .stray
        }
    }

    private mutating func number() throws -> Double {
        while current.isDigit || current == "." { position += 1 }
        if take("e") || take("E") { _ = take("+") || take("-") }
        skipWord()
        let text = source[start..<position]
        guard let number = Numbers.parse(text) else { throw error("malformed number", near: text.text) }
        return number
    }

    private mutating func quotedString() throws -> [UInt8] {
        let quote = current
        var bytes: [UInt8] = []
        position += 1
        while current != quote {
            if isAtEnd { throw error("unfinished string", near: "<eof>") }
            if current.isLineBreak { throw error("unfinished string", near: quote.text + bytes.text) }
            if !take("\\") {
                bytes.append(current)
                position += 1
            } else if current.isLineBreak {
                bytes.append(10)
                skipLineBreak()
            } else if current.isDigit {
                let digits = source[position...].prefix(3).prefix(while: \.isDigit)
                guard let byte = UInt8(exactly: digits.reduce(0) { $0 * 10 + $1.digit }) else {
                    throw error("escape sequence too large", near: quote.text + bytes.text)
                }
                bytes.append(byte)
                position += digits.count
            } else if !isAtEnd {
                // The control characters from 7 on have these letters.
                bytes.append(Array("abtnvfr".utf8).firstIndex(of: current).map { UInt8(7 + $0) } ?? current)
                position += 1
            }
        }
        position += 1
        return bytes
    }

    /// How many equals signs stand between the current bracket and a second one like it, if that follows them.
    private func bracketLevel() -> Int? {
        var end = position + 1
        while source[padded: end] == "=" { end += 1 }
        return source[padded: end] == current ? end - position - 1 : nil
    }

    private mutating func longString(level: Int, of what: String) throws -> [UInt8] {
        var bytes: [UInt8] = []
        position += level + 2
        if current.isLineBreak { skipLineBreak() }
        while current != "]" || bracketLevel() != level {
            if isAtEnd { throw error("unfinished long \(what)", near: "<eof>") }
            bytes.append(current.isLineBreak ? 10 : current)
            if current.isLineBreak { skipLineBreak() } else { position += 1 }
        }
        position += level + 2
        return bytes
    }
}
