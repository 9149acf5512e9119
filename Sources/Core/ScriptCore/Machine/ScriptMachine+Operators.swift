// SPDX-License-Identifier: Apache-2.0

extension ScriptMachine {
    // MARK: Coercion

    func asNumber(_ value: Value) -> Double? {
        switch value {
        case .number(let number): return number
        case .string(let id):
            let bytes = strings[id]
            fuel -= Cost.allocation + bytes.count
            return Numbers.parse(bytes[...])
        default: return nil
        }
    }

    func asBytes(_ value: Value) -> [UInt8]? {
        switch value {
        case .string(let id): return strings[id]
        case .number(let number):
            fuel -= number == number.rounded() ? Cost.allocation : Cost.conversion
            return Numbers.text(number)
        default: return nil
        }
    }

    /// `tostring` without metamethods. An object has a made-up address, which is the same in every run.
    func display(_ value: Value) -> [UInt8] {
        func address(_ kind: Int, _ handle: Handle) -> [UInt8] {
            Array("\(value.typeName): 0x\(String(kind << 44 | Int(handle) << 4, radix: 16))".utf8)
        }
        return switch value {
        case .none: Array("nil".utf8)
        case .bool(let truth): Array("\(truth)".utf8)
        case .number, .string: asBytes(value) ?? []
        case .table(let handle): address(5, handle)
        case .closure(let handle): address(6, handle)
        case .native(let handle): address(7, handle)
        case .null: Array("userdata: (nil)".utf8)
        }
    }

    // MARK: Operators

    private func metamethod(_ word: Word, ofEither left: Value, _ right: Value) -> Value? {
        let handler = metamethod(word, of: left)
        let found = handler.isNil ? metamethod(word, of: right) : handler
        return found.isNil ? nil : found
    }

    private func metamethod(_ word: Word, ofBoth left: Value, _ right: Value) -> Value? {
        let handler = metamethod(word, of: left)
        return !handler.isNil && handler == metamethod(word, of: right) ? handler : nil
    }

    func calculate(_ instruction: Instruction, in frame: Frame) throws {
        let slot = frame.base + Int(instruction.a)
        let (left, right) = (operand(instruction.b, in: frame), operand(instruction.c, in: frame))
        let first = asNumber(left)
        if let first, let second = asNumber(right) {
            return stack[slot] = Self.compute(instruction.opcode, first, second)
        }
        let word: Word =
            switch instruction.opcode {
            case .add: .add
            case .subtract: .sub
            case .multiply: .mul
            case .divide: .div
            case .modulo: .mod
            case .power: .pow
            default: .unm
            }
        guard let handler = metamethod(word, ofEither: left, right) else {
            let (culprit, register) = first == nil ? (left, instruction.b) : (right, instruction.c)
            throw typeError("perform arithmetic on", culprit, register: Int(register))
        }
        try call(handler, with: left, right, to: Destination(slot: slot, count: 1))
    }

    func compareTables(_ instruction: Instruction, in frame: Frame) throws {
        let (slot, wantsEqual) = (frame.base + Int(instruction.a), instruction.opcode == .equal)
        let (left, right) = (operand(instruction.b, in: frame), operand(instruction.c, in: frame))
        guard left != right, let handler = metamethod(.eq, ofBoth: left, right) else {
            return stack[slot] = .bool((left == right) == wantsEqual)
        }
        let destination = Destination(slot: slot, count: wantsEqual ? Destination.truth : Destination.untruth)
        try call(handler, with: left, right, to: destination)
    }

    /// Strings are ordered by their bytes, whatever the locale of the node is.
    func order(_ instruction: Instruction, in frame: Frame) throws {
        let (slot, isStrict) = (frame.base + Int(instruction.a), instruction.opcode == .less)
        let (left, right) = (operand(instruction.b, in: frame), operand(instruction.c, in: frame))
        if case .string(let first) = left, case .string(let second) = right {
            spend(onBytes: min(strings[first].count, strings[second].count))
            return stack[slot] = .bool(
                first == second ? !isStrict : strings[first].lexicographicallyPrecedes(strings[second])
            )
        }
        if case .table = left, case .table = right {
            if let handler = metamethod(isStrict ? .lt : .le, ofBoth: left, right) {
                return try call(handler, with: left, right, to: Destination(slot: slot, count: Destination.truth))
            }
            if !isStrict, let handler = metamethod(.lt, ofBoth: left, right) {
                return try call(handler, with: right, left, to: Destination(slot: slot, count: Destination.untruth))
            }
        }
        if left.typeName == right.typeName { throw error("attempt to compare two \(left.typeName) values") }
        throw error("attempt to compare \(left.typeName) with \(right.typeName)")
    }

    func length(of value: Value, register: Int) throws -> Int {
        switch value {
        case .string(let id): strings[id].count
        case .table(let table): rawLength(table)
        default: throw typeError("get length of", value, register: register)
        }
    }

    /// Joins from the right. When a metamethod has to join two, the instruction runs again for the rest.
    func concatenate(_ slots: ClosedRange<Int>, in frame: Frame) throws {
        // No script can have this value. It marks the operands that an earlier round has joined.
        let joined = Value.native(-1)
        var last = slots.upperBound
        while stack[last] == joined { last -= 1 }
        fuel -= slots.count
        while last > slots.lowerBound {
            let (left, right) = (stack[last - 1], stack[last])
            guard left.isText, right.isText else {
                guard let handler = metamethod(.concat, ofEither: left, right) else {
                    let culprit = left.isText ? last : last - 1
                    throw typeError("concatenate", stack[culprit], register: culprit - frame.base)
                }
                for slot in last...slots.upperBound { stack[slot] = joined }
                return try call(handler, with: left, right, to: Destination(slot: last - 1, count: Destination.again))
            }
            var first = last - 1
            while first > slots.lowerBound, stack[first - 1].isText { first -= 1 }
            var size = 0
            for case .string(let id) in stack[first...last] { size += strings[id].count }
            try require(size)
            var bytes: [UInt8] = []
            bytes.reserveCapacity(size + 16)
            for slot in first...last { bytes += asBytes(stack[slot]) ?? [] }
            stack[first] = try makeString(bytes)
            last = first
        }
    }
}
