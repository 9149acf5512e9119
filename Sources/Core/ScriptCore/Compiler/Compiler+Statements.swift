// SPDX-License-Identifier: Apache-2.0

extension Compiler {
    /// Compiles up to the end of a block and leaves its locals alive.
    mutating func statements() throws {
        try descend()
        defer { ascend() }
        while !token.kind.endsBlock {
            let isLast = token.kind == .return || token.kind == .break
            try statement()
            _ = try take(.semicolon)
            function.freeRegister = function.locals.count
            if isLast { return }
        }
    }

    private mutating func block() throws {
        let first = function.locals.count
        try statements()
        dropLocals(from: first)
    }

    private mutating func statement() throws {
        let line = lexer.line
        switch token.kind {
        case .if: try conditional(line: line)
        case .while: try whileLoop(line: line)
        case .repeat: try repeatLoop(line: line)
        case .for: try forLoop(line: line)
        case .function: try functionDefinition(line: line)
        case .local: try localDefinition()
        case .return: try returnStatement()
        case .do:
            try advance()
            try block()
            try require(.end, closing: .do, from: line)
        case .break:
            try advance()
            guard let first = function.loops.last?.localCount else { throw error("no loop to break") }
            closeLocals(from: first)
            let jump = emit(.jump)
            function.loops[function.loops.count - 1].breaks.append(jump)
        default:
            let first = try suffixed()
            guard case .multiple(let call) = first.place else { return try assignment(to: first) }
            function.code[call].c = 0
        }
    }

    /// Returns the jump that is taken if the condition does not hold.
    private mutating func condition() throws -> Int {
        let value = try operand(expression())
        release(value)
        return emit(.jumpIfFalse, b: value.index)
    }

    private mutating func conditional(line: Int) throws {
        var exits: [Int] = []
        repeat {
            try advance()
            let skip = try condition()
            try require(.then)
            try block()
            if token.kind == .elseif || token.kind == .else { exits.append(emit(.jump)) }
            patch(skip)
        } while token.kind == .elseif
        if try take(.else) { try block() }
        for exit in exits { patch(exit) }
        try require(.end, closing: .if, from: line)
    }

    // MARK: Loops

    private mutating func beginLoop() { function.loops.append(Loop(localCount: function.locals.count)) }

    private mutating func endLoop() {
        for jump in function.loops.removeLast().breaks { patch(jump) }
    }

    private mutating func whileLoop(line: Int) throws {
        try advance()
        let start = function.code.count
        let exit = try condition()
        beginLoop()
        try require(.do)
        try block()
        patch(emit(.jump), to: start)
        try require(.end, closing: .while, from: line)
        patch(exit)
        endLoop()
    }

    private mutating func repeatLoop(line: Int) throws {
        try advance()
        let (start, first) = (function.code.count, function.locals.count)
        beginLoop()
        try statements()
        try require(.until, closing: .repeat, from: line)
        // The condition sees the locals of the body.
        let value = try operand(expression())
        dropLocals(from: first)
        patch(emit(.jumpIfFalse, b: value.index), to: start)
        endLoop()
    }

    private mutating func forLoop(line: Int) throws {
        try advance()
        let base = function.freeRegister
        var variables = [try name()]
        let isCounting = try take(.assign)
        var iteratorLine = line
        if isCounting {
            try place(expression())
            try require(.comma)
            try place(expression())
            try place(take(.comma) ? expression() : constant(number: 1))
        } else {
            guard token.kind == .comma || token.kind == .in else { throw error("'=' or 'in' expected") }
            while try take(.comma) { variables.append(try name()) }
            try require(.in)
            iteratorLine = lexer.line
            try place(expressions(), count: 3)
            // The iterator is called above its three values.
            function.freeRegister = try reserve(3)
        }
        let hidden = lexer.word("(for generator)")
        try declare([hidden, hidden, hidden])
        try require(.do)
        let entry = emit(isCounting ? .prepareCount : .jump, a: base)
        beginLoop()
        try declare(variables)
        try reserve(variables.count)
        try statements()
        dropLocals(from: base + 3)
        patch(entry)
        if !isCounting { emit(.iterate, a: base, c: variables.count, line: iteratorLine) }
        patch(emit(isCounting ? .count : .repeatIteration, a: base, line: line), to: entry + 1)
        try require(.end, closing: .for, from: line)
        endLoop()
        dropLocals(from: base)
    }

    // MARK: Definitions and assignments

    private mutating func functionDefinition(line: Int) throws {
        try advance()
        var target = try variable(name())
        while token.kind == .dot { target = try field(of: target) }
        let isMethod = token.kind == .colon
        if isMethod { target = try field(of: target) }
        try store(functionBody(isMethod: isMethod, line: line), in: target)
        function.lines[function.lines.count - 1] = Int32(line)
    }

    private mutating func localDefinition() throws {
        try advance()
        if try take(.function) {
            try declare([name()])
            let register = try reserve()
            try place(functionBody(isMethod: false, line: lexer.line), in: register)
            return
        }
        var words: [Handle] = []
        repeat {
            words.append(try name())
            let count = function.locals.count + words.count
            try check(count, atMost: ScriptLimits.locals, "local variables", inFunctionAt: function.line)
        } while try take(.comma)
        try place(take(.assign) ? expressions() : (1, .literal(nil)), count: words.count)
        try declare(words)
    }

    private mutating func assignment(to first: Expression) throws {
        var targets: [Expression] = []
        var target = first
        while true {
            switch target.place {
            case .local(let register): try preserve(register, in: &targets)
            case .upvalue, .global, .indexed: break
            default: throw error("syntax error")
            }
            targets.append(target)
            guard try take(.comma) else { break }
            try check(
                targets.count,
                atMost: ScriptLimits.locals,
                "variables in assignment",
                inFunctionAt: function.line
            )
            target = try suffixed()
        }
        try require(.assign)
        let values = try expressions()
        if values.count == targets.count {
            try store(values.last, in: targets.removeLast())
        } else {
            try place(values, count: targets.count)
        }
        for target in targets.reversed() { try store(Expression(.register(function.freeRegister - 1)), in: target) }
    }

    /// In `t[i], i = …` the local is assigned first, so the earlier targets get a copy of its old value.
    private mutating func preserve(_ register: Int, in targets: inout [Expression]) throws {
        var copy: Int?
        for index in targets.indices {
            guard case .indexed(var table, var key) = targets[index].place else { continue }
            guard table.index == register || key.index == register else { continue }
            let saved = try copy ?? place(Expression(.local(register))).index
            copy = saved
            if table.index == register { table.index = saved }
            if key.index == register { key.index = saved }
            targets[index].place = .indexed(table: table, key: key)
        }
    }

    private mutating func returnStatement() throws {
        try advance()
        guard !token.kind.endsBlock, token.kind != .semicolon else {
            emit(.leave)
            return
        }
        let first = function.freeRegister
        let values = try expressions()
        if values.count == 1, case .local(let register) = values.last.place {
            emit(.leave, a: register, b: 1)
            return
        }
        if values.count == 1, case .multiple(let last) = values.last.place, function.code[last].opcode == .call {
            function.code[last].opcode = .tailCall
        }
        emit(.leave, a: first, b: try placeAll(values))
    }
}
