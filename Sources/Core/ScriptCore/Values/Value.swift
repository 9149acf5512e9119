// SPDX-License-Identifier: Apache-2.0

/// The place of an object in its `Pool`.
typealias Handle = Int32

/// Equal strings are stored once, so comparing these compares the texts.
struct StringID: Equatable {
    var handle: Handle
    var hash: UInt32
}

/// A value of Lua. It holds no Swift reference: copying it counts nothing, and neither a cycle nor a long chain of
/// tables can leak or overflow the stack when it is freed. `==` is Lua's `rawequal`.
enum Value: Equatable {
    case none
    case bool(Bool)
    case number(Double)
    case string(StringID)
    case table(Handle)
    case closure(Handle)
    case native(Handle)
    /// `cjson.null`, which is the only userdata.
    case null

    var isNil: Bool { if case .none = self { true } else { false } }

    var isTrue: Bool {
        switch self {
        case .none: false
        case .bool(let truth): truth
        default: true
        }
    }

    var isFunction: Bool {
        switch self {
        case .closure, .native: true
        default: false
        }
    }

    /// Whether it can stand where a string is expected.
    var isText: Bool {
        switch self {
        case .string, .number: true
        default: false
        }
    }

    var typeName: String {
        switch self {
        case .none: "nil"
        case .bool: "boolean"
        case .number: "number"
        case .string: "string"
        case .table: "table"
        case .closure, .native: "function"
        case .null: "userdata"
        }
    }

    static func integer(_ number: Int) -> Value { .number(Double(number)) }
}

/// What ends an instruction early.
enum Fault: Error {
    /// An error of Lua, which `pcall` catches.
    case raised(Value)
    /// A limit that ends the run whatever the script does about it.
    case fatal(String)
}
