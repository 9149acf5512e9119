// SPDX-License-Identifier: Apache-2.0

/// What one script may use. Its time is bounded by whoever steps it.
package enum ScriptLimits {
    /// The bytes that the strings, tables, functions and stack of a run may take.
    package static let memory = 256 << 20
    /// The bytes of a script's text. It is compiled in one piece, which must be far shorter than an election timeout.
    package static let source = 256 << 10
    /// The bytes of a string, which is as many as a value of the cache may have. It is copied and hashed in one piece.
    package static let string = 8 << 20
    /// About as many steps as an optimised build takes in 0.2 ms.
    package static let stepsPerSlice = 10_000
    /// How deep the arrays of a reply may be nested. Replies are written and freed by recursion.
    package static let replyDepth = 128
    /// How many values a reply may have, with those in nested arrays. It is written and freed in one piece.
    package static let replyValues = 1_250_000

    /// The bytes of a status, an error or a line of the log. The rest is cut off.
    static let message = 1 << 16
    /// The steps that one operation may take if it cannot pause and memory alone does not bound it. Only keys that
    /// were made to collide, or the same long string as thousands of arguments, come near it.
    static let unbrokenSteps = 10_000_000
    /// The number of values or objects that a chore handles between two looks at the steps that are left.
    static let piece = 256
    /// How many quantifiers of a pattern may have a choice at once.
    static let quantifiers = 10_000

    // The remaining limits have the values that they have in Redis.

    static let callDepth = 20_000
    static let syntaxDepth = 200
    static let registers = 250
    static let locals = 200
    static let upvalues = 60
    /// How many values a library function may return.
    static let results = 8_000
    static let captures = 32
    /// How many tables an `__index` or `__newindex` may lead through.
    static let metatableChain = 100
    static let jsonDepth = 1_000
    /// `cmsgpack.pack` writes nil for a table that is deeper.
    static let packDepth = 16
}

/// What work costs in steps. A step is about as long as a simple instruction.
enum Cost {
    /// For copying, comparing and hashing.
    static let bytesPerStep = 4
    static let allocation = 8
    static let call = 3
    /// For a number that the C library writes or reads.
    static let conversion = 40
    static let error = 200
}
