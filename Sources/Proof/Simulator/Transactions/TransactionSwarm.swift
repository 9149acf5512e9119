// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// A run whose clients use several keys at a time has these settings.
struct TransactionSwarm: Sendable {
    var clients = 5
    /// The keys take turns among the shards.
    var keys = 5
    /// In a hundred, so many keys expire and are removed.
    var mortal: UInt64 = 0
    /// In a hundred, so many keys get single writes without the log.
    var volatile: UInt64 = 0
    var thinkMax = Interval.milliseconds(60)
    var timeout = Interval.milliseconds(3_000)
    var holdTime = Interval.milliseconds(2_000)
    var outcomeDelay = Interval.milliseconds(500)
    /// Node 1 hears so much later what the homes tell it, so that logs are quicker than its acknowledgements.
    var lag: Interval?
    /// About half of the keys are in database 1, and a flush empties one database.
    var hasDatabases = false
    /// The stores are tiny, and the keys have the policies of `EvictionRules`.
    var evicts = false
    /// Scripts run in rounds. No key may be mortal or volatile then.
    var hasRounds = false
    /// Whether all keys are in one shard, whose leader can then run every transaction.
    var sharesShard = false
    /// Scripts list the keys. These are removed, but do not expire.
    var listsKeys = false
    var hasOneShard = false
    /// The homes' directories are full, so that reads are answered without a line.
    var grantsNoLines = false
    /// Scripts declare few of their keys, and transactions come in pipelines.
    var hasJobQueues = false
    /// Whether most keys hold lists instead of strings.
    var hasCollections = false
    /// The number of collects that differ after which a reader holds its keys, if it is not the usual one.
    var collects: Int?
    /// The longest time between two faults that are aimed at a transaction. Zero means that there are none.
    var ambushGap = Interval.zero
    /// If this is set, no time limit helps, and yet every job must succeed within it.
    var patience: Interval?
    /// The relative weights of `ClientJob.Kind`.
    var weights: [UInt64] = [30, 15, 25, 15, 20, 3, 0]

    /// Pieces must outlast the ticks on which they are renewed, or a long transaction could never end.
    var pieceDelay: Interval { max(outcomeDelay * 2, .milliseconds(200)) }

    mutating func useListings(_ random: inout SeededRandom) {
        listsKeys = true
        mortal = 100
        volatile = 0
        clients = 8
        keys = 8
        thinkMax = .milliseconds(20 << random.below(3))
        lag = .milliseconds(20 << random.below(3))
        weights = [15, 35, 25, 20, 5, 0, 0]
    }

    static func mixed(_ random: inout SeededRandom) -> TransactionSwarm {
        var swarm = TransactionSwarm()
        swarm.clients = 3 + Int(random.below(4))
        swarm.keys = 2 + Int(random.below(7))
        swarm.mortal = random.chance(1, in: 3) ? 40 : 0
        swarm.volatile = random.chance(1, in: 3) ? 50 : 0
        swarm.thinkMax = .milliseconds(40 << random.below(3))
        swarm.timeout = .milliseconds(500 + random.below(4_000))
        // Limits that end while their transaction is still under way must do no harm.
        swarm.holdTime = .milliseconds([1, 30, 2_000][Int(random.below(3))])
        swarm.outcomeDelay = .milliseconds([1, 30, 500, 500][Int(random.below(4))])
        swarm.ambushGap = .milliseconds(500 << random.below(4))
        if random.chance(1, in: 2) { swarm.lag = .milliseconds(10 << random.below(3)) }
        if random.chance(1, in: 4) { swarm.weights[ClientJob.Kind.flush.rawValue] = 1 }
        return swarm
    }

    mutating func useCollections(_ random: inout SeededRandom) {
        hasCollections = true
        volatile = 0
        weights = [25, 15, 25, 40, 10, 3, 0]
        hasRounds = random.chance(1, in: 2)
        hasJobQueues = hasRounds
        if hasRounds { mortal = 0 }
    }
}

