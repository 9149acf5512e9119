// SPDX-License-Identifier: Apache-2.0

extension Token.Kind {
    /// How tightly a binary operator binds what stands to its left and to its right.
    fileprivate var binding: (left: Int, right: Int)? {
        switch self {
        case .or: (1, 1)
        case .and: (2, 2)
        case .less, .greater, .lessOrEqual, .greaterOrEqual, .equal, .notEqual: (3, 3)
        case .dots: (5, 4)
        case .plus, .minus: (6, 6)
        case .star, .slash, .percent: (7, 7)
        case .caret: (10, 9)
        default: nil
        }
    }

    fileprivate var opcode: Opcode {
        switch self {
        case .plus: .add
        case .minus: .subtract
        case .star: .multiply
        case .slash: .divide
        case .percent: .modulo
        case .caret: .power
        case .less, .greater: .less
        case .lessOrEqual, .greaterOrEqual: .lessOrEqual
        case .equal: .equal
        default: .notEqual
        }
    }
}

extension Compiler {
    private static let unaryBinding = 8

    /// Compiles up to the first operator that binds no more tightly than this.
    mutating func expression(above floor: Int = 0) throws -> Expression {
        try descend()
        defer { ascend() }
        var left = try unary()
        while let binding = token.kind.binding, binding.left > floor {
            let kind = token.kind
            try advance()
            switch kind {
            case .and, .or: left = try shortCircuit(left, kind, binding: binding.right)
            case .dots: left = try concatenation(left, binding: binding.left)
            default: left = try binary(left, kind, binding: binding.right)
            }
        }
        return left
    }

    /// All but the last expression are put into the next registers.
    mutating func expressions() throws -> (count: Int, last: Expression) {
        var list = (count: 1, last: try expression())
        while try take(.comma) {
            try place(list.last)
            list = (list.count + 1, try expression())
        }
        return list
    }

    private mutating func binary(_ left: Expression, _ kind: Token.Kind, binding: Int) throws -> Expression {
        var first = try operand(left)
        var second = try operand(expression(above: binding))
        for operand in [first, second] {
            release(operand)
            note(operand)
        }
        if kind == .greater || kind == .greaterOrEqual { swap(&first, &second) }
        return Expression(.pending(emit(kind.opcode, b: first.index, c: second.index)))
    }

    private mutating func shortCircuit(_ left: Expression, _ kind: Token.Kind, binding: Int) throws -> Expression {
        if case .constant(let value) = left.place, (value.index < ~1) == (kind == .and) {
            // The left side decides nothing, because only the first two constants are false.
            return read(try expression(above: binding))
        }
        let result = try place(left)
        let jump = emit(kind == .and ? .jumpIfFalse : .jumpIfTrue, b: result.index)
        release(result)
        try place(expression(above: binding))
        patch(jump)
        return Expression(.register(result.index))
    }

    private mutating func concatenation(_ left: Expression, binding: Int) throws -> Expression {
        var parts = [try place(left)]
        repeat { parts.append(try place(expression(above: binding))) } while try take(.dots)
        for part in parts { note(part) }
        emit(.concatenate, a: parts[0].index, b: function.freeRegister - 1)
        function.freeRegister = parts[0].index + 1
        return Expression(.register(parts[0].index))
    }

    private mutating func unary() throws -> Expression {
        let kind = token.kind
        guard kind == .not || kind == .minus || kind == .hash else { return try simple() }
        try advance()
        let value = try operand(expression(above: Self.unaryBinding))
        if kind == .minus, value.index < 0, case .plain(.number(let number)) = chunk.constants[~value.index] {
            return constant(number: -number)
        }
        release(value)
        note(value)
        let opcode: Opcode = kind == .not ? .not : kind == .minus ? .negate : .length
        return Expression(.pending(emit(opcode, b: value.index, c: value.index)))
    }

    private mutating func simple() throws -> Expression {
        let result: Expression
        switch token.kind {
        case .number: result = constant(number: token.number)
        case .string: result = Expression(.constant(constant(word: token.word)))
        case .nil: result = .literal(nil)
        case .true: result = .literal(true)
        case .false: result = .literal(false)
        case .ellipsis:
            guard function.prototype.isVariadic else { throw error("cannot use '...' outside a vararg function") }
            result = Expression(.multiple(emit(.varargs, a: try reserve(), c: 1)))
        case .openBrace: return try tableConstructor()
        case .function:
            try advance()
            return try functionBody(isMethod: false, line: lexer.line)
        default: return try suffixed()
        }
        try advance()
        return result
    }

