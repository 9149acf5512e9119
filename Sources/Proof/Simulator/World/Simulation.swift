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
    /// The founders' map of feature level 1. It is nil where the members are fixed and every node holds every shard.
    let firstMap: ClusterMap?
    @exclusivity(unchecked) var now = WorldTime.zero
    @exclusivity(unchecked) var queue = EventQueue()
    @exclusivity(unchecked) var network: SimNetwork
    @exclusivity(unchecked) var nodes: [SimNode] = []
    /// Clients and the nemesis know these nodes. The others have not joined yet, have left or are lost.
    @exclusivity(unchecked) var present: [Int] = []
    @exclusivity(unchecked) var positions = LookupTable<NodeID, Int>()
    var changes = Operator()
    @exclusivity(unchecked) var clients: [SimClient] = []
    @exclusivity(unchecked) var operations: [Operation] = []
    @exclusivity(unchecked) var cacheClients: [CacheClient] = []
    @exclusivity(unchecked) var cacheCalls: [CacheClientCall] = []
    @exclusivity(unchecked) var cacheRandom: SeededRandom
    let transactions: SimTransactions?
    var sessionOwners = LookupTable<SessionID, (client: Int, session: Int)>()
    var transferCalls: [(call: TransferCall, shard: Int)] = []
    var consumerOwners = LookupTable<Name, (client: Int, consumer: Int)>()
    var snapshotBodies = LookupTable<SnapshotKey, SnapshotBodies>()
    @exclusivity(unchecked) var checkers: Checkers
    @exclusivity(unchecked) var violations = ViolationLog()
    var nemesis: Nemesis
    @exclusivity(unchecked) var phase = Phase.chaos
    @exclusivity(unchecked) var trace = TraceHash()
    @exclusivity(unchecked) var probes = Tally.probes
    @exclusivity(unchecked) var eventLog: EventLog?
    @exclusivity(unchecked) var random: SeededRandom
    var diskRandom: SeededRandom
    @exclusivity(unchecked) var eventCount: UInt64 = 0
    var healedAt = WorldTime.zero

    package init(_ options: SimulationOptions) {
        self.options = options
        var seeds = SeededRandom(seed: StableHash.combine(options.seed, StableHash.fnv1a(options.scenario.name.utf8)))
        var swarmRandom = SeededRandom(seed: seeds.next())
        swarm = options.scenario.configure(&swarmRandom)
        names = NameTable(swarm: swarm)
        lanes = LaneTable(swarm: swarm)
        firstMap = swarm.growth?.firstMap(founders: swarm.nodes, shards: swarm.shards)
        network = SimNetwork(
            nodeCount: swarm.nodes + (swarm.growth?.spare ?? 0),
            random: SeededRandom(seed: seeds.next()),
            latencyMin: swarm.latencyMin,
            latencyMax: swarm.latencyMax
        )
        random = SeededRandom(seed: seeds.next())
        diskRandom = SeededRandom(seed: seeds.next())
        nemesis = Nemesis(random: SeededRandom(seed: seeds.next()), swarm: swarm)
        let ids = firstMap == nil ? (0..<swarm.nodes).map(SimNode.fixedID) : (0..<swarm.nodes).map(SimNode.firstID)
        let founders = firstMap?.shards.map(\.founders) ?? Array(repeating: ids, count: swarm.shards)
        checkers = Checkers(swarm: swarm, founders: founders, limits: Self.limits(swarm, options))
        cacheRandom = SeededRandom(seed: StableHash.combine(options.seed, 7))
        transactions = swarm.transactions.map { [shards = swarm.shards] in
            SimTransactions($0, shards: shards, seed: StableHash.combine(options.seed, 8))
        }
        if options.verbose { eventLog = EventLog(nodes: network.nodeCount + 1) }
        for id in ids { addFounder(id) }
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
        if swarm.growth?.origin == .seeds { node.disk.map = firstMap?.begun() }
        if swarm.growth?.origin == .oldProgram { node.version = OldFormats.peerVersion }
    }

    func makeNode(named name: String?) -> SimNode {
        let node = SimNode(index: nodes.count, name: name, swarm: swarm, peers: network.nodeCount, clock: makeClock())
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
            runCluster()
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
        for node in nodes { start(node) }
        for client in clients.indices {
            queue.schedule(.client(client), at: now + random.interval(from: .zero, to: .milliseconds(500)))
        }
        wakeCacheClients()
        beginChaos()
        while violations.isClean, phase != .finished, let (time, event) = queue.next() {
            now = time
            violations.now = time
            eventCount += 1
            handle(event)
        }
        if violations.isClean && phase != .finished { violations.report(.liveness, "nothing is left to happen") }
    }

    private func handle(_ event: Event) {
        switch event {
        case .turn(let node, let incarnation): turn(nodes[node], incarnation)
        case .tick(let node, let incarnation): tick(nodes[node], incarnation)
        case .deliver(let from, let to, let generation, let frame): deliver(frame, from: from, to: to, generation)
        case .connectionIdle(let pair, let generation): checkIdle(pair, generation)
        case .connect(let pair): connect(pair)
        case .diskDone(let node, let incarnation, let batch): diskDone(nodes[node], incarnation, batch)
        case .snapshotWritten(let node, let incarnation, let shard): snapshotWritten(nodes[node], incarnation, shard)
        case .snapshotInPlace(let node, let incarnation, let shard): snapshotInPlace(nodes[node], incarnation, shard)
        case .bodiesRead(let node, let incarnation, let shard, let number, let read):
            bodiesRead(nodes[node], incarnation, shard, number, read)
        case .restart(let node): restart(nodes[node])
        case .resume(let node): resume(nodes[node])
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
        case .end(let node): end(nodes[node])
        case .nemesis: nemesisActs()
        case .faultEnds(let fault): endFault(fault)
        case .phaseCheck: checkPhase()
        }
    }

    func note(_ node: Int, _ line: @autoclosure () -> String) {
        guard eventLog != nil else { return }
        eventLog?.note(node, "\(now) " + line())
    }

    /// For what concerns no single node.
    func noteWorld(_ line: @autoclosure () -> String) { note(network.nodeCount, line()) }
}
