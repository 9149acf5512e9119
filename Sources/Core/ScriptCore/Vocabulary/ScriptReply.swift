// SPDX-License-Identifier: Apache-2.0

/// What a command answers to a script, and what a script answers to its caller. The cases are the types of RESP3;
/// whoever writes one to a client of RESP2 turns it into the older form, as for any command.
package enum ScriptReply: Sendable, Equatable {
    case null
    case integer(Int64)
    case bulk([UInt8])
    /// A script's own status has no line break.
    case status(String)
    /// The code and the text, without the leading dash. A script's own error has no line break.
    case error(String)
    case array([ScriptReply])
    case bool(Bool)
    case double(Double)
    case bigNumber(String)
    /// `format` has three letters, such as `txt`.
    case verbatim(format: String, [UInt8])
    /// Each key is followed by its value.
    case map([ScriptReply])
    case set([ScriptReply])

    /// How Redis writes a double in a reply. Unlike in an argument, zero has a sign and NaN has none.
    package static func digits(of number: Double) -> [UInt8] {
        number == 0 ? Numbers.text(number) : Numbers.argument(number.isNaN ? .nan : number)
    }
}

/// Why `ScriptMachine.run` has returned.
package enum ScriptEvent: Sendable, Equatable {
    /// The steps are used up, and the next `run` goes on.
    case paused
    /// The script waits for `resume(with:)` to bring the answer to this command, which has at least its name.
    case call([[UInt8]])
    /// `redis.log` was called with a level from 0 (debug) to 3 (warning). The next `run` goes on.
    case log(level: Int, message: String)
    /// The script has returned. Its writes count even if it has returned an error.
    case finished(ScriptReply)
    /// The script has raised an error or reached a limit.
    case failed(ScriptError)
}

package struct ScriptError: Error, Sendable, Equatable {
    /// The whole error as Redis words it, in one line and without the leading dash.
    package let message: String
}
