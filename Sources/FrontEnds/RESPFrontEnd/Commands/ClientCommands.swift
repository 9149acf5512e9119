// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// Answers the subcommands of `CLIENT` that concern the list of clients: the connection's own entry, and the
/// connections of all nodes.
///
/// It is made for one command. A name in the entry is always printable and has no blanks, so it cannot break a line
/// of `CLIENT LIST`.
struct ClientCommands {
    let entry: ClientEntry
    let activity: ActivityCaller
    let loop: any EventLoop

    /// Refuses a name that is too long, or that is not printable ASCII without blanks, as Redis demands.
    static func checkName(_ text: String, as what: String = "Client names") throws(RedisError) -> String {
        guard text.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) else {
            throw RedisError("\(what) cannot contain spaces, newlines or special characters.")
        }
        let limit = RequestLimits.nameBytes
        guard text.utf8.count <= limit else { throw .limit("\(what) may have \(limit) bytes") }
        return text
    }

    /// Answers the subcommands about the connection's own entry.
    func answer(_ command: RESPCommand, into writer: inout RESPWriter) throws(RedisError) {
        switch command.text(1).uppercased() {
        case "ID": writer.integer(entry.id)
        case "GETNAME":
            let name = entry.description.withLock { $0.name }
            if name.isEmpty { writer.null() } else { writer.bulk(name) }
        case "SETNAME":
            let name = try Self.checkName(command.text(2))
            entry.description.withLock { $0.name = name }
            writer.simple("OK")
        case "SETINFO":
            let attribute = command.text(2).lowercased()
            let value = try Self.checkName(command.text(3), as: attribute)
            switch attribute {
            case "lib-name": entry.description.withLock { $0.library = value }
            case "lib-ver": entry.description.withLock { $0.libraryVersion = value }
            default: throw RedisError("Unrecognized option '\(attribute.prefix(64))'; it must be LIB-NAME or LIB-VER")
            }
            writer.simple("OK")
        case "INFO": writer.verbatim(entry.record(at: loop.now).line + "\n")
        default: throw .syntax
        }
    }

    func list(_ command: RESPCommand, showsHolds: Bool) throws(RedisError) -> EventLoopFuture<LateReply> {
        let filter = try ClientFilter(command, skipping: nil, ownID: entry.id)
        return activity.clients(filter, on: loop).map { clients in
            .text(clients.map { $0.line + (showsHolds ? " throttled=\($0.throttled)\n" : "\n") }.joined())
        }
    }

    /// The old form `CLIENT KILL addr:port` does not skip the caller, and answers with no number.
    func kill(_ command: RESPCommand, closeOwn: @escaping () -> Void) throws(RedisError) -> EventLoopFuture<LateReply> {
        let isOldForm = command.count == 3
        var filter = ClientFilter.vacant
        if isOldForm {
            filter.address = command.filterText(2)
        } else {
            filter = try ClientFilter(command, skipping: entry.id, ownID: entry.id)
        }
        let ended = activity.end(filter, by: .kill, as: "CLIENT KILL", from: entry.id, on: loop)
        return ended.assumeIsolated().map { count, isOwnAmong -> LateReply in
            // The connection closes behind this answer.
            if isOwnAmong { loop.assumeIsolated().execute { closeOwn() } }
            guard isOldForm else { return .count(count) }
            return count > 0 ? .status("OK") : .error("ERR No such client")
        }.nonisolated()
    }

    /// `CLIENT UNBLOCK id [TIMEOUT|ERROR]`: how one connection ends the waiting of another.
    func unblock(_ command: RESPCommand) throws(RedisError) -> EventLoopFuture<LateReply> {
        let how = command.count == 4 ? command.text(3).uppercased() : "TIMEOUT"
        guard how == "TIMEOUT" || how == "ERROR" else {
            throw RedisError("CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
        }
        guard let id = UInt64(command.text(2)) else { throw .notInteger }
        var filter = ClientFilter.vacant
        filter.ids = [id]
        let ending: ClientEnding = how == "ERROR" ? .failWait : .timeOut
        return activity.end(filter, by: ending, as: "CLIENT UNBLOCK", from: entry.id, on: loop).map {
            .count($0.count)
        }
    }
}

extension ClientFilter {
    /// Reads the filters behind the subcommand.
    /// - Parameter skipped: The connection that is left out unless SKIPME says otherwise.
    fileprivate init(_ command: RESPCommand, skipping skipped: UInt64?, ownID: UInt64?) throws(RedisError) {
        self = .vacant
        skippedID = skipped
        var place = 2
        while place < command.count {
            guard place + 1 < command.count else { throw .syntax }
            let value = command.filterText(place + 1)
            switch command.text(place).uppercased() {
            case "ID": place += try readIDs(in: command, from: place + 1) - 1
            case "TYPE": kind = try Self.kind(named: value)
            case "USER": user = value
            case "ADDR": address = value
            case "LADDR": localAddress = value
            case "SKIPME" where ["yes", "no"].contains(value.lowercased()):
                skippedID = value.lowercased() == "yes" ? ownID : nil
            case "MAXAGE":
                guard let seconds = Int(value), seconds > 0 else { throw RedisError("maxage should be greater than 0") }
                leastAge = seconds
            default: throw .syntax
            }
            place += 2
        }
    }

    /// Returns how many ids follow each other there.
    private mutating func readIDs(in command: RESPCommand, from first: Int) throws(RedisError) -> Int {
        var found: [UInt64] = []
        while first + found.count < command.count, let id = UInt64(command.text(first + found.count)), id > 0 {
            guard found.count < Self.maxClients else {
                throw RedisError(line: "LIMIT a filter may have \(Self.maxClients) ids")
            }
            found.append(id)
        }
        guard !found.isEmpty else {
            throw RedisError(
                command.text(1).uppercased() == "KILL" ? "client-id should be greater than 0" : "Invalid client ID"
            )
        }
        ids = Set(found).sorted()
        return found.count
    }

    private static func kind(named name: String) throws(RedisError) -> Kind {
        switch name.lowercased() {
        case "normal": .normal
        case "pubsub": .subscriber
        case "master", "replica", "slave": .replication
        default: throw RedisError("Unknown client type '\(name.unlessToken)'")
        }
    }
}

extension RESPCommand {
    /// What is longer than any name matches no client either way, and need not travel whole.
    fileprivate func filterText(_ place: Int) -> String {
        withArguments { String(decoding: $0[place].prefix(RequestLimits.nameBytes + 1), as: UTF8.self) }
    }
}
