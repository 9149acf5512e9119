// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclineEngine
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineServices

/// Producers and workers with blocking pops. No job comes twice, none is lost but with its node, and in calm none
/// lies in a list for which a worker waits.
final class ListWorkers {
    private unowned let world: Simulation
    private var random: SeededRandom
    private let lists = ["urgent", "usual", "taken"].map { CacheKey($0) }
    private var lastJob = 0
    /// The jobs that were confirmed and have not come out.
    private var open = OrderedMap<Int, (list: CacheKey, since: WorldTime)>()
    private var delivered = LookupTable<Int, Bool>()
    /// The pops that may have taken a job for nobody, with the process that has to put it back.
    private var doubtful = OrderedMap<Int, SimProcess>()
    private var lastPop = 0

    init(in world: Simulation, seed: UInt64) {
        self.world = world
        random = SeededRandom(seed: seed)
    }

    /// Beside an application they leave room for it.
    private var slowness: UInt64 { world.swarm.hasApplication ? 30 : 1 }

    func begin() {
        produce()
        for _ in 0...random.below(4) { work() }
    }

    /// Calls `body` soon at some node, and `again` if there is none.
    private func connect(
        within pause: UInt64,
        again: @escaping () -> Void,
        _ body: @escaping (SimProcess, SimProcess.Connection) -> Void
    ) {
        world.after(random.interval(from: .microseconds(10), to: .milliseconds(pause * slowness))) { [unowned self] in
            guard world.phase == .chaos, world.isWitnessed else { return }
            guard let process = world.nodes[Int(random.below(UInt64(world.nodes.count)))].process else {
                return again()
            }
            // Most faults are too short for the usual timeout.
            let isHasty = !world.swarm.faults.isEmpty && random.chance(1, in: 3)
            process.accept(client: Int(random.below(6)), timeout: .milliseconds(isHasty ? 100 : 5_000)) {
                body(process, $0)
            }
        }
    }

    private func produce() {
        world.after(.milliseconds(random.chance(1, in: 12) ? 1_200 : random.below(12) * slowness)) { [unowned self] in
            if world.phase == .chaos { produce() }
        }
        connect(within: 1, again: {}) { [unowned self] process, connection in
            // A slow producer would leave the lists empty, so that no pop could take anything too late.
            let jobs = Array(lastJob + 1...lastJob + (slowness > 1 && random.chance(1, in: 3) ? 12 : 1))
            lastJob += jobs.count
            let list = lists[Int(random.below(2))]
            let push = CollectionOperation(
                .list,
                .push(jobs.map { SerialOrder.value([$0]) }, atHead: false, creates: true)
            )
            let answered = process.whileAlive { [unowned self] (result: CacheResult) in
                guard case .written = result else { return }
                for job in jobs where delivered[job] == nil { open[job] = (list, world.now) }
            }
            connection.caller.cache.perform(
                .write(list, .collection(push), CacheWriteOptions()),
                as: "RPUSH",
                completion: answered
            )
        }
    }

    private func work() {
        // A worker whose node has died comes back too.
        var hasEnded = false
        let again = { [unowned self] in if !exchange(&hasEnded, with: true) { work() } }
        if world.phase == .chaos { world.after(.milliseconds(2_000), again) }
        connect(within: 3, again: again) { [unowned self] process, connection in
            let context = FixedContext(now: 0, seed: 0, channels: process.channels)
            guard let host = process.scriptHost(for: connection, context: context) else { return }
            let moves = random.chance(1, in: 5)
            let pop = CollectionOperation(.list, .remove(Selection(limit: 1), returnsMembers: true))
            var request = CollectionRequest(
                keys: [lists[0], lists[moves ? 2 : 1]],
                program: moves ? .moveElement(fromHead: true, toHead: false) : .popFirst(pop)
            )
            request.timeout = random.chance(1, in: 2) ? 1 + random.below(20) : 1_000
            // A move keeps its job, whatever becomes of the answer.
            lastPop += 1
            let number = lastPop
            if !moves { doubtful[number] = process }
            let leaves = random.chance(1, in: 8)
            let answered = process.whileAlive { [unowned self, request, began = world.now] (result: CacheResult) in
                if !leaves, case .collected = result {
                    doubtful[number] = nil
                } else {
                    world.after(.milliseconds(1)) { [unowned self] in follow(pop: number) }
                }
                judge(result, of: request, since: began)
                again()
            }
            let wait = connection.caller.cache.wait(request, as: "BLPOP", by: host, completion: answered)
            guard leaves else { return }
            world.probes.hit(.popAbandoned)
            wait?.abandon()
        }
    }

    /// The death of a process excuses no pop that it had finished with.
    private func follow(pop number: Int) {
        guard let process = doubtful[number], process.isAlive, let context = process.engine?.context else { return }
        guard context.hasOpenPops || context.isPuttingBack else { return doubtful[number] = nil }
        world.after(.milliseconds(100)) { [unowned self] in follow(pop: number) }
    }

    private func judge(_ result: CacheResult, of request: CollectionRequest, since began: WorldTime) {
        guard world.isWitnessed, let jobs = result.seen else { return }
        for job in jobs {
            world.violations.expect(delivered[job] == nil, .exactlyOnce, "job \(job) has come out twice")
            delivered[job] = true
            open[job] = nil
            if began + .milliseconds(200) < world.now { world.probes.hit(.popWaited) }
        }
        guard jobs.isEmpty, world.swarm.faults.isEmpty, world.serviceCheck == nil, began > .zero + .milliseconds(3_000)
        else { return }
        for (job, place) in open
        where request.keys.contains(place.list) && max(place.since, began) + .milliseconds(600) < world.now {
            world.violations.expect(
                !stored(in: place.list).contains(job),
                .liveness,
                "a worker has slept beside job \(job)"
            )
        }
    }

    private func stored(in list: CacheKey) -> [Int] {
        SerialOrder.list(world.committedCache(of: list).current(list)?.joined)
    }

    func checkNoneIsLost() {
        let kept = lists.flatMap(stored)
        let lost = open.keys.filter { !kept.contains($0) }
        let excused = doubtful.count { !$0.value.isAlive }
        world.violations.expect(
            lost.count <= excused,
            .cacheDurability,
            "jobs \(lost) are lost, but only \(excused) pops have died with their nodes"
        )
        world.violations.expect(Set(kept).count == kept.count, .exactlyOnce, "a job is in the lists twice")
    }
}
