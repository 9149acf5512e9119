// SPDX-License-Identifier: Apache-2.0

/// The settings of `cjson`. Redis keeps them for all later scripts; here they last for one run.
struct JSONOptions {
    var convertsSparseArrays = 0
    var sparseRatio = 2
    var safeArrayLength = 10
    var encodingDepth = ScriptLimits.jsonDepth
    var decodingDepth = ScriptLimits.jsonDepth
    var precision = 14
    var keepsBuffer = 1
    /// NaN and infinity are refused (0), written (1), or written as null (2).
    var encodesInvalidNumbers = 0
    var decodesInvalidNumbers = 1
}

enum JSONLibrary {
    private typealias Option = WritableKeyPath<JSONOptions, Int>

    static var functions: Library.Functions {
        [
            "encode": { lua in
                var encoder = JSONEncoder(try onlyArgument(lua))
                try lua.work { try encoder.advance($0) }
            },
            "decode": { lua in
                _ = try onlyArgument(lua)
                var decoder = try JSONDecoder(lua.bytes(1), lua)
                try lua.work { try decoder.advance($0) }
            },
            "encode_sparse_array": { lua in
                try toggle(\.convertsSparseArrays, lua, arguments: 3)
                try number(\.sparseRatio, lua, at: 2, arguments: 3, from: 0)
                try number(\.safeArrayLength, lua, at: 3, arguments: 3, from: 0)
            },
            "encode_max_depth": { try number(\.encodingDepth, $0) },
            "decode_max_depth": { try number(\.decodingDepth, $0) },
            "encode_number_precision": { try number(\.precision, $0, to: 14) },
            "encode_keep_buffer": { try toggle(\.keepsBuffer, $0) },
            "encode_invalid_numbers": { try toggle(\.encodesInvalidNumbers, $0, words: ["off", "on", "null"]) },
            "decode_invalid_numbers": { try toggle(\.decodesInvalidNumbers, $0) },
        ]
    }

    private static func onlyArgument(_ lua: ScriptMachine) throws -> Value {
        guard lua.argumentCount == 1 else { throw lua.argumentError(1, "expected 1 argument") }
        return lua[1]
    }

    private static func allow(arguments: Int, _ lua: ScriptMachine) throws {
        if lua.argumentCount > arguments { throw lua.argumentError(arguments + 1, "found too many arguments") }
    }

    private static func number(
        _ option: Option,
        _ lua: ScriptMachine,
        at position: Int = 1,
        arguments: Int = 1,
        from low: Int = 1,
        to high: Int = Int(Int32.max)
    ) throws {
        try allow(arguments: arguments, lua)
        let value = try lua.smallInteger(position, or: lua.jsonOptions[keyPath: option])
        guard (low...high).contains(value) else {
            throw lua.argumentError(1, "expected integer between \(low) and \(high)")
        }
        lua.jsonOptions[keyPath: option] = value
        try lua.push(value)
    }

    private static func toggle(
        _ option: Option,
        _ lua: ScriptMachine,
        arguments: Int = 1,
        words: [String] = ["off", "on"]
    ) throws {
        try allow(arguments: arguments, lua)
        let value =
            switch lua[1] {
            case .none: lua.jsonOptions[keyPath: option]
            case .bool(let isOn): isOn ? 1 : 0
            default: try lua.choice(1, of: words)
            }
        lua.jsonOptions[keyPath: option] = value
        try lua.push(value < 2 ? .bool(value == 1) : lua.makeString(words[value]))
    }
}
