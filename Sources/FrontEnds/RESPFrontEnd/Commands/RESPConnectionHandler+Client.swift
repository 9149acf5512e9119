// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    /// Returns a future if the answer comes later.
    func client(_ command: RESPCommand) throws(RedisError) -> EventLoopFuture<LateReply>? {
        guard let entry, let eventLoop else { throw RedisError("the connection is closing") }
        let subcommand = command.text(1).uppercased()
        // It runs in the slot before the head, and does not use up what CLIENT CACHING said of the next command.
        tracker?.keepCaching()
        switch subcommand {
        case "ID": writer.integer(entry.id)
        case "GETNAME":
            let name = entry.description.withLock { $0.name }
            if name.isEmpty { writer.null() } else { writer.bulk(name) }
        case "SETNAME":
            let name = command.text(2)
            if let line = Self.refusal(ofName: name) { throw RedisError(line: line) }
            entry.description.withLock { $0.name = name }
            writer.simple("OK")
        case "SETINFO": setInfo(entry, attribute: command.text(2).lowercased(), value: command.text(3))
        case "INFO": writer.verbatim(entry.record(at: eventLoop.now).line + "\n")
        case "LIST": return try listClients(command, on: eventLoop)
        case "REPLY": changeReplies(command.text(2).uppercased())
        case "KILL": return try killClients(command, on: eventLoop)
        case "UNBLOCK": return try unblockClient(command, on: eventLoop)
        case "NO-EVICT", "NO-TOUCH":
            guard ["ON", "OFF"].contains(command.text(2).uppercased()) else { throw .syntax }
            if subcommand == "NO-TOUCH" { isNoTouch = command.text(2).uppercased() == "ON" }
            writer.simple("OK")
        case "TRACKING": changeTracking(command)
        case "CACHING": changeCaching(command.text(2).uppercased())
        case "TRACKINGINFO": describeTracking()
        case "GETREDIR": writer.integer(tracker.map { Int($0.terms.redirect) } ?? -1)
        default: throw .syntax
        }
        return tracker?.pendingAnswer.take()?.map(LateReply.status)
    }

    /// `CLIENT REPLY ON|OFF|SKIP`. Only ON is answered itself.
    private func changeReplies(_ word: String) {
        switch word {
        case "ON":
            replyMode.turnOn()
            writer.simple("OK")
        case "OFF": replyMode.turnOff()
        // The head of the queue has moved on from this command to the next.
        case "SKIP": replyMode.skip(headNumber)
        default: writeError(RedisError.syntax.line)
        }
    }

    /// Writes the answer to the command before the head of the queue, unless the client wants none. Pushes are no
    /// answers.
    func reply(_ body: () -> Void) {
        let before = writer.buffer.writerIndex
        body()
        guard isSilenced, writer.buffer.writerIndex > before else { return }
        writer.buffer.moveWriterIndex(to: before)
    }

    /// Whether the client wants no answer to the command that has just left the queue.
    var isSilenced: Bool { replyMode.silences(headNumber &- 1) }

    func isOwn(_ other: ClientEntry) -> Bool { other.description.withLock(\.user) == caller.login.name }

    private func setInfo(_ entry: ClientEntry, attribute: String, value: String) {
        if let line = Self.refusal(ofName: value, as: attribute) { return writeError(line) }
        switch attribute {
        case "lib-name": entry.description.withLock { $0.library = value }
        case "lib-ver": entry.description.withLock { $0.libraryVersion = value }
        default: return writeError("ERR Unrecognized option '\(attribute.prefix(64))'; it must be LIB-NAME or LIB-VER")
        }
        writer.simple("OK")
    }
}
