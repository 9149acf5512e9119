// SPDX-License-Identifier: Apache-2.0

/// `struct`, with the sizes and the byte order of x86-64 on every machine.
enum StructLibrary {
    static var functions: Library.Functions { ["pack": pack, "unpack": unpack, "size": size] }

    private static func pack(_ lua: ScriptMachine) throws {
        var format = Format(try lua.bytes(1))
        var (output, argument) = ([UInt8](), 1)
        try lua.work { lua in
            guard let field = try format.next(at: output.count, lua) else {
                try lua.push(output)
                return true
            }
            try lua.require(output.count)
            output += repeatElement(0, count: field.padding + (field.letter == "x" ? 1 : 0))
            guard field.letter.isLetter, field.letter != "x" else { return false }
            argument += 1
            // In Redis a nil follows the arguments, so a missing one is called that.
            let isText = field.letter == "c" || field.letter == "s"
            if argument > lua.argumentCount {
                throw lua.argumentError(argument, "\(isText ? "string" : "number") expected, got nil")
            }
            guard isText else {
                output.add(
                    bits(of: try lua.number(argument), as: field.letter),
                    size: field.size,
                    isBigEndian: format.isBigEndian
                )
                return false
            }
            let bytes = try lua.bytes(argument)
            guard bytes.count >= field.size else { throw lua.argumentError(argument + 1, "string too short") }
            try lua.append(bytes.prefix(field.size == 0 ? bytes.count : field.size), to: &output)
            if field.letter == "s" { output.append(0) }
            return false
        }
    }

    private static func bits(of number: Double, as letter: UInt8) -> UInt {
        letter == "f"
            ? UInt(Float(number).bitPattern) : letter == "d" ? UInt(number.bitPattern) : Numbers.unsigned(number)
    }

    private static func unpack(_ lua: ScriptMachine) throws {
        var format = Format(try lua.bytes(1))
        let (data, first) = (try lua.bytes(2), try lua.integer(3, or: 1))
        guard first != 0 else { throw lua.argumentError(3, "offset must be 1 or greater") }
        var position = first < 0 ? data.count + 1 : min(first, ScriptLimits.memory * 2) - 1
        try lua.work { lua in
            guard let field = try format.next(at: position, lua) else {
                try lua.push(position + 1)
                return true
            }
            position += field.padding
            guard field.size <= data.count - position else { throw lua.argumentError(2, "data string too short") }
            guard lua.hasRoom(forResults: 2) else { throw lua.error("stack overflow (too many results)") }
            position += try read(field, from: data, at: position, isBigEndian: format.isBigEndian, lua)
            return false
        }
    }

    /// Gives the value of a field as a result, and returns its length.
    private static func read(_ field: Field, from data: [UInt8], at start: Int, isBigEndian: Bool, _ lua: ScriptMachine)
        throws -> Int
    {
        var size = field.size
        switch field.letter {
        case "s":
            let text = data[start...].beforeZero
            lua.spend(onBytes: text.count)
            guard text.endIndex < data.count else { throw lua.error("unfinished string in data") }
            try lua.push(lua.makeString(text))
            return text.count + 1
        case "c":
            if size == 0 {
                guard lua.resultCount > 0, let previous = lua.asNumber(lua.stack[lua.top - 1]) else {
                    throw lua.error("format 'c0' needs a previous size")
                }
                lua.top -= 1
                size = Numbers.signed(previous)
                guard (0...data.count - start).contains(size) else {
                    throw lua.argumentError(2, "data string too short")
                }
            }
            try lua.push(lua.makeString(data[start..<start + size]))
        case _ where field.letter == "x" || !field.letter.isLetter: break
        default:
            let bits = data.bits(at: start, size: size, isBigEndian: isBigEndian)
            let unused = max(0, 64 - 8 * size)
            let number =
                switch field.letter {
                case "f": Double(Float(bitPattern: UInt32(bits)))
                case "d": Double(bitPattern: UInt64(bits))
                default: field.letter.isLower ? Double(Int(bitPattern: bits << unused) >> unused) : Double(bits)
                }
            try lua.push(.number(number))
        }
        return size
    }

    private static func size(_ lua: ScriptMachine) throws {
        var format = Format(try lua.bytes(1))
        format.skipsUnknownLetters = true
        var size = 0
        try lua.work { lua in
            guard let field = try format.next(at: size, lua) else {
                try lua.push(size)
                return true
            }
            if field.letter == "s" || (field.letter == "c" && field.size == 0) {
                throw lua.argumentError(1, "option '\(field.letter == "s" ? "s" : "c0")' has no fixed size")
            }
            size += field.padding + field.size
            return false
        }
    }
}

/// One option of a format. Those that only change the settings have no size.
private struct Field {
    var letter: UInt8
    var size: Int
    /// The bytes before it that align it.
    var padding: Int
}

private struct Format {
    private static let widestInteger = 32

    private let text: [UInt8]
    private var position = 0
    private var alignment = 1
    private(set) var isBigEndian = false
    var skipsUnknownLetters = false

    init(_ text: [UInt8]) { self.text = text }

    mutating func next(at offset: Int, _ lua: ScriptMachine) throws -> Field? {
        let letter = text[padded: position]
        var size = 0
        position += 1
        lua.fuel -= Cost.allocation
        switch letter {
        case 0: return nil
        case "b", "B", "x": size = 1
        case "h", "H": size = 2
        case "f": size = 4
        case "l", "L", "T", "d": size = 8
        case "c": size = try number(or: 1, lua)
        case "i", "I":
            size = try number(or: 4, lua)
            guard size <= Self.widestInteger else {
                throw lua.error("integral size \(size) is larger than limit of \(Self.widestInteger)")
            }
        case "<", ">": isBigEndian = letter == ">"
        case "!":
            alignment = try number(or: 8, lua)
            guard alignment.nonzeroBitCount == 1 else { throw lua.error("alignment \(alignment) is not a power of 2") }
        case " ", "s": break
        case _ where skipsUnknownLetters && letter.isAlphanumeric: break
        default: throw lua.argumentError(1, "invalid format option '\(letter.text)'")
        }
        let unit = letter == "c" ? 1 : max(1, min(size, alignment))
        return Field(letter: letter, size: size, padding: (unit - offset & (unit - 1)) & (unit - 1))
    }

    private mutating func number(or fallback: Int, _ lua: ScriptMachine) throws -> Int {
        let digits = text[position...].prefix(while: \.isDigit)
        position = digits.endIndex
        lua.fuel -= digits.count
        let number = digits.reduce(0) { min($0 * 10 + $1.digit, 1 << 31) }
        guard number <= Int32.max else { throw lua.error("integral size overflow") }
        return digits.isEmpty ? fallback : number
    }
}
