// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

extension RESPConnectionHandler {
    private static let scriptHelp = [
        "SCRIPT <subcommand> [<arg> ...]. Subcommands are:",
        "EXISTS <sha1> [<sha1> ...]", "    Tells for each script whether this node has it.",
        "FLUSH [ASYNC|SYNC]", "    Removes all scripts from all nodes.",
        "KILL", "    Ends the scripts that run at this node. They change nothing.",
        "LOAD <script>", "    Keeps the script at all nodes and returns its SHA-1.",
        "HELP", "    Returns this text.",
    ]

    var scriptHost: ScriptHost? {
        if host == nil, let loop = context.map({ services.scripts.loop($0.eventLoop, budget) }) {
            host = ScriptHost(services.scripts, loop: loop, accessContext: caller.accessContext, context: services)
        }
        // NOLOOP tells the connection's own changes by their versions.
        host?.needsVersions = tracker?.terms.isNoLoop == true
        return host
    }

    /// What ends or removes the scripts of others is administration.
    func permissions(ofScript command: RESPCommand) -> [Permission] {
        ["FLUSH", "KILL"].contains(command.text(1).uppercased())
            ? [.wholeCache] : [.someKey(caller.login, in: database)]
    }

    /// Answers `SCRIPT` and its subcommands, at once or by `pending`.
    func script(_ command: RESPCommand, pending: inout EventLoopFuture<String>?) {
        let word = command.text(1).uppercased()
        let (name, permissions, store) = ("SCRIPT \(word)", permissions(ofScript: command), services.scripts)
        guard isAllowed(name, permissions) else { return }
        switch word {
        case "LOAD":
            do { writer.bulk(try load(command)) } catch { writeError(error.message) }
        case "EXISTS":
            writer.array(command.count - 2)
            for index in 2..<command.count {
                writer.integer(store.source(of: command.text(index).lowercased()) == nil ? 0 : 1)
            }
        case "FLUSH":
            guard command.count == 2 || command.count == 3 && ["ASYNC", "SYNC"].contains(command.text(2).uppercased())
            else { return writeError("ERR SCRIPT FLUSH only support SYNC|ASYNC option") }
            pending = eventLoop.flatMap(store.flush)?.map { "OK" }
            caller.accessContext.record(name, permissions, nil)
            if pending == nil { writer.simple("OK") }
        case "KILL":
            guard store.kill() else { return writeError("NOTBUSY No scripts in execution right now.") }
            caller.accessContext.record(name, permissions, nil)
            writer.simple("OK")
        case "HELP":
            writer.array(Self.scriptHelp.count)
            for line in Self.scriptHelp { writer.simple(line) }
        default: writeError(RedisError.syntax.line)
        }
    }

    func load(_ command: RESPCommand) throws(ScriptError) -> String {
        try services.scripts.load([UInt8](buffer: command.argument(2)))
    }
}
