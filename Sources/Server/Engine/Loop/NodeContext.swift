// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
package import Synchronization
package import SynclineLoopSupport
package import SynclinePlacementCore
package import SynclinePorts
package import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
package import SynclineSecrets
package import SynclineStorage
package import SynclineTelemetry

/// What the loops of one node share. It is written before they start and read-only afterwards, except for parts that
/// guard themselves; hence unchecked.
package final class NodeContext: @unchecked Sendable {
    package let node: NodeID
    package let directory: DataDirectory
    package let clock: NodeClock
    package let date: SharedDate
    let configuration: EngineConfiguration
    package let cache: NodeCache
    /// The newest map. Each loop has its own copy, which needs no lock.
    package var map: ClusterMap {
        get { newestMap.withLock { $0 } }
        set { newestMap.withLock { $0 = newValue } }
    }
    private let newestMap: Mutex<ClusterMap>
    let mapWatchers = MapWatchers()
    package let addresses = MemberAddresses()
    let replicas: ReplicaFactory
    /// Each loop keeps here how far the shards that it leads have moved, and how large they are.
    let moves = Mutex(OrderedMap<Int, [MoveReport]>())
    let sizes = Mutex(OrderedMap<Int, [ShardSize]>())
    let movePacer = Mutex(MovePacer())
    package let departure = Departure()
    package let failover = FailoverBoard()
    /// Whether the node is closing its connections, whose clients will go on waiting at other nodes.
    let keepsWaits = Atomic(false)
    let vitals = Vitals()
    package let seals: EncryptionWatch
    /// The node takes no more requests, because it has left the cluster or was removed.
    package let hasLeft = Atomic(false)
    /// An operator wants this node to lead nothing.
    let isDrained = Atomic(false)
    let shardCount: Int
    package let metrics: SynclineMetrics
    package let log: Logger
    let board: StatusBoard
    let writer: LogWriter
    let snapshots: SnapshotDirectory
    package let budget: RequestBudget
    package let memoryGuard: MemoryGuard
    /// The shards in whose snapshots damage was found, until their loops begin the repair.
    let damaged: Shared<[ShardID]>
    /// The number of loops with replicas that a leader has still to fill after a loss of data.
    let unfilledLoops: Atomic<Int>
    /// The bytes of all shards' newest snapshots, without the bodies of messages.
    let snapshotBytes = Atomic(0)
    /// The number of loops that have shards. They come first.
    let shardLoopCount: Int
    let workers: Workers
    let audit: Logger
    private let watchers = Atomic<Int>(0)
    /// How often a loop has found that the machine paused: what was said of leases before is void.
    package let pauses = Atomic<Int>(0)
    /// Each loop keeps the age of its oldest ready message here, in seconds, because ages do not add up.
    let queueAges = Mutex<[Int: Int]>([:])
    private var nextRelease = Instant.zero
    /// The node's loops, set once, before anything runs.
    package private(set) var loops: [ShardLoop] = []
    /// The links, which only the first loop may use.
    package let links: any PeerLinks
    package var cipher: ValueCipher?
    /// The receiver of what the script stores of other nodes send.
    package var onScripts: @Sendable ([UInt8], NodeID) -> Void = { _, _ in }
    /// Makes what runs the batches of other nodes on a loop. Without one they are declined.
    package var makeBatchRunner: @Sendable (any EventLoop) -> BatchRunner? = { _ in nil }
    /// The receiver of the messages about channels, which is given nil for a new link.
    package var onChannels: @Sendable ([UInt8]?, NodeID) -> Void = { _, _ in }
    /// Is called while other nodes may count subscribers without this one.
    package var onLeftOut: @Sendable () -> Void = {}
    /// What answers the questions of other nodes about this one's clients.
    package var onActivity: @Sendable ([UInt8]) -> [UInt8] = { _ in [] }
    private var loopOfOrigin: [UInt64: ShardLoop] = [:]

    init(_ configuration: EngineConfiguration, _ environment: NodeEnvironment, store: NodeStore) {
        self.configuration = configuration
        directory = environment.directory
        node = directory.node
        clock = directory.clock
        date = SharedDate(clock)
        links = environment.links
        workers = environment.workers
        metrics = environment.metrics
        log = environment.log
        audit = environment.audit
        writer = store.writer
        snapshots = store.snapshots
        damaged = store.damaged
        seals = store.seals
        newestMap = Mutex(configuration.map)
        shardCount = configuration.map.shards.count
        replicas = ReplicaFactory(configuration, directory: directory, arena: store.arena)
        unfilledLoops = Atomic(environment.loops.count)
        shardLoopCount = environment.loops.count - environment.ioThreads
        memoryGuard = MemoryGuard(limit: configuration.memoryLimit, process: environment.process)
        board = StatusBoard(shards: shardCount, metrics: metrics.raft)
        budget = RequestBudget(memoryLimit: memoryGuard.limit)
        cache = NodeCache(
            configuration.cache,
            shards: shardCount,
            origin: directory.newOrigin(),
            journal: store.journal
        )
        let own = configuration.registration
        addresses.note(node, client: own.clientAddress, http: own.httpAddress, served: own.served)
        adopt(
            environment.loops.enumerated().map {
                ShardLoop(loop: $1, index: $0, context: self, observer: environment.observer)
            }
        )
    }

    func adopt(_ loops: [ShardLoop]) {
        self.loops = loops
        loopOfOrigin = Dictionary(uniqueKeysWithValues: loops.map { ($0.router.configuration.origin, $0) })
    }

    func loop(ofOrigin origin: UInt64) -> ShardLoop? { loopOfOrigin[origin] }

    /// The loops that serve connections.
    package var clientLoops: [any EventLoop] {
        loops[(shardLoopCount < loops.count ? shardLoopCount : 0)...].map(\.loop)
    }

    /// The front ends' entry point on one of the node's event loops.
    package func port(on loop: any EventLoop) -> ShardLoop {
        guard let found = loops.first(where: { $0.loop === loop }) else {
            invariantFailure("a client connection is on a loop of the node's group")
        }
        return found
    }

    /// Returns the loop that handles the node's replica and its lines of a shard, whether or not the node has either at
    /// present.
    package func loop(ofShard shard: ShardID) -> ShardLoop { loops[Int(shard.rawValue) % shardLoopCount] }

    func loop(for message: PeerMessage) -> ShardLoop? {
        switch message {
        case .cacheView, .inspectLine, .flushLines, .question, .answer, .map, .report, .scripts, .channels, .health,
            .sealing, .pulse, .store:
            loops.first
        case .lineInspected(let ticket, _), .linesFlushed(let ticket, _): loops[Int(ticket & 0xffff) % loops.count]
        case .raft(let shard, _), .digest(let shard, _, _), .confirmWaits(let shard, _, _),
            .abortWait(let shard, _, _), .watch(let shard, _), .member(let shard, _, _, _),
            .cacheRequest(let shard, _, _, _), .cacheNotice(let shard, _), .note(let shard, _):
            Int(shard.rawValue) < shardCount ? loop(ofShard: shard) : nil
        case .request(let request): loop(ofShard: request.shard)
        case .ownerWaits, .waitsConfirmed: loop(ofShard: .system)
        case .reply(_, let id, _): loop(ofOrigin: id.origin)
        case .events: loops.first
        }
    }

    /// The links live on the first loop.
    func send(_ messages: [PeerMessage], to node: NodeID, from loop: ShardLoop) {
        if loop === loops[0] {
            links.send(messages, to: node)
        } else if loop.hasShards {
            loops[0].post(.outbox(node, messages, version: loop.lastPeerVersions[node]))
        } else {
            loops[0].post(.requests(node, messages, version: loop.lastPeerVersions[node]))
        }
    }

    func background(_ work: @escaping @Sendable () -> Void) { workers.helper.submit(work) }

    /// Frees large tables on the helper thread. The loop must not hold the last reference, so they travel in a box.
    func discard(_ values: inout [any Sendable]) {
        let box = Mutex(exchange(&values, with: []))
        // glibc merges freed small blocks only when their arena next handles a large one. Freeing this one after them
        // leaves that work to the helper thread too.
        let large = Mutex([UInt8](repeating: 0, count: 96 << 10))
        background {
            box.withLock { $0 = [] }
            large.withLock { $0 = [] }
        }
    }

    var hasWatchers: Bool { watchers.load(ordering: .relaxed) > 0 }

    func watchersChanged(by count: Int) { watchers.wrappingAdd(count, ordering: .relaxed) }

    /// Files that were kept open for a follower's transfer which has ended are released. From the first loop only.
    func releaseIdleReaders(now: Instant) {
        guard now >= nextRelease, snapshots.hasReaders else { return }
        // The helper may be busy with a snapshot for minutes, and one job is enough to wait for it.
        nextRelease = .distantFuture
        background { [self] in
            snapshots.releaseIdleReaders()
            loops[0].post(.perform { $0.context.nextRelease = $0.clock.now() + .milliseconds(250) })
        }
    }

    /// The log says that the shard begins at this snapshot: older snapshots and segments may go.
    func snapshotIsRecorded(_ shard: ShardID, _ metadata: SnapshotMetadata) {
        background { [self] in
            do {
                try snapshots.removeOlder(shard, than: metadata)
            } catch {
                log.warning("an old snapshot could not be removed", metadata: ["error": "\(error)"])
            }
        }
    }
}

extension DataDirectory {
    /// Request ids must never repeat, also not after a disk was replaced, so nothing on a disk decides their origin.
    func newOrigin() -> UInt64 { random.number(in: 1 ..< .max) }
}
