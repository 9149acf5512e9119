// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclineCacheCore
package import SynclinePlacementCore
import SynclinePorts
package import SynclinePrimitives
import SynclineReplica
import SynclineStorage
import SynclineTelemetry
import SynclineWire

/// Keeps this node in step with the cluster map: it stores each newer map and hands it to the links and the loops,
/// passes it on to peers, and reports to the placement driver.
///
/// It is confined to the first loop, where the links and the system shard live.
package final class MembershipKeeper {
    private static let broadcastInterval = Interval.milliseconds(200)

    private unowned let loop: ShardLoop
    private var addresses: AddressBook
    private var journal: MapJournal
    /// The newest map that is not stored yet waits here while another is being written.
    private var waiting: ClusterMap?
    /// The version of the newest map that is in use, being written or waiting.
    private var offeredVersion: UInt64
    private var isStoring = false
    private var broadcast = (version: UInt64(0), next: Instant.zero)
    private var nextReport = Instant.zero
    private var reportedMoves: [MoveReport] = []
    private var reportedSlots: [SlotPlace] = []
    private var reportedWrites: UInt64 = 0
    /// The node has given up everything, and waits to be removed.
    package var isDone = false { didSet { nextReport = .zero } }

    private var context: NodeContext { loop.context }

    private var registration: Registration { context.configuration.registration }

    init(on loop: ShardLoop) {
        self.loop = loop
        addresses = AddressBook(configured: loop.context.configuration.peers)
        journal = MapJournal(loop.map, metrics: loop.context.metrics.cluster, log: loop.context.log)
        offeredVersion = loop.map.version
    }

    /// Runs once, before the links are opened.
    func start() {
        context.links.onHello = { [unowned self] hello in
            let told = AddressBook.Announcement(
                name: hello.nodeName,
                incarnation: hello.incarnation,
                address: hello.peerAddress,
                mapVersion: hello.mapVersion
            )
            note(told, of: hello.node)
        }
        if loop.map.isFormed { actOnMap() }
    }

    // MARK: Taking maps

    func offer(_ map: ClusterMap) {
        guard map.version > offeredVersion, map.isFormed, map.shards.count == loop.map.shards.count else { return }
        (offeredVersion, waiting) = (map.version, map)
        storeNext()
    }

    private func storeNext() {
        guard !isStoring, let map = waiting.take() else { return }
        isStoring = true
        context.workers.map.submit { [directory = context.directory, loop] in
            var failure: StorageError?
            do throws(StorageError) { try directory.store(map) } catch { failure = error }
            loop.post(.perform { [failure] in $0.upkeep?.membership.stored(map, failure) })
        }
    }

    /// A node with a full disk must still be able to give its replicas away. Each replica's record names the map that
    /// began it, so an older map after a restart does no harm. Only the first one has to be on disk.
    private func stored(_ map: ClusterMap, _ failure: StorageError?) {
        if let failure { context.log.warning("the cluster map could not be stored", metadata: ["error": "\(failure)"]) }
        guard failure == nil || loop.map.isFormed else {
            waiting = waiting ?? map
            loop.loop.assumeIsolated().scheduleTask(in: .seconds(5)) { self.storeAgain() }
            return
        }
        adopt(map)
        storeAgain()
    }

    private func storeAgain() {
        isStoring = false
        storeNext()
    }

    private func adopt(_ map: ClusterMap) {
        let old = loop.map
        context.map = map
        loop.follow(map)
        for other in context.loops.dropFirst() { other.post(.perform { $0.follow(map) }) }
        actOnMap()
        journal.note(old, map, now: context.clock.now())
        context.mapWatchers.tell(old, map)
        // The driver waits for the first report of a node that joins or starts.
        if map.node(context.node)?.registration != registration { nextReport = .zero }
    }

    private func actOnMap() {
        let map = loop.map
        context.links.follow(map)
        context.links.setPeers(addresses.peers(in: map))
        if map.removed.contains(context.node) {
            context.departure.note(.removed)
        } else if map.node(context.node)?.state == .draining, map.holdsNothing(context.node) {
            context.departure.note(.drained)
        }
    }

    // MARK: Peers

    /// At level 1 the links follow `peers` alone, unless the other node is at level 2 already.
    private func note(_ told: AddressBook.Announcement, of node: NodeID) {
        guard addresses.note(told, of: node), loop.map.isFormed || told.mapVersion > 0 else { return }
        context.links.setPeers(addresses.peers(in: loop.map))
    }

    /// A seed has answered as a member, with its map.
    package func found(_ node: NodeID, incarnation: UInt64, address: String, map: ClusterMap) {
        offer(map)
        guard let name = (map.node(node) ?? loop.map.node(node))?.name else { return }
        note(.init(name: name, incarnation: incarnation, address: address, mapVersion: map.version), of: node)
    }

    func connected(_ node: NodeID, mapVersion: UInt64) {
        if mapVersion < loop.map.version { sendMap(to: [node]) }
        if loop.map[.system].lists(node) { nextReport = .zero }
    }

    func sendMap(to nodes: [NodeID]) {
        guard loop.map.isFormed else { return }
        for node in nodes { send(.map(loop.map), to: node) }
    }

    private func send(_ message: PeerMessage, to node: NodeID) {
        guard loop.peerVersions[node] != nil else { return }
        loop.enqueue(message, to: node)
        loop.scheduleTurn()
    }

    // MARK: Time

    func tick(_ now: Instant) {
        if let system = loop.hosted[Int(ShardID.system.rawValue)] {
            if system.replica.state.cluster.version > offeredVersion, let map = system.replica.state.cluster.map {
                offer(map)
            }
            if system.isLeader, broadcast.version < loop.map.version, now >= broadcast.next {
                broadcast = (loop.map.version, now + Self.broadcastInterval)
                sendMap(to: loop.peerVersions.keys)
            }
        }
        guard loop.map.isFormed else { return }
        let moves = context.moves.withLock { $0.values.flatMap { $0 } }
        let hasEnded =
            moves.contains { $0.isComplete && !reportedMoves.contains($0) }
            || loop.cache.newsOfSlots.contains { !reportedSlots.contains($0) }
        if now >= nextReport || hasEnded {
            report(moves, now)
        }
    }

    /// A snapshot that arrives could take the room of the log's next segment long before the log notices.
    private var hasRoom: Bool {
        loop.shortage == nil && loop.disk.surplusBytes >= context.configuration.log.segmentBytes
    }

    private var room: NodeRoom {
        // Snapshots would shorten the log to the two segments that it needs beside the next one.
        let logBytes = (loop.disk.segments - 2) * context.configuration.log.segmentBytes
        var room = NodeRoom(
            storeLimit: context.configuration.replica.maxCacheBytes,
            memoryBytes: context.memoryGuard.roomBytes,
            diskBytes: loop.disk.surplusBytes + logBytes
        )
        room.filled = loop.map.shardIDs.filter { loop.map[$0].voters.contains(context.node) }
        room.led = context.sizes.withLock { $0.values.flatMap { $0 } }
        return room
    }

    /// Every replica of the system shard is told, so that this node need not know which of them leads.
    private func report(_ moves: [MoveReport], _ now: Instant) {
        var report = MemberReport()
        (report.mapVersion, report.registration, report.zone) = (
            loop.map.version, registration, context.configuration.zone
        )
        (report.hasRoom, report.isDone, report.moves) = (hasRoom, isDone, moves)
        let total = loop.cache.statistics.writes
        report.cacheWrites = UInt32(clamping: total - exchange(&reportedWrites, with: total))
        reportedMoves = moves
        reportedSlots = loop.cache.newsOfSlots
        report.slots = reportedSlots
        let mostBytes = context.cache.census.withLock { $0.mostBytes }
        report.needsRoom = mostBytes > context.configuration.replica.maxCacheBytes / 2
        let room = room
        report.room = room
        nextReport = now + context.configuration.reportInterval
        loop.step(.system, .cluster(.report(from: context.node, report)))
        for node in loop.map[.system].holders + loop.map[.system].leaving {
            report.room = loop.peerVersions.isUpgraded(node) ? room : nil
            send(.report(report), to: node)
        }
    }
}
