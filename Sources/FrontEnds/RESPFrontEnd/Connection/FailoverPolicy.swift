// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCatalogue
import SynclinePorts
import SynclineRedisCommands
import SynclineServices

/// Decides when a connection is closed so that its client turns to another node.
///
/// Redis libraries keep a connection that answers with errors. Only a closed one makes them look for another node.
/// Syncline's own clients need the errors instead. What it has learned of the client is never forgotten.
struct FailoverPolicy {
    private let board: FailoverBoard
    /// Whether the client has sent a data command of Redis, and whether one that Syncline's own clients lack.
    private var hasUsedKeys = false
    private var hasUsedRedisFeatures = false
    /// Whether a blocking command has ended because its shard did not answer.
    private var hasFailedWait = false

    init(_ board: FailoverBoard) { self.board = board }

    @inline(__always) var isStranded: Bool { board.isStranded }

    /// Notes the command, and returns false if it needs a lease that the node lacks.
    @inline(__always) mutating func admit(_ id: CommandID) -> Bool {
        if id.has(.ofLibraries) { hasUsedRedisFeatures = true }
        guard id.has(.needsLease) else { return true }
        hasUsedKeys = true
        return !isStranded
    }

    mutating func noteUseOfKeys() { hasUsedKeys = true }

    mutating func noteFailedWait() { hasFailedWait = true }

    /// Job workers exit on an error that they do not know. Syncline's own clients need it, to tell what was not done.
    func prefersHangUp(to problem: Problem, as shape: ReplyShape, for client: ClientEntry?) -> Bool {
        if case .catalogued = shape { return false }
        guard problem.isOutage || problem.kind == .busy, isRedisLibrary(client) else { return false }
        // A library repeats a command after a closed connection, and a cluster that is only slow would run both.
        let mayRunTwice = board.isLinked && (problem.kind == .unknown || problem.kind == .partlyDone)
        return hasFailedWait || board.isCutOff && !mayRunTwice
    }

    /// A pool replaces a connection that was closed while idle. One that closes later fails a command or a job.
    func closesWhenStranded(_ client: ClientEntry?, isListening: Bool) -> Bool {
        isListening || hasUsedKeys && isRedisLibrary(client)
    }

    private func isRedisLibrary(_ client: ClientEntry?) -> Bool {
        let library = client?.description.withLock { $0.library } ?? ""
        return library.isEmpty ? hasUsedRedisFeatures : !library.hasPrefix("syncline")
    }
}
