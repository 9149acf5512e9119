// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Glibc
import Logging
import NIOCore
import Synchronization
import SynclineEngine
import SynclineHTTPFrontEnd
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESPFrontEnd
import SynclineReplica
import SynclineSettings
import SynclineStorage
import SynclineWire

/// Waits for a reason to stop. It then writes back what only this node's lines have and hands over, while the HTTP
/// front end still answers. A node that has given all its replicas away also leaves the cluster.
struct GracefulShutdown {
    /// The time that the node's replicas may take to move with `leave-on-stop`.
    private static let drainLimit = Interval.milliseconds(60_000)
    private static let removalLimit = Interval.milliseconds(10_000)

    let context: NodeContext
    let settings: Settings
    let directory: DataDirectory
    let administrator: NodeAdministrator
    let resp: RESPServer
    let logger: Logger

    private var departure: Departure { context.departure }

    /// - Throws: if the cluster has replaced or refused this node.
    func run(httpPort: HTTPPort) async throws {
        // The sources take the signals over from the handlers of the start, without a gap.
        let sources = [SIGTERM, SIGINT].map { DispatchSource.makeSignalSource(signal: $0) }
        defer { for source in sources { source.cancel() } }
        for source in sources {
            source.setEventHandler { [departure] in departure.note(.signal) }
            source.activate()
        }
        // Only now may the service manager learn of the start, because it may answer with a signal at once.
        let reports = Task { [administrator] in await ServiceNotifier.shared?.follow(administrator) }
        // When all nodes are stopped together, some have only half left the cluster. Whoever starts them again wants
        // them back.
        let returns = settings.leaveOnStop && context.map.node(context.node)?.state == .draining
        let recall = returns ? Task { await callBack() } : nil
        await departure.wait { $0.signals > 0 || $0.isDrained || $0.isRemoved || $0.refusal != nil || $0.rival != nil }
        defer { reports.cancel() }
        recall?.cancel()
        await recall?.value
        if departure.refusal != nil || departure.rival != nil { return try await endAsAnonymous() }
        // A restart policy would start a node that has left, and `rejoin` would then bring it back.
        let lingers = settings.rejoin && departure.signals == 0 && !returns
        if !lingers {
            ServiceNotifier.shared?.stopping()
            reports.cancel()
            await reports.value
        }
        guard departure.isDrained || !departure.isRemoved else { return try await endAsReplaced() }
        if settings.leaveOnStop, !departure.isDrained { await drain() }
        context.hasLeft.store(departure.isDrained, ordering: .relaxed)
        _ = await flushLines(within: .milliseconds(1_500))
        await administrator.handOver(within: .milliseconds(1_500))
        await context.handOverClients(within: .milliseconds(1_000))
        await resp.stop()
        if await !context.settlePops(within: .milliseconds(2_000)) {
            logger.warning("popped members may be lost, because this node stops before their shards have answered")
        }
        // What was on its way when the first began.
        let isFlushed = await flushLines(within: .milliseconds(500))
        guard departure.isDrained else { return }
        if !lingers { await httpPort.stop() }
        try await leave(isFlushed: isFlushed)
        if returns, departure.signals == 0 { throw removal }
        guard lingers, departure.isRemoved else { return }
        logger.notice("this node stays idle until it is stopped, and joins anew at its next start")
        await departure.wait { $0.signals > 0 }
    }

    /// Nothing is handed over, because this node must not serve a moment longer.
    private func endAsAnonymous() async throws {
        context.hasLeft.store(true, ordering: .relaxed)
        if let rival = departure.rival { try directory.note(rival) }
        if case .copy = departure.refusal { try directory.markAsCopy() }
        await resp.stop()
        if let refusal = departure.refusal { throw NodeStartError.notAdmitted("\(refusal)") }
        guard let rival = departure.rival else { return }
        guard rival.isToBeJoined else { throw StorageError.younger(path: directory.path, thanThatOf: rival.member) }
        logger.notice(
            "this node has founded a cluster alone and stored nothing, so it starts again to join the older one",
            metadata: ["member": "\(rival.member)"]
        )
    }

    private func endAsReplaced() async throws {
        context.hasLeft.store(true, ordering: .relaxed)
        await resp.stop()
        try directory.markRemoved()
        throw removal
    }

    private var removal: NodeStartError {
        NodeStartError(
            description: "this node was removed from its cluster, which has made other copies of its shards. "
                + (settings.rejoin ? "Start it again" : "Empty its data directory and start it again")
                + " to let it join as a new member."
        )
    }

    /// Asks until the cluster has answered. It refuses if the node has nothing left.
    private func callBack() async {
        while !Task.isCancelled {
            if case .cluster = await administrator.change(.cancelLeave(context.node)) { return }
            try? await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Asks to leave, and waits until the replicas are gone. Another signal ends the wait.
    private func drain() async {
        let response = await administrator.change(.leave(context.node))
        guard case .cluster(.done) = response else {
            var reason = "the cluster did not answer"
            if case .cluster(.refused(_, let refusal)) = response { reason = refusal }
            return logger.notice("this node stops without leaving", metadata: ["reason": "\(reason)"])
        }
        logger.notice("this node gives its copies away before it stops")
        // When the whole cluster is being stopped, nobody is left to take them.
        await poll(within: Self.drainLimit) { departure.isDrained || departure.signals > 1 || !hasHeirs }
        guard !departure.isDrained else { return }
        logger.warning("this node stops before it has left; start it again, or remove it with syncline cluster remove")
    }

    private var hasHeirs: Bool {
        let map = context.map
        return map.nodes.count { $0.state == .active && context.addresses.find($0.id)?.isConnected == true }
            >= map.replicas
    }

    /// The driver removes the node once it has said that it is done and has given back its cache's lease.
    private func leave(isFlushed: Bool) async throws {
        var isFlushed = isFlushed
        // Its journal would go with its directory.
        while !isFlushed, departure.signals == 0 { isFlushed = await flushLines(within: .milliseconds(1_500)) }
        guard isFlushed else { return }
        await context.leaveCache(within: .milliseconds(1_000))
        context.loops[0].post(.perform { $0.upkeep?.membership.isDone = true })
        await poll(within: Self.removalLimit) { departure.isRemoved }
        if departure.signals == 0 { await departure.wait { $0.isRemoved || $0.signals > 0 } }
        guard departure.isRemoved else { return }
        try directory.markRemoved()
        logger.notice("this node has left the cluster, and its data directory is of no further use")
    }

    private func poll(within limit: Interval, until condition: () -> Bool) async {
        let deadline = context.clock.now() + limit
        while !condition(), context.clock.now() < deadline { try? await Task.sleep(for: .milliseconds(20)) }
    }

    /// Returns whether everything was written back.
    private func flushLines(within limit: Interval) async -> Bool {
        let loop = context.loops[0]
        let result = await withCheckedContinuation { (continuation: CheckedContinuation<String?, Never>) in
            loop.loop.execute {
                let cache = loop.cache
                cache.cache.beginClosing()
                cache.flush(within: limit) { result in
                    if case .failure(let failure) = result { return continuation.resume(returning: "\(failure)") }
                    continuation.resume(returning: nil)
                }
            }
        }
        if let result { logger.error("values that only this node has are lost", metadata: ["reason": "\(result)"]) }
        return result == nil
    }
}
