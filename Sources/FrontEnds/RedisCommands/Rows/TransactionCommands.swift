// SPDX-License-Identifier: Apache-2.0
import SynclineServices

extension Command {
    static let transactions: [Command] = [
        Command(
            "MULTI",
            flags: [.noScript, .loading, .stale, .fast, .ofLibraries],
            does: "Begins a transaction, whose commands are queued."
        ),
        Command(
            "EXEC",
            flags: [.noScript, .loading, .stale, .needsLease],
            does: "Carries out the queued commands in one step, or returns null if a watched key has changed."
        ),
        Command(
            "DISCARD",
            flags: [.noScript, .loading, .stale, .fast],
            does: "Drops the queued commands and watches no key."
        ),
        Command(
            "WATCH key [key …]",
            flags: [.noScript, .loading, .stale, .fast, .ofLibraries],
            keys: .all,
            family: .connection,
            does: "Makes the next EXEC do nothing if one of the keys changes before it."
        ) { try ParsedCommand(.watch($0.keys())) },
        Command("UNWATCH", flags: [.noScript, .loading, .stale, .fast], does: "Stops watching all keys."),
        Command(
            "EVAL script numkeys [key …] [arg …]",
            flags: [.noScript, .stale, .runsScript, .ofLibraries],
            keys: .counted(at: 2),
            does: "Runs a Lua script in one step."
        ) { try $0.script(.source($0.next())) },
        Command(
            "EVALSHA sha1 numkeys [key …] [arg …]",
            flags: [.noScript, .stale, .runsScript, .ofLibraries],
            keys: .counted(at: 2),
            does: "Runs a script that a node has already."
        ) { try $0.script($0.digest()) },
        Command(
            "EVAL_RO script numkeys [key …] [arg …]",
            flags: [.readOnly, .noScript, .stale, .runsScript, .ofLibraries],
            keys: .counted(at: 2),
            does: "Does what EVAL does, but the script may not write."
        ) { try $0.script(.source($0.next())) },
        Command(
            "EVALSHA_RO sha1 numkeys [key …] [arg …]",
            flags: [.readOnly, .noScript, .stale, .runsScript, .ofLibraries],
            keys: .counted(at: 2),
            does: "Does what EVALSHA does, but the script may not write."
        ) { try $0.script($0.digest()) },
        Command(
            "SCRIPT LOAD script|EXISTS sha1|FLUSH|KILL|HELP",
            flags: [.noScript, .ofLibraries],
            arity: -2,
            family: .cache,
            has: ["EXISTS": 1 ... .max, "FLUSH": 0 ... .max, "HELP": 0...0, "KILL": 0...0, "LOAD": 1...1],
            lacks: "DEBUG",
            does: "Keeps, finds or removes scripts, or ends those that run at this node."
        ),
    ]
}

extension Words {
    fileprivate mutating func digest() throws(RedisError) -> ScriptCall.Body {
        let bytes = try borrow()
        guard bytes.count == 40 else { throw RedisError(line: ScriptStore.Refusal.noScript.line) }
        let lowercase = String(unsafeUninitializedCapacity: bytes.count) { text in
            for place in 0..<bytes.count { text[place] = bytes[place] | (bytes[place] &- 0x41 < 26 ? 0x20 : 0) }
            return bytes.count
        }
        return .digest(lowercase)
    }

    fileprivate mutating func script(_ body: ScriptCall.Body) throws(RedisError) -> ParsedCommand {
        let count = try integer()
        guard count <= rest.count else { throw RedisError("Number of keys can't be greater than number of args") }
        guard count >= 0 else { throw RedisError("Number of keys can't be negative") }
        let isReadOnly = command.flags.contains(.readOnly)
        var call = try ScriptCall(body: body, keys: next(count), arguments: all(), isReadOnly: isReadOnly)
        call.database = database
        return ParsedCommand(.script(call))
    }
}
