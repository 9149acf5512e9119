// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclineRESP
import SynclineSecrets
import SynclineServices

/// What a connection has received since MULTI.
final class QueuedTransaction {
    static let maxCommands = 65_536
    static let maxBytes = 64 << 20
    /// An argument is taken to cost this many bytes beyond its own.
    static let argumentBytes = 32

    /// MULTI has the slot of this number. What `CLIENT CACHING` said before it holds for the whole transaction.
    let slot: UInt64
    private(set) var commands: [(id: CommandID, command: RESPCommand)?] = []
    /// A command was refused, so EXEC carries out none.
    private(set) var isAborted = false
    private var taken = 0
    private(set) var bytes = 0
    private var reservation = Reservation()

    /// The database that the last queued SELECT names.
    var selected: CacheDatabase?

    init(slot: UInt64) { self.slot = slot }

    func abort() { (isAborted, commands, reservation) = (true, [], Reservation()) }

    /// EXEC takes the commands one by one, so that they are not all freed at its end.
    func takeFirst() -> (id: CommandID, command: RESPCommand)? {
        guard taken < commands.count else { return nil }
        taken += 1
        return commands[taken - 1].take()
    }

    func append(_ id: CommandID, _ command: RESPCommand, from budget: RequestBudget) throws(Problem) {
        guard !isAborted else { return }
        bytes += command.buffer.readableBytes + command.count * Self.argumentBytes
        guard commands.count < Self.maxCommands, bytes <= Self.maxBytes else {
            throw Problem(.limit, "a transaction may have \(Self.maxCommands) commands and \(Self.maxBytes) bytes")
        }
        do { try reservation.grow(to: bytes, from: budget) } catch { throw Problem(error) }
        // The command is copied, because it would keep all the input alive that it arrived with.
        let buffer = ByteBuffer(bytes: command.buffer.readableBytesView)
        commands.append((id, RESPCommand(buffer: buffer, slots: command.slots)))
    }
}

/// What a connection watches until its next EXEC.
struct WatchedKeys {
    static let maxKeys = TransactionLimits.keys

    private(set) var checks: [CacheCheck] = []
    /// A WATCH has failed. Its client may have sent the EXEC already, which must then not go ahead unguarded.
    var isBroken = false
    private var keys: Set<CacheKey> = []
    private var bytes = 0
    private var reservation = Reservation()

    /// A key that is watched already keeps the version that it had then.
    mutating func add(_ new: [CacheKey], _ reads: [CacheRead], from budget: RequestBudget) throws(Problem) {
        for (key, read) in zip(new, reads) where !keys.contains(key) {
            guard keys.count < Self.maxKeys else {
                throw Problem(.limit, "a connection may watch \(Self.maxKeys) keys")
            }
            bytes += key.bytes.count + QueuedTransaction.argumentBytes
            do { try reservation.grow(to: bytes, from: budget) } catch { throw Problem(error) }
            keys.insert(key)
            checks.append(CacheCheck(key, unchangedSince: read))
        }
    }
}

// What stands between MULTI and EXEC is decided in the order of the input, so a whole transaction can be pipelined.
// What is watched changes in the order of the answers.
extension RESPConnectionHandler {
    static let notInTransaction = "ERR Command not allowed inside a transaction"

    /// Takes MULTI, EXEC, DISCARD and WATCH, and whatever stands behind a MULTI. Returns false for other commands.
    func acceptTransactional(_ id: CommandID, _ command: RESPCommand, _ arguments: RESPArguments) throws -> Bool {
        switch (id, transaction) {
        case (.multi, nil):
            transaction = QueuedTransaction(slot: replies.endNumber)
            append(id, input.lastActivity, .answered(.status("OK")))
        case (.multi, _?): refuse(id, "ERR MULTI calls can not be nested")
        case (.exec, nil), (.discard, nil): refuse(id, "ERR \(table[id].name) without MULTI")
        case (.exec, let queued?):
            transaction = nil
            append(id, input.lastActivity, .exec(queued))
            if queued.selected != nil { selectionEnd = replies.endNumber }
        case (.discard, _?), (.reset, _?), (.quit, _?):
            transaction = nil
            return false
        case (.watch, nil):
            guard cache != nil else { throw RedisError.other(cacheRefusal) }
            let keys = try parser(id, arguments, in: database).keys(1)
            accept(id, ParsedCacheCommand(.watch(keys), .ok))
        case (.watch, _?): refuse(id, "ERR WATCH inside MULTI is not allowed")
        case (_, let queued?): try enqueue(id, command, arguments, queued)
        case (_, nil): return false
        }
        input.lastCommand = id
        return true
    }

    private func enqueue(
        _ id: CommandID,
        _ command: RESPCommand,
        _ arguments: RESPArguments,
        _ queued: QueuedTransaction
    ) throws {
        guard id.fitsTransaction, id != .client || !Argument.equals(arguments[1], "REPLY") else {
            return refuse(id, Self.notInTransaction)
        }
        // A mistake in the arguments is told by EXEC, in the command's place.
        let parser = parser(id, arguments, in: queued.selected ?? database)
        let isChecked = services.authenticator.mode != .off
        let needsParsing = id.isCache && id != .script && (isChecked || id == .set && arguments.count > 4)
        let request = needsParsing ? try? parser.call().request : nil
        guard request?.hasWriteOptions != true else { return refuse(id, Self.notInTransaction) }
        try queued.append(id, command, from: budget)
        if id == .select, let selected = try? command.selectedDatabase() { queued.selected = selected }
        append(id, input.lastActivity, isChecked ? .queued(queued, command, request) : .answered(.status("QUEUED")))
    }

    /// A queued command is checked in its turn, because an AUTH before the MULTI may not have been carried out earlier.
    func check(_ id: CommandID, _ command: RESPCommand, _ request: CacheRequest?, of queued: QueuedTransaction)
        -> SlotReply
    {
        let permissions = id == .script ? permissions(ofScript: command) : request?.permissions(of: caller.login) ?? []
        do { try caller.accessContext.require(permissions, for: table[id].name) } catch {
            queued.abort()
            return .error(error.line)
        }
        return .status("QUEUED")
    }

    /// An EXEC with arguments ends its transaction, as in Redis.
    func refuseExec() {
        transaction = nil
        append(.exec, input.lastActivity, .exec(nil))
    }

    /// Returns what WATCH answers.
    func remember(_ keys: [CacheKey], _ result: CacheResult) -> SlotReply {
        do throws(Problem) {
            guard case .reads(let reads) = result else { throw ServiceResult.cache(result).problem ?? .unanswered }
            try watched.add(keys, reads, from: budget)
            return .status("OK")
        } catch {
            watched.isBroken = true
            return .cache(.failed(error), .plain)
        }
    }
}
