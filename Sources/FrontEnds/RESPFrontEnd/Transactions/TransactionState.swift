// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineSecrets
import SynclineServices

/// A connection's MULTI and WATCH: a value that is given commands and says what to do with each.
///
/// What stands between MULTI and EXEC is decided in the order of the input, so a whole transaction can be pipelined.
/// What is watched changes in the order of the answers. At most one transaction is open, and every EXEC that has had
/// a MULTI ends the watching, whether or not it runs.
struct TransactionState {
    enum Step {
        /// The command goes the usual way.
        case pass
        case begun
        case queued
        /// It is queued, and its permissions are to be checked in its turn.
        case check(QueuedTransaction, CacheRequest?)
        case exec(QueuedTransaction)
        case watch
        case refuse(String)
    }

    enum ExecStart {
        case run(Execution, QueuedTransaction)
        case abort(String)
        /// It is answered as if a watched key had changed.
        case conflict
    }

    /// The commands that were read behind a MULTI, until its EXEC or DISCARD.
    private var queued: QueuedTransaction? {
        didSet { isOpen = queued != nil }
    }
    /// It is stored, because every command asks for it and a look at `queued` costs a retain.
    private(set) var isOpen = false
    private var watched = WatchedKeys()

    @inline(__always) var isWatching: Bool { !watched.checks.isEmpty || watched.isBroken }
    /// The database that the last queued SELECT names.
    var selected: CacheDatabase? { queued?.selected }

    @inline(__always) func describe(in record: inout ClientRecord) {
        record.queuedCommands = queued?.commands.count
        record.queuedBytes = queued?.bytes ?? 0
        record.watchedKeys = watched.checks.count
    }

    // MARK: In the order of the input

    /// Takes MULTI, EXEC, DISCARD and WATCH, and whatever stands behind a MULTI.
    @inline(__always) mutating func accept(
        _ id: CommandID,
        _ command: RESPCommand,
        _ arguments: RESPArguments,
        slot: @autoclosure () -> UInt64,
        in database: CacheDatabase,
        at services: RESPServices
    ) throws -> Step {
        switch (id, queued) {
        case (_, let open?) where id.has(.cache):
            return try open.enqueue(id, command, arguments, in: database, at: services)
        case (.multi, nil):
            queued = QueuedTransaction(slot: slot())
            return .begun
        case (.multi, _?): return .refuse("ERR MULTI calls can not be nested")
        case (.exec, nil), (.discard, nil): return .refuse("ERR \(services.table[id].name) without MULTI")
        case (.exec, let open?):
            close()
            return .exec(open)
        case (.discard, _?), (.reset, _?), (.quit, _?):
            close()
            return .pass
        case (.watch, nil): return .watch
        case (.watch, _?): return .refuse("ERR WATCH inside MULTI is not allowed")
        case (_, let open?): return try open.enqueue(id, command, arguments, in: database, at: services)
        case (_, nil): return .pass
        }
    }

    /// A transaction in which a command was refused is not carried out.
    @inline(__always) func abort() { queued?.abort() }

    mutating func close() { queued = nil }

    // MARK: In the order of the answers

    /// Returns what WATCH answers.
    mutating func watch(_ keys: [CacheKey], _ result: CacheResult, from budget: RequestBudget) -> SlotReply {
        do throws(Problem) {
            guard case .reads(let reads) = result else { throw ServiceResult.cache(result).problem ?? .unanswered }
            try watched.add(keys, reads, from: budget)
            return .status("OK")
        } catch {
            watched.isBroken = true
            return .cache(.failed(error), .plain)
        }
    }

    mutating func unwatch() { watched = WatchedKeys() }

    /// - Parameter queued: It is nil for an EXEC with arguments.
    mutating func exec(_ queued: QueuedTransaction?, slot: UInt64, in database: CacheDatabase?) -> ExecStart {
        defer { unwatch() }
        guard let queued else {
            let reason = CommandTable.shared[.exec].arityError.dropFirst("ERR ".count)
            return .abort("EXECABORT Transaction discarded because of: \(reason)")
        }
        invariant(queued !== self.queued, "a transaction runs while it is still open")
        guard !queued.isAborted else { return .abort("EXECABORT Transaction discarded because of previous errors.") }
        guard !watched.isBroken else { return .conflict }
        return .run(Execution(of: queued, number: slot, checks: watched.checks, database: database), queued)
    }
}
