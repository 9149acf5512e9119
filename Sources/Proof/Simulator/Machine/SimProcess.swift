// SPDX-License-Identifier: Apache-2.0
import Glibc
import Logging
import NIOCore
import SynclineCacheCore
import SynclineEngine
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineServices
import SynclineSimFiles
import SynclineStorage
import SynclineTelemetry
import SynclineWire

/// One process of a node: the server's own engine and services, on simulated threads, clocks, files and links.
///
/// It is unchecked because a whole world lives on one thread.
final class SimProcess: @unchecked Sendable {
    enum Accident {
        /// The end of the process, which the page cache survives.
        case kill
        case powerCut(Tear)
        /// The failure of one call.
        case diskError
    }

    /// Nobody logs in, so all worlds can share it.
    private static let authenticator = Authenticator()

    unowned(unsafe) let world: Simulation
    let node: SimNode
    let began: WorldTime
    private(set) var engine: Engine?
    private(set) var loops: [SimEventLoop] = []
    private(set) var threads: [SimThread] = []
    private(set) var links: SimLinks?
    private(set) var redis: SimRedisClient?
    private(set) var scripts = ScriptStore()
    private(set) var channels: ChannelHub?
    /// The services for each timeout that clients use.
    private var services = OrderedMap<Interval, AsyncRequests>()
    var current: SimThread?
    /// The cause of its death. It runs on to the end of that event, but reaches neither its disk nor anybody else.
    var death: Accident?
    private(set) var hasHadDiskError = false

    /// The id that a router has given to the latest request.
    var lastRequest: RequestID?
    var leaseLosses: UInt64 = 0
    /// The number of pauses that it had noticed when its machine last went on, until it notices another.
    var pausesBeforeResume: Int?
    /// Whether the node is leaving and holds nothing, so that it only waits to be removed.
    var isDone = false
    /// A peer's refusal that needs an operator.
    var refusal: HandshakeRefusal?
    let tracker = SimTracker()

    var isAlive: Bool { death == nil }
    var localTime: Instant { node.clock.local(world.now) }

    init(of node: SimNode, in world: Simulation) {
        self.world = world
        self.node = node
        began = world.now
    }

    func start() throws {
        let directory = try openDirectory()
        let configuration = world.configuration(of: node, directory: directory)
        node.registration = configuration.registration
        loops = (0..<world.drawLoopCount() + world.swarm.ioThreads).map { _ in SimEventLoop(of: self) }
        threads = loops.map(\.thread)
        var log = Logger(label: node.name) { _ in SimLogHandler(process: self) }
        log.logLevel = .notice
        let links = SimLinks(of: self, directory: directory, configuration: configuration, log: log)
        self.links = links
        var workers = Workers(helper: makeThread(.helper), reader: makeThread(.helper), map: makeThread(.helper))
        workers.log = makeThread(.writer)
        workers.journal = makeThread(.writer)
        var environment = NodeEnvironment(
            directory: directory,
            loops: loops,
            links: links,
            workers: workers,
            metrics: SynclineMetrics(),
            log: log
        )
        environment.ioThreads = world.swarm.ioThreads
        environment.audit = log
        environment.audit.logLevel = world.options.verbose ? .info : .error
        environment.observer = self
        environment.process.usedMemory = { self.node.isMemoryFull ? configuration.memoryLimit : 0 }
        environment.process.trimMemory = {}
        environment.process.bootID = { [boots = node.boots] in [boots] }
        environment.process.exit = { _ in self.exit() }
        if world.swarm.hasRedis {
            environment.makeBackingStore = { onLoss in
                let client = SimRedisClient(of: self, onLoss: onLoss)
                self.redis = client
                return client
            }
        }
        let engine = try Engine(configuration, environment: environment)
        self.engine = engine
        if world.swarm.modelClients > 0 { relayServices(of: engine.context) }
        engine.context.makeBatchRunner = { [unowned self] loop in
            GuestBatches(on: loop, Self.authenticator) { [unowned self] in guestHost(for: $0, on: loop) }.runner
        }
        for loop in engine.context.loops { loop.start() }
    }

