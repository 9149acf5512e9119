// SPDX-License-Identifier: Apache-2.0

/// A compiled script. It never changes, so any number of runs on any threads may share it.
package final class ScriptProgram: Sendable {
    /// The name of the script: the SHA-1 of its text as 40 lower-case digits.
    package let sha: String
    /// Whether the header has the flag `no-writes`.
    package let isReadOnly: Bool
    /// Whether the text begins with `#!lua`. Redis refuses such a script in `EVAL_RO` unless it has `no-writes`.
    package let hasHeader: Bool
    /// About how many bytes the program takes.
    package let byteCount: Int

    package init(source: [UInt8]) throws(ScriptError) {
        throw ScriptError(message: "ERR scripts cannot be compiled yet")
    }
}
