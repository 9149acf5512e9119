// SPDX-License-Identifier: Apache-2.0

/// `cjson.encode`, one value at a time.
struct JSONEncoder {
    private var upcoming: Value?
    /// The tables that are being written, outermost first.
    private var walks: [TableWalk] = []
    /// What is left of a long string, and what follows its closing quote.
    private var unwritten: (bytes: ArraySlice<UInt8>, ending: String)?
    private var output: [UInt8] = []

    init(_ value: Value) { upcoming = value }

    mutating func advance(_ lua: ScriptMachine) throws -> Bool {
        try lua.require(output.count)
        if let (bytes, ending) = unwritten.take() {
            write(bytes, ending: ending, lua)
        } else if let value = upcoming.take() {
            try write(value, lua)
        } else if var walk = walks.popLast() {
            if try advance(&walk, lua) { walks.append(walk) }
        } else {
            try lua.push(output)
            return true
        }
        return false
    }

    /// Returns false when the table is complete.
    private mutating func advance(_ walk: inout TableWalk, _ lua: ScriptMachine) throws -> Bool {
        if !walk.isMeasured {
            walk.measureNext(lua)
            guard walk.isMeasured else { return true }
            walk.isArray = try isArray(walk, lua)
            output.add(walk.isArray ? "[" : "{")
        }
        guard let (key, value) = walk.next(lua) else {
            output.add(walk.isArray ? "]" : "}")
            return false
        }
        if walk.visited > 1 { output.add(",") }
        upcoming = value
        guard !walk.isArray else { return true }
        output.add("\"")
        switch key {
        case .string(let id): write(lua.strings[id][...], ending: "\":", lua)
        case .number(let number): output += try text(of: number, lua) + "\":".utf8
        default: throw lua.error("Cannot serialise \(key.typeName): table key must be a number or string")
        }
        return true
    }

    private func isArray(_ walk: TableWalk, _ lua: ScriptMachine) throws -> Bool {
        guard let length = walk.highestKey, length > 0 else { return false }
        let options = lua.jsonOptions
        guard options.sparseRatio > 0, length > walk.count * options.sparseRatio, length > options.safeArrayLength
        else {
            return true
        }
        if options.convertsSparseArrays == 0 { throw lua.error("Cannot serialise table: excessively sparse array") }
        return false
    }

    private mutating func write(_ value: Value, _ lua: ScriptMachine) throws {
        switch value {
        case .none, .null: output.add("null")
        case .bool(let truth): output.add(truth ? "true" : "false")
        case .number(let number): output += try text(of: number, lua)
        case .string(let id):
            output.add("\"")
            write(lua.strings[id][...], ending: "\"", lua)
        case .table(let table):
            guard walks.count < min(lua.jsonOptions.encodingDepth, ScriptLimits.results) else {
                throw lua.error("Cannot serialise, excessive nesting (\(walks.count + 1))")
            }
            walks.append(TableWalk(table))
        case .closure, .native: throw lua.error("Cannot serialise function: type not supported")
        }
    }

    private func text(of number: Double, _ lua: ScriptMachine) throws -> [UInt8] {
        lua.fuel -= Cost.conversion
        if !number.isFinite {
            let way = lua.jsonOptions.encodesInvalidNumbers
            if way == 0 { throw lua.error("Cannot serialise number: must not be NaN or Inf") }
            if way == 2 || number.isNaN { return Array((way == 2 ? "null" : "nan").utf8) }
        }
        return Numbers.text(number, precision: lua.jsonOptions.precision)
    }

    private mutating func write(_ bytes: ArraySlice<UInt8>, ending: String, _ lua: ScriptMachine) {
        let piece = bytes.prefix(1_024)
        lua.fuel -= piece.count
        for byte in piece {
            switch byte {
            case "\"", "\\", "/":
                output.add("\\")
                output.append(byte)
            case "\u{8}": output.add("\\b")
            case "\t": output.add("\\t")
            case "\n": output.add("\\n")
            case "\u{c}": output.add("\\f")
            case "\r": output.add("\\r")
            case _ where byte.isControl: output.add((byte < 16 ? "\\u000" : "\\u00") + String(byte, radix: 16))
            default: output.append(byte)
            }
        }
        if piece.count < bytes.count { unwritten = (bytes[piece.endIndex...], ending) } else { output.add(ending) }
    }
}