/// The scenarios in which clients change several keys in one transaction.
extension Scenario {
    static let committing: [Scenario] = [
        transactions("commits", "commits, snapshots and scripts meet faults that are aimed at them") { _, _, _ in },
        transactions("commits-calm", "crowded commits all end, although no time limit helps") {
            swarm,
            transactions,
            _ in
            let never = Interval.milliseconds(3_600_000)
            (transactions.timeout, transactions.holdTime, transactions.outcomeDelay) = (never, never, never)
            (transactions.ambushGap, transactions.lag, transactions.patience) = (.zero, nil, .milliseconds(10_000))
            (transactions.mortal, transactions.thinkMax) = (0, .milliseconds(10))
            swarm.faults = []
            swarm.leaveMinorityDead = false
            swarm.maxUncommittedBytes = Swarm().maxUncommittedBytes
            swarm.chaos = .milliseconds(3_000)
        },
        transactions("commits-lag", "one node lets go of its lines late, and holds end early") {
            swarm,
            transactions,
            _ in
            (transactions.clients, transactions.keys, transactions.thinkMax) = (8, 8, .milliseconds(40))
            (transactions.lag, transactions.ambushGap) = (.milliseconds(50), .milliseconds(60_000))
            (transactions.holdTime, transactions.outcomeDelay) = (.milliseconds(1), .milliseconds(500))
            (transactions.mortal, transactions.volatile) = (0, 0)
            (swarm.nodes, swarm.faults, swarm.chaos) = (3, [], .milliseconds(5_000))
            (swarm.latencyMax, swarm.syncMax) = (.microseconds(400), .microseconds(400))
        },
        transactions("commits-redis", "commits need values that only Redis has, and Redis comes and goes") {
            swarm,
            transactions,
            _ in
            swarm.hasRedis = true
            swarm.faults += [.redisDown, .redisDown]
            swarm.faultMax = .milliseconds(1_000)
            transactions.hasDatabases = true
        },
        transactions("commits-eviction", "commits in two databases meet eviction and FLUSHDB") {
            swarm,
            transactions,
            _ in
            // A node that returns then needs a snapshot, which must keep the order of eviction.
            swarm.snapshotLogBytes = 2048
            swarm.compactionTailEntries = 0
            (transactions.evicts, transactions.hasDatabases, transactions.keys) = (true, true, 8)
            transactions.weights[ClientJob.Kind.flush.rawValue] = 1
        },
        transactions("rounds", "many scripts on few keys share commits, which meet faults") { swarm, transactions, _ in
            (transactions.hasRounds, transactions.mortal, transactions.volatile) = (true, 0, 0)
            (transactions.clients, transactions.keys) = (12, min(transactions.keys, 3))
            (transactions.thinkMax, transactions.timeout) = (.milliseconds(60), .milliseconds(600))
            transactions.weights = [10, 5, 5, 75, 5, 1, 0]
            (swarm.nodes, swarm.chaos) = (3, .milliseconds(5_000))
        },
        transactions("job-queues", "pipelined scripts peek at undeclared keys, also from I/O threads") {
            swarm,
            transactions,
            random in
            transactions.hasRounds = true
            transactions.hasJobQueues = true
            transactions.mortal = 0
            transactions.volatile = 0
            transactions.clients = 10
            transactions.timeout = .milliseconds(1_500)
            transactions.weights = [5, 5, random.chance(1, in: 2) ? 10 : 200, 60, 5, 1, 0]
            swarm.ioThreads = Int(random.below(3))
            swarm.chaos = .milliseconds(3_000)
        },
        transactions("batches", "transactions, scripts and pipelines run at the leader of their keys") {
            swarm,
            transactions,
            random in
            if random.chance(1, in: 3) { transactions.useCollections(&random) }
            transactions.sharesShard = true
            transactions.hasJobQueues = random.chance(1, in: 2)
            transactions.hasRounds = transactions.hasJobQueues
            if transactions.hasRounds { (transactions.mortal, transactions.volatile) = (0, 0) }
            transactions.clients = 8
            transactions.thinkMax = .milliseconds(10 << random.below(3))
            swarm.ioThreads = Int(random.below(2))
            swarm.faults += [.isolateLeader, .duplication]
            if random.chance(1, in: 2) { transactions.lag = .milliseconds(20 << random.below(3)) }
            swarm.chaos = .milliseconds(4_000)
        },
        transactions("listings", "scripts list keys that others create and remove") { swarm, transactions, random in
            transactions.hasOneShard = true
            transactions.useListings(&random)
            if random.chance(1, in: 4) { swarm.useTinyPieces(&random) }
            swarm.chaos = .milliseconds(4_000)
        },
        transactions("prefix-locks", "scripts list keys that no leader has, under a lock on their prefix") {
            swarm,
            transactions,
            random in
            transactions.useListings(&random)
            if random.chance(1, in: 2) { transactions.lag = nil }
            if random.chance(1, in: 4) { swarm.useTinyPieces(&random) }
            transactions.sharesShard = random.chance(1, in: 5)
            swarm.hasRedis = random.chance(1, in: 4)
            swarm.ioThreads = Int(random.below(2))
            swarm.chaos = .milliseconds(4_000)
        },
        transactions("flushes", "FLUSHDB empties several shards at one moment") { swarm, transactions, _ in
            transactions.volatile = 0
            transactions.mortal = 0
            transactions.clients = 8
            transactions.thinkMax = .milliseconds(20)
            transactions.weights[ClientJob.Kind.flush.rawValue] = 3
            swarm.chaos = .milliseconds(4_000)
        },
        transactions("no-lines", "reads get no copies, and one node hears their answers late") {
            swarm,
            transactions,
            _ in
            transactions.grantsNoLines = true
            transactions.clients = 8
            transactions.keys = 2
            transactions.volatile = 0
            transactions.thinkMax = .milliseconds(20)
            transactions.lag = .milliseconds(40)
            transactions.weights = [50, 30, 10, 10, 10, 0, 0]
            swarm.chaos = .milliseconds(3_000)
        },
        transactions("readers", "keys that keep changing are read under shared holds") { swarm, transactions, random in
            transactions.collects = 1
            transactions.clients = 10
            transactions.keys = 4
            transactions.thinkMax = .milliseconds(10)
            transactions.weights = [5, 35, 15, 3, 45, 1, 0]
            swarm.hasRedis = random.chance(1, in: 4)
            swarm.chaos = .milliseconds(3_000)
        },
        transactions("collections", "lists of all sizes are read and changed, also at nodes without their replicas") {
            swarm,
            transactions,
            random in
            transactions.useCollections(&random)
            swarm.nodes = random.chance(1, in: 3) ? 3 : 5
            swarm.ioThreads = Int(random.below(2))
            swarm.chaos = .milliseconds(4_000)
        },
        transactions("pieces", "commits go in tiny pieces, between which faults strike") {
            swarm,
            transactions,
            random in
            if random.chance(1, in: 2) { transactions.useCollections(&random) }
            transactions.clients = min(transactions.clients, 4)
            transactions.outcomeDelay = max(transactions.outcomeDelay, .milliseconds(30))
            swarm.hasRedis = !transactions.hasCollections && random.chance(1, in: 3)
            swarm.useTinyPieces(&random)
            swarm.snapshotLogBytes = 2048
            swarm.chaos = .milliseconds(5_000)
        },
        growth("collections-moving", "shards with lists move while their edits are prepared") { swarm, growth, random in
            var transactions = TransactionSwarm.mixed(&random)
            transactions.useCollections(&random)
            transactions.thinkMax = .milliseconds(300)
            swarm.makeRoom(for: transactions, &random)
            swarm.nodes = 4
            swarm.faults += [.moveShard, .moveShard, .wipeNode]
            swarm.calmMax = .milliseconds(1_000)
            growth.script = [.joinNode]
        },
        growth("one-store", "pages and jobs fill the store, which workers drain, while nodes join") {
            swarm,
            growth,
            random in
            swarm.hasStoreUser = true
            swarm.cache.storeBytes = StoreUser.limit
            swarm.cache.clients = 0
            swarm.queues.clients = 0
            swarm.nodes = 3
            swarm.shards = [1, 4, 8][Int(random.below(3))]
            swarm.maxUncommittedBytes = Swarm().maxUncommittedBytes
            if random.chance(1, in: 2) { swarm.faults = [] }
            growth.script = random.chance(1, in: 2) ? [] : [.joinNode, .joinNode]
        },
        growth("commits-moving", "shards move while commits are prepared in them") { swarm, growth, random in
            var transactions = TransactionSwarm.mixed(&random)
            transactions.thinkMax = .milliseconds(200)
            swarm.makeRoom(for: transactions, &random)
            swarm.nodes = 3 + Int(random.below(2))
            swarm.faults += [.moveShard, .moveShard, .moveShard, .leaveNode, .wipeNode, .killInJoint]
            swarm.calmMax = .milliseconds(1_000)
            growth.script = [.joinNode]
        },
    ]

