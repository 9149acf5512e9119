// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineReplica
import SynclineServices

/// A client that uses the services as a front end offers them, and judges them only by their answers. It takes locks,
/// sends orders through a queue of several lanes, and keeps a counter in each shard.
final class Application {
    /// One request with its follow-ups.
    struct Job {
        let process: SimProcess
        let caller: Caller
        /// What is told the last result.
        let end: (ServiceResult) -> Void
    }

    private static let timeout = Interval.milliseconds(5_000)

    unowned let world: Simulation
    var random: SeededRandom
    var locks = LockLedger(name: "")
    var orders = OrderLedger(queue: "")
    var counters: [Counter] = []
    private(set) var jobs = 0
    /// The number in the name of the last consumer. Jobs that have waited together must not share one.
    var lastBorrower = 0
    private var lives = 0

    /// Whether no request has an excuse.
    var isCalm: Bool { world.swarm.isApplicationStrict && world.swarm.faults.isEmpty && world.serviceCheck == nil }

    init(in world: Simulation, seed: UInt64) {
        self.world = world
        random = SeededRandom(seed: seed)
        beginAnew()
    }

    /// Forgets all that it was promised, and goes on with new names.
    func beginAnew() {
        lives += 1
        locks = LockLedger(name: Name("report\(lives)"))
        orders = OrderLedger(queue: Name("orders\(lives)"))
        let shards = world.swarm.shards
        counters = (0..<shards).compactMap { shard in
            (0...).lazy.map { [lives] in CacheKey("a\(lives).\($0)") }.first {
                CacheKey.shard(hash: $0.hash, count: shards).rawValue == shard
            }.map { Counter(key: $0) }
        }
    }

    func act() {
        world.after(random.interval(from: .milliseconds(20), to: .milliseconds(200))) { [unowned self] in act() }
        guard let process = world.nodes[Int(random.below(UInt64(world.nodes.count)))].process else { return }
        if isCalm { world.checkLogLength(of: process) }
        request(at: process) { _ in }
        guard world.phase == .chaos, orders.isDeclared, !world.swarm.isApplicationStrict, jobs.isMultiple(of: 16) else {
            return
        }
        process.accept(client: 0, timeout: Self.timeout) { [unowned self] connection in
            let job = Job(process: process, caller: connection.caller) { _ in }
            inspectOrders(job)
            borrowOrders(job)
        }
    }

    /// - Parameter completion: What is told why the cluster did not serve the request, or nil if it did.
    func request(at process: SimProcess, completion: @escaping (String?) -> Void) {
        process.accept(client: Int(random.below(6)), timeout: Self.timeout) { [unowned self] connection in
            jobs += 1
            let job = Job(process: process, caller: connection.caller) { [unowned self] in completion(failure(in: $0)) }
            guard world.phase == .chaos else { return receiveOrders(job) }
            switch random.pick(weights: [3, 3, 4, 5, 3, 1]) {
            case 0: takeLock(job)
            case 1: publishOrder(job)
            case 2: receiveOrders(job)
            case 3 where world.swarm.isApplicationStrict: pipeline(job)
            case 3: increment(job)
            case 4: readAndTrack(job)
            default: listCounters(job)
            }
        }
    }

    private func failure(in result: ServiceResult) -> String? {
        guard let problem = result.problem else { return nil }
        // A tiny window refuses requests on the healthiest cluster.
        let isOverload = problem.kind == .busy && world.swarm.maxUncommittedBytes == Swarm().maxUncommittedBytes
        return isOverload || [.unavailable, .unknown, .partlyDone, .backendDown].contains(problem.kind)
            ? "\(problem)" : nil
    }

    var whatIsMissing: String? { orders.whatIsMissing ?? staleCopy }
}
