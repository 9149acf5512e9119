// SPDX-License-Identifier: Apache-2.0

/// Turns a text into a chunk in one pass. It builds no tree, so only nested text needs recursion, and that is bounded.
///
/// The locals of a function are its first registers, and the registers above them are used as a stack.
struct Compiler {
    struct Local {
        var word: Handle
        var isCaptured = false
    }

    struct Loop {
        var localCount: Int
        var breaks: [Int] = []
    }

    struct Function {
        /// The line on which it begins, or 0 for the whole text.
        var line = 0
        var prototype = Prototype()
        var code: [Instruction] = []
        var lines: [Int32] = []
        var notes: [Chunk.Note] = []
        var locals: [Local] = []
        var captures: [Prototype.Capture] = []
        var loops: [Loop] = []
        var freeRegister = 0
    }

    var lexer: Lexer
    var token = Token()
    private var tokenAhead: Token?
    /// The line of the token before the current one. Instructions are put down to it.
    private(set) var lastLine = 1
    private var depth = 0
    var chunk: Chunk
    var function = Function()
    /// The functions around the current one, outermost first.
    var enclosing: [Function] = []
    /// The constant of each word that has one, and 0 for the others.
    var wordConstants: [Int] = []

    /// Throws the message as Lua words it.
    static func compile(_ source: [UInt8], from start: Int = 0, origin: String) throws(ScriptError) -> SharedChunk {
        guard source.count <= ScriptLimits.source else {
            throw ScriptError(message: "a script may have at most \(ScriptLimits.source) bytes")
        }
        var compiler = Compiler(lexer: Lexer(source, from: start), chunk: Chunk(origin: origin))
        do {
            compiler.function.prototype.isVariadic = true
            try compiler.advance()
            try compiler.statements()
            try compiler.require(.endOfText)
            compiler.finishFunction()
        } catch {
            let fault = error as? SyntaxError ?? SyntaxError(line: 0, message: "\(error)")
            throw ScriptError(message: "\(compiler.chunk.title(width: 80)):\(fault.line): \(fault.message)")
        }
        compiler.chunk.words = compiler.lexer.words.pool.objects.map(\.bytes)
        return SharedChunk(compiler.chunk)
    }

    private init(lexer: Lexer, chunk: Chunk) {
        self.lexer = lexer
        self.chunk = chunk
    }

    // MARK: Tokens

    func error(_ message: String) -> SyntaxError { lexer.error(message, near: token) }

    mutating func advance() throws {
        lastLine = lexer.line
        token = try tokenAhead.take() ?? lexer.next()
    }

    mutating func peek() throws -> Token.Kind {
        let next = try lexer.next()
        tokenAhead = next
        return next.kind
    }

    mutating func take(_ kind: Token.Kind) throws -> Bool {
        guard token.kind == kind else { return false }
        try advance()
        return true
    }

    mutating func require(_ kind: Token.Kind) throws {
        guard try take(kind) else { throw error("'\(kind.rawValue)' expected") }
    }

    mutating func require(_ kind: Token.Kind, closing opener: Token.Kind, from line: Int) throws {
        guard token.kind != kind, line != lexer.line else { return try require(kind) }
        throw error("'\(kind.rawValue)' expected (to close '\(opener.rawValue)' at line \(line))")
    }

    mutating func name() throws -> Handle {
        let word = token.word
        try require(.name)
        return word
    }

    // MARK: Limits

    mutating func descend() throws {
        depth += 1
        guard depth < ScriptLimits.syntaxDepth else {
            throw SyntaxError(line: lexer.line, message: "chunk has too many syntax levels")
        }
    }

    mutating func ascend() { depth -= 1 }

    func check(_ count: Int, atMost limit: Int, _ what: String, inFunctionAt line: Int) throws {
        guard count > limit else { return }
        let place = line == 0 ? "main function" : "function at line \(line)"
        throw SyntaxError(line: lexer.line, message: "\(place) has more than \(limit) \(what)")
    }

    // MARK: Functions

    /// Compiles parameters and a body, which begin at the current token.
    mutating func functionBody(isMethod: Bool, line: Int) throws -> Expression {
        enclosing.append(function)
        function = Function(line: line)
        var parameters = isMethod ? [lexer.word("self")] : []
        try require(.openParenthesis)
        if token.kind != .closeParenthesis {
            repeat {
                guard token.kind == .name || token.kind == .ellipsis else { throw error("<name> or '...' expected") }
                if try take(.ellipsis) { function.prototype.isVariadic = true } else { parameters.append(try name()) }
            } while try !function.prototype.isVariadic && take(.comma)
        }
        try declare(parameters)
        try reserve(parameters.count)
        function.prototype.parameterCount = parameters.count
        try require(.closeParenthesis)
        try statements()
        try require(.end, closing: .function, from: line)
        finishFunction()
        function = enclosing.removeLast()
        return Expression(.pending(emit(.closure, b: chunk.prototypes.count - 1)))
    }

    private mutating func finishFunction() {
        emit(.leave)
        let start = chunk.code.count
        function.prototype.start = start
        function.prototype.captures = chunk.captures.count..<chunk.captures.count + function.captures.count
        chunk.prototypes.append(function.prototype)
        chunk.captures += function.captures
        chunk.code += function.code
        chunk.lines += function.lines
        for var note in function.notes {
            note.instruction += Int32(start)
            chunk.notes.append(note)
        }
    }

    // MARK: Variables

    /// The registers of these locals are the next above those of the others.
    mutating func declare(_ words: [Handle]) throws {
        let count = function.locals.count + words.count
        try check(count, atMost: ScriptLimits.locals, "local variables", inFunctionAt: function.line)
        for word in words { function.locals.append(Local(word: word)) }
    }

    /// Emits what ends the life of the locals from this one on, if a closure could tell.
    mutating func closeLocals(from first: Int) {
        if function.locals[first...].contains(where: \.isCaptured) { emit(.close, a: first) }
    }

    mutating func dropLocals(from first: Int) {
        closeLocals(from: first)
        function.locals.removeSubrange(first...)
        function.freeRegister = first
    }

    mutating func variable(_ word: Handle) throws -> Expression {
        if let register = function.locals.lastIndex(where: { $0.word == word }) {
            return Expression(.local(register), Name(kind: .local, word: word))
        }
        for level in enclosing.indices.reversed() {
            lexer.fuel -= 16 + enclosing[level].locals.count / 4
            guard let register = enclosing[level].locals.lastIndex(where: { $0.word == word }) else { continue }
            enclosing[level].locals[register].isCaptured = true
            var source = Prototype.Capture(isRegister: true, index: register)
            // Each function in between hands the variable on.
            for inner in level + 1..<enclosing.count { source = enclosing[inner].capture(source) }
            source = function.capture(source)
            try check(function.captures.count, atMost: ScriptLimits.upvalues, "upvalues", inFunctionAt: function.line)
            for outer in enclosing[level...] {
                try check(outer.captures.count, atMost: ScriptLimits.upvalues, "upvalues", inFunctionAt: outer.line)
            }
            return Expression(.upvalue(source.index), Name(kind: .upvalue, word: word))
        }
        return Expression(.global(constant(word: word)), Name(kind: .global, word: word))
    }
}

extension Compiler.Function {
    /// Makes an upvalue of a variable, and returns how a function inside this one reaches it.
    fileprivate mutating func capture(_ source: Prototype.Capture) -> Prototype.Capture {
        let index = captures.firstIndex(of: source) ?? captures.count
        if index == captures.count { captures.append(source) }
        return Prototype.Capture(isRegister: false, index: index)
    }
}
