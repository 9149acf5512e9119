// SPDX-License-Identifier: Apache-2.0

/// Where the results of a call go.
struct Destination {
    /// All results are wanted, and `top` is set behind them.
    static let all = Compiler.all
    /// The first result is wanted as a boolean, or as its opposite: a metamethod has compared.
    static let truth = -2
    static let untruth = -3
    /// One result is wanted, and then the instruction runs again: a metamethod has joined two of its operands.
    static let again = -4

    var slot: Int
    /// A number of results, or one of the above.
    var count: Int
}

/// A function of Lua that has been called and has not returned.
struct Frame {
    var closure: Handle
    var chunk: Handle
    /// Where the constants of its chunk begin.
    var constants: Int
    /// The instruction after the one that is running.
    var next: Int
    /// The slots of the stack that are its registers.
    var base: Int
    var end: Int
    /// The slot in which the function stood when it was called.
    var callee: Int
    /// The values of `...` stand just below the registers.
    var varargCount: Int
    /// How many frames this one has replaced. They count as levels for `error`.
    var tailCalls: Int
    var destination: Destination

    /// Whether the function is of the prelude. Errors treat it like one written in C: it has no lines and no names.
    var isBuiltIn: Bool { chunk == 0 }
}

struct LoadedChunk: Pooled {
    var shared: SharedChunk
    /// Where its constants begin among those of the machine. A collection moves them.
    var constants: Int

    var chunk: Chunk { @inline(__always) _read { yield shared.chunk } }

    static var vacant: LoadedChunk { LoadedChunk(shared: Prelude.chunk, constants: 0) }
    var byteCount: Int { shared.byteCount }
}

struct Closure: Pooled {
    var chunk: Handle = 0
    var prototype = Prototype()
    var upvalues: [Handle] = []

    static var vacant: Closure { Closure() }
    var byteCount: Int { 112 + 4 * upvalues.count }
}

/// A local that a closure has captured. It stays in the stack until its block ends, and then moves in here.
struct Upvalue: Pooled {
    var slot: Int?
    var value = Value.none

    static var vacant: Upvalue { Upvalue() }
    var byteCount: Int { 32 }
}

/// A library function that is written in Swift.
struct Native {
    typealias Body = (ScriptMachine) throws -> Void

    var body: Body
    /// Whether only the prelude calls it, so that its errors belong to the caller of the prelude.
    var isHelper = false
}

/// The library function that is running. It calls no other function, so there is at most one.
struct NativeCall {
    var isRunning = false
    var isHelper = false
    /// Its arguments stand after this slot, and its results after those.
    var callee = 0
    var count = 0
    var destination = Destination(slot: 0, count: 0)
    /// The function of the prelude that takes the call over.
    var successor: Value?
}
