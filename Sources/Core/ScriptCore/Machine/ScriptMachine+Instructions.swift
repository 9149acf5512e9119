// SPDX-License-Identifier: Apache-2.0

extension ScriptMachine {
    /// Runs instructions until the steps are used up, the script has returned, or a library function has to wait.
    func execute() throws {
        var chunk: Handle = -1
        var code: [Instruction] = []
        while fuel > 0, var frame = frames.last {
            if usedMemory > collectionThreshold {
                guard try collectGarbage() else { return }
                frame.constants = chunks[frame.chunk].constants
            }
            if frame.chunk != chunk { (chunk, code) = (frame.chunk, chunks[frame.chunk].chunk.code) }
            var instruction: Instruction
            var isDone: Bool
            repeat {
                instruction = code[frame.next]
                frame.next &+= 1
                fuel &-= 1
                isDone = performSimply(instruction, in: &frame)
            } while isDone && fuel > 0
            frames[frames.count - 1].next = frame.next
            if isDone { return }
            try perform(instruction, in: frame)
            guard case .nothing = pending, case .none = event else { return }
        }
    }

    @inline(__always)
    func operand(_ index: Int32, in frame: Frame) -> Value {
        index >= 0 ? stack[frame.base &+ Int(index)] : constants[frame.constants &+ Int(~index)]
    }

    /// Does the common cases that neither fail, call nor allocate. Returns false, having done nothing, for the others.
    @inline(__always)
    private func performSimply(_ instruction: Instruction, in frame: inout Frame) -> Bool {
        let (a, b, c) = (frame.base &+ Int(instruction.a), instruction.b, instruction.c)
        switch instruction.opcode {
        case .move: stack[a] = operand(b, in: frame)
        case .not: stack[a] = .bool(!operand(b, in: frame).isTrue)
        case .jump: frame.next &+= Int(c)
        case .jumpIfTrue: if operand(b, in: frame).isTrue { frame.next &+= Int(c) }
        case .jumpIfFalse: if !operand(b, in: frame).isTrue { frame.next &+= Int(c) }
        case .add, .subtract, .multiply, .divide, .modulo, .negate, .less, .lessOrEqual:
            guard case .number(let left) = operand(b, in: frame), case .number(let right) = operand(c, in: frame) else {
                return false
            }
            stack[a] = Self.compute(instruction.opcode, left, right)
        case .equal, .notEqual:
            let (left, right) = (operand(b, in: frame), operand(c, in: frame))
            if case .table = left, case .table = right { return false }
            stack[a] = .bool((left == right) == (instruction.opcode == .equal))
        case .getUpvalue:
            let upvalue = upvalues[closures[frame.closure].upvalues[Int(b)]]
            stack[a] = if let slot = upvalue.slot { stack[slot] } else { upvalue.value }
        case .setUpvalue:
            let (handle, value) = (closures[frame.closure].upvalues[Int(c)], operand(b, in: frame))
            if let slot = upvalues[handle].slot { stack[slot] = value } else { upvalues[handle].value = value }
        case .getGlobal, .getIndex:
            let object = instruction.opcode == .getGlobal ? .table(library.globals) : operand(b, in: frame)
            guard case .table(let table) = object else { return false }
            let value = rawGet(table, operand(c, in: frame))
            if value.isNil, tables[table].metatable != nil { return false }
            stack[a] = value
        case .setIndex:
            guard case .table(let table) = stack[a], tables[table].metatable == nil, !tables[table].isReadOnly,
                let index = tables[table].arrayIndex(of: operand(b, in: frame))
            else { return false }
            tables[table].array[index] = operand(c, in: frame)
        case .count:
            guard case .number(let last) = stack[a], case .number(let limit) = stack[a &+ 1],
                case .number(let step) = stack[a &+ 2]
            else { preconditionFailure("A loop counts with something other than numbers.") }
            let counter = last + step
            guard step > 0 ? counter <= limit : limit <= counter else { break }
            stack[a] = .number(counter)
            stack[a &+ 3] = .number(counter)
            frame.next &+= Int(c)
        case .repeatIteration:
            guard !stack[a &+ 3].isNil else { break }
            stack[a &+ 2] = stack[a &+ 3]
            frame.next &+= Int(c)
        default: return false
        }
        return true
    }

