// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineSecrets
import SynclineServices

/// What a connection has received since MULTI.
final class QueuedTransaction {
    struct Command {
        let id: CommandID
        let words: RESPCommand
    }

    static let maxCommands = TransactionLimits.operations
    /// The names of commands and keys count here too.
    static let maxBytes = 2 * TransactionLimits.bytes
    /// An argument is taken to cost this many bytes beyond its own.
    static let argumentBytes = 32
    /// What a command takes at EXEC beyond its words: it is parsed, becomes an operation of its key, and has a result.
    private static let commandBytes = 512
    private static let batchedCommands = 256

    /// MULTI has the slot of this number. What `CLIENT CACHING` said before it holds for the whole transaction.
    let slot: UInt64
    private(set) var commands: [Command?] = []
    /// A command was refused, so EXEC carries out none.
    private(set) var isAborted = false
    private(set) var names = CommandNames()
    private var taken = 0
    private(set) var bytes = 0
    private var reservation = Reservation()

    /// The database that the last queued SELECT names.
    private(set) var selected: CacheDatabase?

    init(slot: UInt64) {
        self.slot = slot
        commands.reserveCapacity(4)
    }

    /// Whether it is short, and has no command that changes the connection or must wait for its turn.
    var suitsBatch: Bool {
        !isAborted && commands.count <= Self.batchedCommands && commands.allSatisfy { $0?.id.has(.data) == true }
    }

    var keptBytes: Int { reservation.bytes }

    func abort() { (isAborted, commands, reservation) = (true, [], Reservation()) }

    /// EXEC takes the commands one by one, so that they are not all freed at its end.
    func takeFirst() -> (id: CommandID, command: RESPCommand)? {
        guard taken < commands.count else { return nil }
        taken += 1
        return commands[taken - 1].take().map { ($0.id, $0.words) }
    }

    func enqueue(
        _ id: CommandID,
        _ command: RESPCommand,
        _ arguments: RESPArguments,
        in database: CacheDatabase,
        at services: RESPServices
    ) throws -> TransactionState.Step {
        if id == .client, arguments[1].isOption("REPLY") { throw CommandOrigin.multi.refusal(isRedisRule: false) }
        // A mistake in the arguments is told by EXEC, in the command's place.
        let isChecked = services.authenticator.mode != .off
        let needsParsing = id.has(.data) && (isChecked || arguments.count > 4 && id == .set)
        let request =
            needsParsing
            ? try? services.table[id].parse(arguments, in: selected ?? database, context: services).request : nil
        guard request?.hasWriteOptions != true else { throw CommandOrigin.multi.refusal(isRedisRule: true) }
        try append(id, command, from: services.configuration.budget)
        if id == .select, let named = try? command.selectedDatabase() { selected = named }
        return isChecked ? .check(self, request) : .queued
    }

    /// A queued command is checked in its turn, because an AUTH before the MULTI may not have been carried out earlier.
    func check(
        _ id: CommandID,
        _ command: RESPCommand,
        _ request: CacheRequest?,
        as caller: Caller,
        in database: CacheDatabase
    ) -> SlotReply {
        let permissions =
            id == .script
            ? ServerCommands.permissions(ofScript: command, caller.login, in: database)
            : request?.permissions(of: caller.login) ?? []
        do { try caller.accessContext.require(permissions, for: CommandTable.shared[id].name) } catch {
            abort()
            return .error(error.line)
        }
        return .status("QUEUED")
    }

    func append(_ id: CommandID, _ command: RESPCommand, from budget: RequestBudget) throws(Problem) {
        guard !isAborted else { return }
        bytes += command.keptBytes
        guard commands.count < Self.maxCommands, bytes <= Self.maxBytes else {
            throw Problem(.limit, "a transaction may have \(Self.maxCommands) commands and \(Self.maxBytes) bytes")
        }
        let memory = bytes + commands.count * Self.commandBytes
        do { try reservation.grow(to: memory, from: budget) } catch {
            // Its own unread replies may have the rest, so trying again would not help.
            guard memory > budget.limit / 4 * 3 else { throw Problem(error) }
            throw Problem(.limit, "the transaction needs more than the \(budget.limit) bytes that this node has for it")
        }
        names.add(id)
        // The command is copied, because it would keep all the input alive that it arrived with.
        let buffer = ByteBuffer(bytes: command.buffer.readableBytesView)
        commands.append(Command(id: id, words: RESPCommand(buffer: buffer, slots: command.slots)))
    }
}

extension RESPCommand {
    /// The memory that it takes to keep the command.
    var keptBytes: Int { buffer.readableBytes + count * QueuedTransaction.argumentBytes }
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
