// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import SynclineWire

package struct SimulationOptions: Sendable {
    package var seed: UInt64
    package var scenario: Scenario
    /// A bug to plant; builds with `PLANTED_BUGS` only.
    package var planted: String?
    /// Keep each node's last events as text.
    package var verbose = false
    package var keptEvents = 250
    /// Reads the clusters from which the scenario `old-log` draws one.
    package var oldClusters: @Sendable () -> [[OldLog]] = { [] }

    package init(seed: UInt64, scenario: Scenario) {
        self.seed = seed
        self.scenario = scenario
    }
}

package struct SimulationResult: Sendable {
    package var seed: UInt64
    package var violation: Violation?
    /// The same in every process that runs this seed.
    package var traceHash: UInt64
    package var simulated: Interval
    package var events: UInt64
    package var operations: UInt64
    package var committed: UInt64
    package var faults: Tally
    package var probes: Tally
    package var log: EventLog?
    package var swarm: Swarm
}

enum Phase {
    case chaos
    /// Faults are over; clients finish what they began and everything has to come to rest.
    case healing
    case finished
}

/// A whole cluster, its clients, its network, its disks and its bad luck, from one seed.
///
/// Everything happens in the order of `queue`; nothing reads a real clock or an unseeded generator, and nothing
/// walks a hash table, so a seed always gives the same run.
package final class Simulation {
    let options: SimulationOptions
    let swarm: Swarm
    let names: NameTable
    let lanes: LaneTable
    /// The founders' map of feature level 1. Where the members are fixed, every node holds every shard.
    let firstMap: ClusterMap
    /// The time of the present event, and the time that a loop has reached within it.
    private(set) var eventTime = WorldTime.zero
    var now = WorldTime.zero
    var queue = EventQueue()
    var network: SimNetwork
    var nodes: [SimNode] = []
    /// Clients and the nemesis know these nodes. The others have not joined yet, have left or are lost.
    var present: [Int] = []
    var positions = LookupTable<NodeID, Int>()
    var changes = Operator()
    var clients: [SimClient] = []
    var operations: [Operation] = []
    var cacheClients: [CacheClient] = []
    var cacheCalls: [CacheClientCall] = []
    var cacheRandom: SeededRandom
    let transactions: SimTransactions?
    var sentScripts = SentScripts()
    var sessionOwners = LookupTable<SessionID, (client: Int, session: Int)>()
    /// The process of each router.
    var origins = LookupTable<UInt64, (node: Int, incarnation: UInt32)>()
    var consumerOwners = LookupTable<Name, (client: Int, consumer: Int)>()
    var redis = SimRedis()
    private(set) var application: Application?
    private(set) var sqsUsers: SQSUsers?
    private(set) var listWorkers: ListWorkers?
    private(set) var redisUsers: RedisUsers?
    private(set) var storeUser: StoreUser?
    private var keyCounter: KeyCounter?
    var serviceCheck: ServiceCheck?
    let oldCluster: OldCluster?
    /// Whether the models know the history, which they do not of old logs, or once the disks of all nodes go back.
    var isWitnessed: Bool
    /// Whether the witnesses know the logs, which is enough for the checkers of Raft.
    var areLogsWitnessed: Bool { isWitnessed || oldCluster != nil }
    var checkers: Checkers
    var violations = ViolationLog()
    var nemesis: Nemesis
    var faultScript: FaultScript
    /// What is shown all that nodes send to each other. The fuzzer takes its seeds from it.
    var onSend: (([PeerMessage]) -> Void)?
    var phase = Phase.chaos
    var trace = TraceHash()
    var probes = Tally.probes
    var eventLog: EventLog?
    var random: SeededRandom
    var diskRandom: SeededRandom
    var eventCount: UInt64 = 0
    var healedAt = WorldTime.zero

    package init(_ options: SimulationOptions) {
        self.options = options
        var seeds = SeededRandom(seed: StableHash.combine(options.seed, StableHash.fnv1a(options.scenario.name.utf8)))
        var swarmRandom = SeededRandom(seed: seeds.next())
        var drawn = options.scenario.configure(&swarmRandom)
        do {
            oldCluster = try drawn.hasOldLogs ? OldCluster(from: options.oldClusters(), &drawn, &swarmRandom) : nil
        } catch { invariantFailure("an old log cannot be applied: \(error)") }
        swarm = drawn
        isWitnessed = oldCluster == nil
        names = NameTable(swarm: swarm)
        lanes = LaneTable(swarm: swarm)
        firstMap = (swarm.growth ?? .fixed(nodes: swarm.nodes)).firstMap(founders: swarm.nodes, shards: swarm.shards)
        network = SimNetwork(
            nodeCount: swarm.nodes + (swarm.growth?.spare ?? 0),
            random: SeededRandom(seed: seeds.next()),
            latencyMin: swarm.latencyMin,
            latencyMax: swarm.latencyMax
        )
        random = SeededRandom(seed: seeds.next())
        diskRandom = SeededRandom(seed: seeds.next())
        nemesis = Nemesis(random: SeededRandom(seed: seeds.next()), swarm: swarm)
        faultScript = swarm.makeFaultScript()
        checkers = Checkers(
            swarm: swarm,
            founders: firstMap.shards.map(\.founders),
            limits: Self.limits(swarm, options)
        )
        cacheRandom = SeededRandom(seed: StableHash.combine(options.seed, 7))
        transactions = swarm.transactions.map { [swarm] in
            SimTransactions(
                $0,
                shards: swarm.shards,
                hasRedis: swarm.hasRedis,
                seed: StableHash.combine(options.seed, 8)
            )
        }
        if options.verbose { eventLog = EventLog(nodes: network.nodeCount + 1, perNode: options.keptEvents) }
        if swarm.growth?.origin ?? .peers != .peers { checkers.maps.given = firstMap.begun() }
        for index in 0..<swarm.nodes { addFounder(SimNode.firstID(at: index)) }
        if swarm.hasApplication { application = Application(in: self, seed: StableHash.combine(options.seed, 9)) }
        if swarm.hasSQSUsers { sqsUsers = SQSUsers(in: self, seed: StableHash.combine(options.seed, 10)) }
        if swarm.hasStoreUser { storeUser = StoreUser(in: self, seed: StableHash.combine(options.seed, 13)) }
        if swarm.hasKeyCounter { keyCounter = KeyCounter(in: self, seed: StableHash.combine(options.seed, 14)) }
        if swarm.hasListWorkers { listWorkers = ListWorkers(in: self, seed: StableHash.combine(options.seed, 11)) }
        if swarm.modelClients > 0 { redisUsers = RedisUsers(in: self, seed: StableHash.combine(options.seed, 12)) }
        for index in 0..<swarm.clients {
            clients.append(
                SimClient(
                    index: index,
                    node: Int(random.below(UInt64(swarm.nodes))),
                    clock: makeClock(),
                    random: SeededRandom(seed: seeds.next())
                )
            )
        }
        addCacheClients()
        guard lanes.queueCount > 0 else { return }
        for index in swarm.clients..<(swarm.clients + swarm.queues.clients) {
            var client = SimClient(
                index: index,
                node: Int(random.below(UInt64(swarm.nodes))),
                clock: makeClock(),
                random: SeededRandom(seed: seeds.next())
            )
            client.agent = QueueAgent(client: index, lanes: lanes)
            clients.append(client)
        }
    }

    private func addFounder(_ id: NodeID) {
        let node = makeNode(named: nil)
        (node.id, positions[id]) = (id, node.index)
        present.append(node.index)
        node.admission = checkers.maps.given
        if swarm.growth?.origin == .previousRelease { node.version = PeerVersion.previous }
    }

    func makeNode(named name: String?) -> SimNode {
        let node = SimNode(index: nodes.count, name: name, swarm: swarm, clock: makeClock())
        if swarm.growth?.hasWeights == true { node.weight = [500, 1_000, 1_000, 3_000][Int(random.below(4))] }
        if let zones = swarm.growth?.zones, !zones.isEmpty {
            node.zone = zones[node.index < zones.count ? node.index : Int(random.below(UInt64(zones.count)))]
        }
        nodes.append(node)
        return node
    }

    private func makeClock() -> SimClock {
        let permille = 1000 - swarm.clockSpread + random.below(2 * swarm.clockSpread + 1)
        let origin = Instant(nanoseconds: 1_000_000_000 + random.below(1_000_000_000_000))
        return SimClock(permille: permille, origin: origin, at: .zero)
    }

    /// Runs to the end, or to the first violation.
    package func run() -> SimulationResult {
        if let quorum = swarm.bootstrapQuorum {
            Bootstrap(self, quorum: quorum).run()
        } else if swarm.copiesDisks {
            Identities(self).run()
        } else {
            options.withBug(runCluster)
        }
        return SimulationResult(
            seed: options.seed,
            violation: violations.first,
            traceHash: trace.value,
            simulated: now.since(.zero),
            events: eventCount,
            operations: UInt64(operations.count),
            committed: checkers.committedCount,
            faults: nemesis.tally,
            probes: probes,
            log: eventLog,
            swarm: swarm
        )
    }

    private func runCluster() {
        do { try oldCluster?.install(in: self) } catch { invariantFailure("an old log cannot be stored: \(error)") }
        for node in nodes.dropLast(swarm.hasLateFounder ? 1 : 0) { start(node) }
        for client in clients.indices {
            queue.schedule(.client(client), at: now + random.interval(from: .zero, to: .milliseconds(500)))
        }
        wakeCacheClients()
        application?.act()
        sqsUsers?.act()
        listWorkers?.begin()
        redisUsers?.begin()
        storeUser?.begin()
        keyCounter?.begin()
        beginChaos()
        while violations.isClean, phase != .finished, let (time, event) = queue.next() {
            eventTime = time
            now = time
            violations.now = time
            eventCount += 1
            handle(event)
            followFaultScript()
        }
        if violations.isClean && phase != .finished { violations.report(.liveness, "nothing is left to happen") }
        // The engines and their timers must go while the world is still there.
        for node in nodes { kill(node) }
        while queue.next() != nil {}
    }

    private func handle(_ event: Event) {
        switch event {
        case .run(let thread): thread.run()
        case .deliver(let from, let to, let generation, let frame): deliver(frame, from: from, to: to, generation)
        case .connectionIdle(let pair, let generation): checkIdle(pair, generation)
        case .connect(let pair): connect(pair)
        case .restart(let node): restart(nodes[node])
        case .client(let client): wake(client)
        case .clientRequest(let node, let incarnation, let operation): arrive(operation, at: nodes[node], incarnation)
        case .clientCancel(let node, let incarnation, let operation):
            arriveCancel(operation, at: nodes[node], incarnation)
        case .clientAnswer(let operation, let answer): answered(operation, answer)
        case .cacheClient(let client): wakeCacheClient(client)
        case .cacheCall(let node, let incarnation, let call): arriveCacheCall(call, at: nodes[node], incarnation)
        case .cacheAnswer(let call, let result): cacheAnswered(call, result)
        case .deferred(let body): body()
        case .outgoing(let position): runOutgoing(position)
        case .scriptStep: followScript()
        case .kill(let node): killForAWhile(nodes[node])
        case .revive(let node): revive(nodes[node])
        case .nemesis: nemesisActs()
        case .faultEnds(let fault): endFault(fault)
        case .phaseCheck: checkPhase()
        }
    }

    func after(_ delay: Interval, _ body: @escaping () -> Void) { queue.schedule(.deferred(body), at: now + delay) }

    /// The newest map that any replica has committed.
    var committedMap: ClusterMap? { checkers.maps.history.last }

    func note(_ node: Int, _ line: @autoclosure () -> String) {
        guard eventLog != nil else { return }
        eventLog?.note(node, "\(now) " + line())
    }

    /// For what concerns no single node.
    func noteWorld(_ line: @autoclosure () -> String) { note(network.nodeCount, line()) }
}
