// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePorts
package import SynclineRESP
import SynclineServices

private let unknownInScript = "Unknown Redis command called from script"

/// Where a command stands.
package enum CommandOrigin: Sendable {
    case connection, multi, script, readOnlyScript

    fileprivate var isScript: Bool { self == .script || self == .readOnlyScript }

    /// Returns the refusal of a command that may not stand here.
    package func refusal(isRedisRule: Bool) -> RedisError {
        RedisError(
            isScript ? "This Redis command is not allowed from script" : "Command not allowed inside a transaction",
            code: isRedisRule ? "ERR" : "UNSUPPORTED"
        )
    }
}

extension CommandTable {
    /// Decides by the table alone whether a command may run. Its arguments are parsed later, because MULTI tells their
    /// mistakes only with the answers.
    package func admit(_ arguments: RESPArguments, from origin: CommandOrigin) throws(RedisError) -> CommandID {
        guard let id = find(arguments[0]) else { throw unknown(arguments, from: origin) }
        guard id.accepts(count: arguments.count) else {
            throw origin.isScript ? .arityInScript : RedisError(line: self[id].arityError)
        }
        if id.has(.hasSubcommands), arguments.count > 1 { try self[id].admitSubcommand(in: arguments, from: origin) }
        switch origin {
        case .connection: break
        case .multi: if id.has(.noMulti) { throw origin.refusal(isRedisRule: id.has(.own)) }
        case .script, .readOnlyScript:
            guard id.has(.suitsScripts) else { throw origin.refusal(isRedisRule: id.has([.noScript, .own])) }
            if origin == .readOnlyScript,
                id.has(.write) || self[id] === Command.publish || self[id] === Command.shardPublish
            {
                throw RedisError("Write commands are not allowed from read-only scripts.")
            }
        }
        return id
    }

    private func unknown(_ arguments: RESPArguments, from origin: CommandOrigin) -> RedisError {
        let name = arguments.quoted(0)
        let first = (1..<min(arguments.count, 5)).map { "'\(arguments.quoted($0).unlessToken)' " }.joined()
        let text =
            origin.isScript
            ? unknownInScript
            : "unknown command '\(name.unlessToken)', with args beginning with: \(first)"
        if let feature = Command.missingFeatures[name.uppercased()[...]] {
            return .unsupported("\(text); Syncline has no \(feature)")
        }
        let near = origin.isScript ? nil : Suggestion.nearest(to: name.unlessToken, among: commands.lazy.map(\.name))
        return RedisError(text + (near.map { "; did you mean '\($0)'?" } ?? ""))
    }
}

extension Command {
    fileprivate func admitSubcommand(in arguments: RESPArguments, from origin: CommandOrigin) throws(RedisError) {
        let word = String(arguments.quoted(1).prefix(64))
        let wanted = word.uppercased()
        if let counts = subcommands.first(where: { $0.key == wanted })?.value {
            if counts.contains(arguments.count - 2) { return }
            throw origin.isScript ? .arityInScript : .arity("\(name)|\(wanted)")
        }
        let text = "unknown subcommand '\(word)' of \(name)"
        if missingSubcommands.contains(wanted[...]) { throw .unsupported("\(text); Syncline does not have it") }
        if origin.isScript { throw RedisError(unknownInScript) }
        let known = subcommands.map(\.key)
        let hint = Suggestion.nearest(to: word, among: known).map { "; did you mean '\(name) \($0)'?" } ?? ""
        throw RedisError("\(text); it has \(known.joined(separator: ", "))\(hint)")
    }
}