    @inline(__always)
    static func compute(_ opcode: Opcode, _ left: Double, _ right: Double) -> Value {
        switch opcode {
        case .add: .number(left + right)
        case .subtract: .number(left - right)
        case .multiply: .number(left * right)
        case .divide: .number(left / right)
        case .modulo: .number(Numbers.modulo(left, right))
        case .negate: .number(-left)
        case .less: .bool(left < right)
        case .lessOrEqual: .bool(left <= right)
        default: .number(Numbers.power(left, right))
        }
    }

    @inline(never)
    private func perform(_ instruction: Instruction, in frame: Frame) throws {
        let (a, b, c) = (frame.base + Int(instruction.a), instruction.b, instruction.c)
        /// The number of values in a list that begins at this slot.
        func count(from first: Int) -> Int { b == Compiler.all ? top - first : Int(b) }
        fuel -= Cost.call
        switch instruction.opcode {
        case .getGlobal: try index(.table(library.globals), operand(c, in: frame), into: a, register: -1)
        case .getIndex: try index(operand(b, in: frame), operand(c, in: frame), into: a, register: Int(b))
        case .setGlobal: try assign(.table(library.globals), operand(b, in: frame), operand(c, in: frame), register: -1)
        case .setIndex: try assign(stack[a], operand(b, in: frame), operand(c, in: frame), register: a - frame.base)
        case .add, .subtract, .multiply, .divide, .modulo, .power, .negate: try calculate(instruction, in: frame)
        case .equal, .notEqual: try compareTables(instruction, in: frame)
        case .less, .lessOrEqual: try order(instruction, in: frame)
        case .length: stack[a] = try .integer(length(of: operand(b, in: frame), register: Int(b)))
        case .concatenate: try concatenate(a...frame.base + Int(b), in: frame)
        case .call: try call(at: a, count: count(from: a + 1), to: Destination(slot: a, count: Int(c)))
        case .tailCall: try tailCall(at: a, count: count(from: a + 1), from: frame)
        case .leave:
            closeUpvalues(from: frame.base)
            frames.removeLast()
            try deliver(from: a, count: count(from: a), to: frame.destination)
        case .prepareCount:
            try prepareCount(at: a)
            frames[frames.count - 1].next += Int(c)
        case .iterate:
            for offset in 0..<3 { stack[a + 3 + offset] = stack[a + offset] }
            try call(at: a + 3, count: 2, to: Destination(slot: a + 3, count: Int(c)))
        case .newTable: stack[a] = .table(try makeTable(items: Int(b), fields: Int(c)))
        case .setItems: try setItems(ofTableAt: a, count: count(from: a + 1), after: Int(c))
        case .closure: stack[a] = try makeClosure(prototype: Int(b), in: frame)
        case .close: closeUpvalues(from: a)
        case .varargs:
            let destination = Destination(slot: a, count: Int(c))
            try deliver(from: frame.base - frame.varargCount, count: frame.varargCount, to: destination)
        default: preconditionFailure("A simple instruction was not carried out.")
        }
    }

    private func prepareCount(at slot: Int) throws {
        func number(_ offset: Int, _ role: String) throws -> Double {
            guard let number = asNumber(stack[slot + offset]) else { throw error("'for' \(role) must be a number") }
            return number
        }
        let (first, limit, step) = (try number(0, "initial value"), try number(1, "limit"), try number(2, "step"))
        stack[slot] = .number(first - step)
        stack[slot + 1] = .number(limit)
        stack[slot + 2] = .number(step)
    }

    private func setItems(ofTableAt slot: Int, count: Int, after stored: Int) throws {
        guard case .table(let table) = stack[slot] else { preconditionFailure("A constructor has lost its table.") }
        if count > 0, stored + count > tables[table].array.count {
            try resize(table, array: stored + count, nodes: tables[table].nodes.count)
        }
        for offset in 0..<count { tables[table].array[stored + offset] = stack[slot + 1 + offset] }
        fuel -= count
    }
}
