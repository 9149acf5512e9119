// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// What a client can tell from an answer, or from the lack of one.
enum CallOutcome {
    case done, notDone, unknown

    init(of result: CacheResult?) {
        // A script that lists keys ends with the error of that call, which undoes it.
        if case .transacted(let done) = result, case .scripted(.error(let line)) = done.results.first,
            line.hasPrefix("UNAVAILABLE") || line.hasPrefix("BUSY")
        {
            self = .notDone
            return
        }
        let problem = result.flatMap { ServiceResult.cache($0).problem }
        switch problem?.kind {
        // A script's time includes its waits for the cluster.
        case .invalid where problem?.detail.contains("request-timeout-ms") == true: self = .notDone
        case .unavailable, .busy: self = .notDone
        case .unknown, .partlyDone: self = .unknown
        default: self = result == nil ? .unknown : .done
        }
    }
}

/// The clients that speak Redis' commands, and the rule that each of their failures needs a reason.
final class RedisUsers {
    /// The time after a fault in which leaders, leases and connections come back.
    private static let recovery = Interval.milliseconds(8_000)

    /// A new leader goes on from its predecessor's last reading of the time, and its clock has drifted since.
    private static let clockReadings = Interval.milliseconds(5_000)

    unowned let world: Simulation
    var random: SeededRandom
    private var clients: [ModelClient] = []
    private(set) lazy var channels = ChannelUsers(among: self)
    private lazy var tags = TagUser(among: self)
    private(set) lazy var groups = GroupWorkers(among: self)
    private lazy var events = EventUsers(among: self)
    private lazy var waiters = QueuedWaiters(among: self)
    private lazy var publisher = PipelinedPublisher(among: self)
    var flushes = FlushRule()
    /// The commands that have not succeeded yet.
    private(set) var unserved = FixedContext.dataCommands.map(\.name)
    private var lastTrouble = WorldTime.zero
    private var lastElection = WorldTime.zero
    private var knownElections: UInt64 = 0
    private var knownFaults = Tally.faults

    init(in world: Simulation, seed: UInt64) {
        self.world = world
        random = SeededRandom(seed: seed)
        clients = (0..<world.swarm.modelClients).map { ModelClient(index: $0, among: self, seed: random.next()) }
    }

    func begin() {
        watchForTrouble()
        for client in clients { client.act() }
        channels.publish()
        if world.swarm.hasSweeps { tags.begin() }
        if world.swarm.hasTurns {
            waiters.begin()
            publisher.act()
        }
        guard world.swarm.hasGroupsAndEvents else { return }
        groups.begin()
        events.write()
    }

    var whatIsMissing: String? {
        guard clients.allSatisfy(\.hasFinished) else { return "a Redis client cannot read its keys" }
        return channels.whatIsMissing ?? tags.whatIsMissing ?? events.finish()
    }

    var mayFlushAll: Bool {
        let swarm = world.swarm
        return clients.count == 1 && swarm.cache.clients == 0 && !swarm.hasApplication && !swarm.hasListWorkers
            && !swarm.hasGroupsAndEvents && !swarm.hasTurns && swarm.faults.isEmpty
    }

    /// Whether the nodes' wall clocks may be far from the world's.
    var hasWildClocks: Bool {
        world.swarm.faults.contains { [.wrongWallClock, .clocksBehind, .clockDrift].contains($0) }
    }

    /// Returns the most milliseconds by which the cluster's time may have gained on the world's.
    func clockGain(since start: WorldTime) -> UInt64 {
        noteTrouble()
        let drifting = world.now.since(start) + (lastElection >= start ? Self.clockReadings : .zero)
        return hasWildClocks ? 600_000 : 150 + drifting.milliseconds * 2 * world.swarm.clockSpread / 1_000
    }

    // MARK: Calls

