// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

extension RESPConnectionHandler {
    func client(_ command: RESPCommand) {
        guard let entry else { return writeError("ERR the connection is closing") }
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
            if let line = Self.refusal(ofName: name) { return writeError(line) }
            entry.description.withLock { $0.name = name }
            writer.simple("OK")
        case "SETINFO": setInfo(entry, attribute: command.text(2).lowercased(), value: command.text(3))
        case "INFO": writer.verbatim(entry.line(now: loopNow) + "\n")
        case "LIST": list(command)
        case "REPLY": changeReplies(command.text(2).uppercased())
        case "KILL": kill(command, own: entry)
        case "UNBLOCK": unblock(command)
        case "NO-EVICT", "NO-TOUCH":
            guard ["ON", "OFF"].contains(command.text(2).uppercased()) else { return writeError("ERR syntax error") }
            if subcommand == "NO-TOUCH" { isNoTouch = command.text(2).uppercased() == "ON" }
            writer.simple("OK")
        case "TRACKING": changeTracking(command)
        case "CACHING": changeCaching(command.text(2).uppercased())
        case "TRACKINGINFO": describeTracking()
        case "GETREDIR": writer.integer(tracker.map { Int($0.terms.redirect) } ?? -1)
        default: writeError(RedisError.syntax.line)
        }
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

    /// Writes the refusal and returns false if some belong to another principal and the caller does not administer
    /// nodes.
    private func mayEnd(_ others: [ClientEntry], as name: String) -> Bool {
        if others.allSatisfy(isOwn) { return true }
        guard isAllowed(name, [.node(.admin)]) else { return false }
        caller.accessContext.record(name, [.node(.admin)], nil)
        return true
    }

    private var loopNow: NIODeadline { context?.eventLoop.now ?? .now() }

    private func setInfo(_ entry: ClientEntry, attribute: String, value: String) {
        if let line = Self.refusal(ofName: value, as: attribute) { return writeError(line) }
        switch attribute {
        case "lib-name": entry.description.withLock { $0.library = value }
        case "lib-ver": entry.description.withLock { $0.libraryVersion = value }
        default: return writeError("ERR Unrecognized option '\(attribute.prefix(64))'; it must be LIB-NAME or LIB-VER")
        }
        writer.simple("OK")
    }

    /// `CLIENT LIST [ID id …]`; other filters are refused rather than ignored.
    private func list(_ command: RESPCommand) {
        var entries = services.registry.entries
        if !caller.login.may(.node(.admin)) { entries = entries.filter(isOwn) }
        if command.count > 2 {
            if command.text(2).uppercased() == "TYPE" { return refuseFilter("TYPE", having: "ID") }
            guard command.text(2).uppercased() == "ID", command.count > 3 else {
                return writeError("ERR syntax error; usage: CLIENT LIST [ID id …]")
            }
            let ids = (3..<command.count).map { UInt64(command.text($0)) }
            guard !ids.contains(nil) else { return writeError("ERR Invalid client ID") }
            entries.removeAll { !ids.contains($0.id) }
        }
        let now = loopNow
        let lines = entries.map {
            $0.line(now: now) + (gate.isScreening ? " throttled=\($0.description.withLock(\.throttled))\n" : "\n")
        }
        writer.verbatim(lines.joined())
    }

    /// The old form `CLIENT KILL addr:port`, or filters ID, ADDR and SKIPME.
    private func kill(_ command: RESPCommand, own: ClientEntry) {
        if command.count == 3 {
            let address = command.text(2)
            guard let victim = services.registry.entries.first(where: { $0.address == address }) else {
                return writeError("ERR No such client")
            }
            guard mayEnd([victim], as: "CLIENT KILL") else { return }
            writer.simple("OK")
            return end(victim, own: own)
        }
        var id: UInt64?
        var address: String?
        var skipsOwn = true
        for index in stride(from: 2, to: command.count, by: 2) {
            guard index + 1 < command.count else { return writeError("ERR syntax error") }
            let value = command.text(index + 1)
            switch command.text(index).uppercased() {
            case "ID":
                guard let number = UInt64(value) else { return writeError("ERR client-id should be greater than 0") }
                id = number
            case "ADDR": address = value
            case "SKIPME": skipsOwn = value.lowercased() != "no"
            case let filter where ["TYPE", "USER", "LADDR", "MAXAGE"].contains(filter):
                return refuseFilter(filter, having: "ID, ADDR or SKIPME")
            default: return writeError("ERR syntax error; filters are ID, ADDR and SKIPME")
            }
        }
        let victims = services.registry.entries.filter { entry in
            (id == nil || entry.id == id) && (address == nil || entry.address == address)
                && !(skipsOwn && entry.id == own.id)
        }
        guard mayEnd(victims, as: "CLIENT KILL") else { return }
        writer.integer(victims.count)
        for victim in victims { end(victim, own: own) }
    }

    private func refuseFilter(_ name: String, having others: String) {
        writeError(RedisError.unsupported("Syncline cannot filter clients by \(name), so use \(others)").line)
    }

    private func end(_ victim: ClientEntry, own: ClientEntry) {
        if victim.id == own.id { close(afterError: nil) } else { victim.channel.close(promise: nil) }
    }

    /// `CLIENT UNBLOCK id [TIMEOUT|ERROR]`: how one connection ends the waiting of another.
    private func unblock(_ command: RESPCommand) {
        let how = command.count == 4 ? command.text(3).uppercased() : "TIMEOUT"
        guard how == "TIMEOUT" || how == "ERROR" else {
            return writeError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
        }
        guard let id = UInt64(command.text(2)) else { return writeError("ERR value is not an integer or out of range") }
        guard let other = services.registry.entry(id) else { return writer.integer(0) }
        guard mayEnd([other], as: "CLIENT UNBLOCK") else { return }
        guard other.description.withLock(\.isBlocked) else { return writer.integer(0) }
        other.channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.unblock(withError: how == "ERROR"))
        writer.integer(1)
    }
}