    static func transactions(
        _ name: String,
        _ summary: String,
        _ tune: @escaping @Sendable (inout Swarm, inout TransactionSwarm, inout SeededRandom) -> Void
    ) -> Scenario {
        Scenario(name, summary) { swarm, random in
            var transactions = TransactionSwarm.mixed(&random)
            swarm.nodes = max(swarm.nodes, 3)
            // The ambushes do not know how many nodes a shard can do without.
            swarm.faults.removeAll(where: \.costsNode)
            // Under other faults, clients spend most of the run waiting.
            if random.chance(2, in: 3) {
                (swarm.faults, swarm.latencyMax) = ([], min(swarm.latencyMax, .milliseconds(2)))
            }
            swarm.chaos = .milliseconds(10_000)
            tune(&swarm, &transactions, &random)
            swarm.makeRoom(for: transactions, &random)
        }
    }
}

extension Swarm {
    mutating func useTinyPieces(_ random: inout SeededRandom) {
        let members = 1 + Int(random.below(3))
        piece = EntrySize(keys: 1 + Int(random.below(2)), operations: members, members: members, bytes: 4 << 10)
    }

    /// The other clients of the cache would be surprised by FLUSHALL, and queues would only cost time.
    fileprivate mutating func makeRoom(for transactions: TransactionSwarm, _ random: inout SeededRandom) {
        self.transactions = transactions
        shards = transactions.hasOneShard ? 1 : 2 + Int(random.below(3))
        (clients, queues.clients, cache.clients) = (1, 0, 0)
        cache.limitBytes = max(cache.limitBytes, 2 << 10)
        // All keys fit only while their lists are short.
        if transactions.evicts { cache.storeBytes = (transactions.keys + shards - 1) / shards * 70 * shards }
    }
}