    /// Makes a call at some node after a pause. While the cluster has to serve, that is the node which is asked.
    func think(slowness: UInt64 = 1, then act: @escaping (RedisCall) -> Void) {
        world.after(random.interval(from: .microseconds(50), to: world.swarm.modelThinkMax * slowness)) {
            [unowned self] in
            guard world.isWitnessed else { return }
            guard world.hasFinalLevel || world.swarm.hasLateFounder, let process = servingNode?.process ?? anyProcess()
            else {
                return think(slowness: slowness, then: act)
            }
            act(RedisCall(at: process, seed: random.next()))
        }
    }

    var servingNode: SimNode? { world.phase == .chaos ? world.serviceCheck?.node : nil }

    func anyProcess() -> SimProcess? { world.nodes[Int(random.below(UInt64(world.nodes.count)))].process }

    func send(_ call: RedisCall, completion: @escaping (RedisCall) -> Void) {
        // Most faults are too short for the usual timeout.
        let isHasty =
            world.nemesis.activeCount > 0 && servingNode == nil
            && !call.batches[0].isFlush && random.chance(1, in: 3)
        flushes.noteBegin(of: call)
        call.send(client: Int(random.below(6)), timeout: .milliseconds(isHasty ? 100 : 5_000)) { [unowned self] call in
            guard world.isWitnessed else { return }
            flushes.noteEnd(of: call)
            channels.noteEnd(of: call)
            if let place = call.results.firstIndex(where: { CallOutcome(of: $0) != .done }) {
                let problem = call.results[place].flatMap { ServiceResult.cache($0).problem }
                requireReason(for: "\(call.batches[place]) gets \(problem?.line ?? "no answer")", of: call)
            }
            completion(call)
        }
    }

    /// Lets another client read the key, so that a write has copies to invalidate.
    func makeCopy(of key: CacheKey) {
        anyProcess()?.accept(client: Int(random.below(6)), timeout: .milliseconds(5_000)) {
            $0.caller.cache.perform(.read(key), as: "GET") { _ in }
        }
    }

    func noteSuccesses(at place: Int, of call: RedisCall) {
        guard !unserved.isEmpty, let result = call.results[place] else { return }
        let batch = call.batches[place]
        for (step, reply) in zip(batch.steps, batch.replies(in: result, by: call.context.encoder))
        where reply.errorLine == nil {
            unserved.removeAll { $0 == step.words[0] || $0 == batch.frame?.words[0] }
        }
        if unserved.isEmpty { world.probes.hit(.everyCommandServed) }
    }

    // MARK: Reasons

    /// Whether no fault has been under way, or has just ended, since that moment.
    func isCalm(since start: WorldTime) -> Bool {
        noteTrouble()
        return start > lastTrouble + Self.recovery
    }

    private func requireReason(for failure: String, of call: RedisCall) {
        // A tiny window overloads the healthiest cluster.
        guard world.swarm.hasWideWindows, world.swarm.maxUncommittedBytes == Swarm().maxUncommittedBytes else { return }
        world.violations.expect(!isCalm(since: call.began), .service, "without any fault, \(failure)")
        if call.process.node === servingNode { world.noteFailure(failure, asked: call.began) }
    }

    private func watchForTrouble() {
        noteTrouble()
        if world.phase == .healing { world.noteWorld("these commands have never succeeded: \(unserved)") }
        world.after(.milliseconds(100)) { [unowned self] in watchForTrouble() }
    }

    private func noteTrouble() {
        let elections = world.probes[.leaderElected]
        if exchange(&knownElections, with: elections) != elections { lastElection = world.now }
        let hasStruck = exchange(&knownFaults, with: world.nemesis.tally) != world.nemesis.tally
        let isHurt = world.nodes.contains {
            $0.condition != .running || $0.isDamaged || ($0.process?.began ?? world.now) > lastTrouble
        }
        if hasStruck || isHurt || world.nemesis.activeCount > 0 { lastTrouble = world.now }
    }
}