    private func relayServices(of context: NodeContext) {
        let hub = ChannelHub(peers: ServiceRelay.channels(of: context), origin: world.random.next())
        channels = hub
        scripts = ScriptStore(peers: ServiceRelay.scripts(of: context))
        context.onScripts = { [scripts] in scripts.receive($0, from: $1) }
        context.onChannels = { hub.receive($0, from: $1) }
        context.onLeftOut = { hub.closeSubscribers() }
        hub.open(on: loops[0], within: .seconds(5)) { [weak context] in context?.isLinkedToRunningNodes == true }
    }

    func openDirectory() throws -> DataDirectory {
        var calls = world.options.planting(in: node.disk.files.calls(gate: admit))
        calls.rename = { [self, rename = calls.rename] from, to in
            guard node.failsToStoreMap, to.hasSuffix("/map") else { return rename(from, to) }
            errno = EIO
            return -1
        }
        return try DataDirectory.open(
            path: SimDisk.directory,
            nodeName: node.name,
            clusterID: Array(repeating: 7, count: Handshake.clusterIDBytes),
            shardCount: UInt32(world.swarm.shards),
            configuration: ClusterConfiguration(names: [SimNode.name(at: 0)], copies: 1),
            member: node.admission.map { (node.id, $0) },
            acceptsLoss: node.acceptsLoss,
            calls: calls,
            clock: NodeClock { [self] in current?.readClock() ?? node.readClocks(at: world.now) },
            random: RandomSource { self.world.random.next() }
        )
    }

    private func makeThread(_ role: SimThread.Role) -> SimThread {
        let thread = SimThread(role, of: self)
        threads.append(thread)
        return thread
    }

    private func admit(_ call: SimFileSystem.Call) -> Int32? {
        guard isAlive else { return ESHUTDOWN }
        guard call != .read else { return nil }
        if let (calls, accident) = node.tripwire {
            node.tripwire = calls == 0 ? nil : (calls - 1, accident)
            if calls == 0 { return suffer(accident) }
        }
        if call == .name { node.disk.readOn() }
        if call == .sync {
            node.disk.isChanged = true
            current?.noteSync()
        }
        return nil
    }

    private func suffer(_ accident: Accident) -> Int32 {
        if case .diskError = accident {
            hasHadDiskError = true
            return EIO
        }
        world.probes.hit(engine == nil ? .diedInRecovery : .diedInFileCall)
        death = accident
        return ESHUTDOWN
    }

    private func exit() {
        guard isAlive else { return }
        world.violations.expect(hasHadDiskError, .liveness, "node \(node.index) ends although its disk is sound")
        world.probes.hit(.endedByDiskError)
        death = .kill
    }

    func dismantle() {
        for thread in exchange(&threads, with: []) { thread.dropWork() }
        services.removeAll()
        channels = nil
        scripts = ScriptStore()
        engine.take()?.dismantle()
        loops = []
        links = nil
        redis = nil
    }

    // MARK: Clients

    /// A client's connection, which stays on one loop.
    struct Connection {
        let caller: Caller
        /// The way for requests that name their shard, which no front end has.
        let port: ShardLoop
    }

    /// Runs `body` on the loop of that client, if the process lives so long.
    func accept(client: Int, timeout: Interval, _ body: @escaping (Connection) -> Void) {
        let serving = world.swarm.ioThreads > 0 ? loops.suffix(world.swarm.ioThreads) : loops[...]
        let loop = serving[serving.startIndex + client % serving.count]
        loop.thread.post(source: 1_000 + client) { [self] in
            guard let context = engine?.context else { return }
            let requests =
                services[timeout]
                ?? AsyncRequests(
                    loops: loops,
                    timeout: timeout,
                    budget: context.budget,
                    shardLoops: context.shardLoops,
                    cache: { CachePorts(plain: context.cachePort(on: $0)) },
                    port: { [isLate = world.swarm.isApplicationStrict] in
                        isLate ? LateOpenings(context.port(on: $0)) as any RequestPort : context.port(on: $0)
                    }
                )
            services[timeout] = requests
            body(
                Connection(
                    caller: requests.caller(AccessContext(Self.authenticator), on: loop),
                    port: context.port(on: loop)
                )
            )
        }
    }

    /// Returns a completion that is called only while the process lives.
    func whileAlive<Value>(_ body: @escaping (Value) -> Void) -> (Value) -> Void {
        { if self.isAlive { body($0) } }
    }

    func step(_ input: ReplicaInput, in shard: Int) {
        let id = ShardID(UInt16(shard))
        engine?.context.loop(ofShard: id).post(.step(id, input))
    }
}