    /// A name or an expression in parentheses, with the fields, indexes and calls that follow it.
    mutating func suffixed() throws -> Expression {
        var result: Expression
        let line = lexer.line
        if token.kind == .name {
            result = try variable(name())
        } else if try take(.openParenthesis) {
            result = try expression()
            try require(.closeParenthesis, closing: .openParenthesis, from: line)
            result = read(result)
        } else {
            throw error("unexpected symbol")
        }
        while true {
            switch token.kind {
            case .dot: result = try field(of: result)
            case .openBracket:
                let table = try operand(result, allowingConstant: false)
                let key = try bracketedKey()
                let name = Name(kind: .field, word: key.index < 0 ? key.name?.word : nil)
                result = Expression(.indexed(table: table, key: key), name)
            case .colon: result = try methodCall(on: result)
            case .openParenthesis, .string, .openBrace: result = try call(place(result), placed: 0)
            default: return result
            }
        }
    }

    /// Skips the dot or colon and reads the name after it.
    mutating func field(of expression: Expression) throws -> Expression {
        let table = try operand(expression, allowingConstant: false)
        try advance()
        let key = constant(word: try name())
        return Expression(.indexed(table: table, key: key), key.name)
    }

    private mutating func bracketedKey() throws -> Operand {
        try advance()
        let key = try operand(expression())
        try require(.closeBracket)
        return key
    }

    private mutating func methodCall(on expression: Expression) throws -> Expression {
        try advance()
        let word = try name()
        let object = try operand(expression)
        release(object)
        let register = try reserve(2)
        emit(.move, a: register + 1, b: object.index)
        note(Operand(index: register + 1, name: expression.name))
        emit(.getIndex, a: register, b: register + 1, c: constant(word: word).index)
        return try call(Operand(index: register, name: Name(kind: .method, word: word)), placed: 1)
    }

    private mutating func call(_ callee: Operand, placed: Int) throws -> Expression {
        let line = lexer.line
        var count = 0
        switch token.kind {
        case .string, .openBrace: count = try placeAll((1, simple()))
        case .openParenthesis:
            guard line == lastLine else { throw error("ambiguous syntax (function call x new statement)") }
            try advance()
            if token.kind != .closeParenthesis { count = try placeAll(expressions()) }
            try require(.closeParenthesis, closing: .openParenthesis, from: line)
        default: throw error("function arguments expected")
        }
        note(callee)
        function.freeRegister = callee.index + 1
        let arguments = count == Self.all ? count : count + placed
        return Expression(.multiple(emit(.call, a: callee.index, b: arguments, c: 1, line: line)))
    }

    // MARK: Tables

    /// The items of a constructor wait in registers until there are this many.
    private static let itemsAtOnce = 50

    private mutating func tableConstructor() throws -> Expression {
        let line = lexer.line
        let table = try reserve()
        let creation = emit(.newTable, a: table)
        var (stored, waiting, fields) = (0, 0, 0)
        var item: Expression?
        try advance()
        while token.kind != .closeBrace {
            if let previous = item.take() { try place(previous) }
            if waiting == Self.itemsAtOnce {
                emit(.setItems, a: table, b: waiting, c: stored)
                (stored, waiting, function.freeRegister) = (stored + waiting, 0, table + 1)
            }
            if try token.kind == .openBracket || (token.kind == .name && peek() == .assign) {
                let key = try token.kind == .name ? constant(word: name()) : bracketedKey()
                try require(.assign)
                try store(expression(), in: Expression(.indexed(table: Operand(index: table), key: key)))
                release(key)
                fields += 1
            } else {
                item = try expression()
                waiting += 1
            }
            guard try take(.comma) || take(.semicolon) else { break }
        }
        try require(.closeBrace, closing: .openBrace, from: line)
        let count = try item.map { try placeAll((waiting, $0)) } ?? waiting
        if count != 0 { emit(.setItems, a: table, b: count, c: stored) }
        function.freeRegister = table + 1
        function.code[creation].b = Self.roundedSize(stored + waiting - (count == Self.all ? 1 : 0))
        function.code[creation].c = Self.roundedSize(fields)
        return Expression(.register(table))
    }

    /// Lua rounds sizes up to four significant bits, and `#` shows that when a table has holes.
    private static func roundedSize(_ size: Int) -> Int32 {
        var (digits, shift) = (size, 0)
        while digits >= 16 { (digits, shift) = ((digits + 1) / 2, shift + 1) }
        return Int32(digits << shift)
    }
}
