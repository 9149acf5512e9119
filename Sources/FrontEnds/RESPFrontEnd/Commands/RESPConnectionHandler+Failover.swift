// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCatalogue
import SynclineFormats
import SynclinePorts
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

// Redis libraries keep a connection that answers with errors. Only a closed one makes them look for another node.
extension RESPConnectionHandler {
    func refuseWithoutLease(_ id: CommandID) {
        let text = "this node has lost touch with its cluster; nothing was done, try another node"
        refuse(id, with: .cache(.failed(Problem(.unavailable, text)), .plain))
        closing.isDue = true
    }

    /// Job workers exit on an error that they do not know. Syncline's own clients need it, to tell what was not done.
    func prefersHangUp(to problem: Problem, as shape: ReplyShape) -> Bool {
        if case .catalogued = shape { return false }
        guard problem.isOutage || problem.kind == .busy, isRedisLibrary else { return false }
        // A library repeats a command after a closed connection, and a cluster that is only slow would run both.
        let mayRunTwice = failover.isLinked && (problem.kind == .unknown || problem.kind == .partlyDone)
        return closing.hasFailedWait || failover.isCutOff && !mayRunTwice
    }

    private var isRedisLibrary: Bool {
        let library = entry?.description.withLock { $0.library } ?? ""
        return library.isEmpty ? hasUsedRedisFeatures : !library.hasPrefix("syncline")
    }

    func follow(_ change: FailoverBoard.Change) {
        guard case .named(let old, let new) = change else {
            // A pool replaces a connection that was closed while idle. One that closes later fails a command or a job.
            if isListening || hasUsedKeys && isRedisLibrary { close(afterError: nil) }
            return
        }
        let addresses = [old, new].compactMap { HostPort($0) }.map { " \($0.host) \($0.port)" }
        publish(services.configuration.sentinelName + addresses.joined(), on: Topic.failovers)
    }
}
