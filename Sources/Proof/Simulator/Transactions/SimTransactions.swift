// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// A client does one such thing at a time.
struct ClientJob {
    enum Kind: Int {
        /// The two kinds that go straight to the key's line.
        case read, append
        /// One transaction without conditions, as for `EXEC`.
        case transaction
        /// Reads, computes and commits on condition of what it has read, until that succeeds.
        case script
        case consistentRead, evict, flush
    }

    let client: Int
    let node: SimNode
    let kind: Kind
    let steps: [SerialOrder.Step]
}

/// The keys and clients of a run with transactions, and what is known of them.
final class SimTransactions {
    struct Key {
        let key: CacheKey
        let isMortal: Bool
        let durability: CacheDurability
        /// The log had this value when it last had one.
        var logged: [UInt8]?
        var loggedVersion: CacheVersion?
    }

    struct Client {
        var job: ClientJob?
        /// Counts the jobs that have ended.
        var ended = 0
        /// After healing, each client has to change all keys once, which shows that none is left taken.
        var hasFinished = false
    }

    let swarm: TransactionSwarm
    var random: SeededRandom
    var keys: [Key] = []
    var clients: [Client]
    var order = SerialOrder()
    /// The number of flushes that have begun, and of those that have succeeded.
    var flushes = (begun: 0, done: 0)

    /// From then on, the next request of a transaction may be ambushed.
    var nextAmbush = WorldTime.zero + .milliseconds(1_000)

    init(_ swarm: TransactionSwarm, shards: Int, hasRedis: Bool, seed: UInt64) {
        self.swarm = swarm
        random = SeededRandom(seed: seed)
        clients = Array(repeating: Client(), count: swarm.clients)
        var numbers = (0...).makeIterator()
        while keys.count < swarm.keys, let number = numbers.next() {
            let prefix = swarm.evicts ? ["t", "n", "t", "x", "t"][keys.count % 5] : "k"
            let database = CacheDatabase.all[swarm.hasDatabases ? number % 2 : 0]
            let key = CacheKey(Array("\(prefix)\(number)".utf8), in: database)
            let shard = Int(CacheKey.shard(hash: key.hash, count: shards).rawValue)
            guard shard == (swarm.sharesShard ? 1 : keys.count) % shards else { continue }
            let isMortal = random.chance(swarm.mortal, in: 100) || prefix == "x"
            let isVolatile = random.chance(swarm.volatile, in: 100)
            order.addKey(key.description, isMortal: isMortal)
            // An owner and Redis let values expire by their own clocks, without a word to the log.
            if isMortal, isVolatile || hasRedis { order.giveUpOrder(of: keys.count) }
            keys.append(
                Key(key: key, isMortal: isMortal, durability: isVolatile ? .volatile : .replicated)
            )
        }
    }

    func draw<Element>(_ choices: [Element]) -> Element { choices[Int(random.below(UInt64(choices.count)))] }

    func drawSteps(for kind: ClientJob.Kind) -> [SerialOrder.Step] {
        var left = Array(keys.indices)
        let isSingle = [.read, .append, .evict, .flush].contains(kind)
        let count = isSingle ? 1 : min(left.count, draw([1, 2, 2, 2, 3, 3, 4]))
        return (0..<count).map { _ in
            let key = left.remove(at: Int(random.below(UInt64(left.count))))
            guard kind == .transaction || kind == .script else {
                return SerialOrder.Step(key, kind == .append ? .append : .nothing)
            }
            if keys[key].isMortal, random.chance(swarm.listsKeys ? 4 : 1, in: 6) {
                return SerialOrder.Step(key, .remove)
            }
            // A write of one key may share its entry with appends, which the log would then never show.
            if count > 1, !swarm.hasRounds, random.chance(1, in: 8) { return SerialOrder.Step(key, .replace) }
            return SerialOrder.Step(key, random.chance(2, in: 3) ? .append : .nothing)
        }
    }

    /// - Parameter old: a script has read this, and writes whole values.
    func operations(_ step: SerialOrder.Step, of call: Int, old: LineData?) -> [CacheOperation] {
        let number = SerialOrder.value([call])
        let expires = keys[step.key].isMortal && !swarm.listsKeys && random.chance(1, in: 2)
        let expiry: ExpiryChange = expires ? .after(Int64(1 + random.below(400))) : .keep
        switch (step.change, old) {
        case (.nothing, nil): return [.get]
        case (.nothing, _): return []
        case (.remove, _): return [.get, .remove(condition: .always, wantsOld: false)]
        // Without a look at the old value, the home need not ask Redis for it.
        case (.replace, _):
            return [.set(value: number, expiry: expires ? expiry : .never, condition: .always, wantsOld: false)]
        case (.append, let old?):
            return [.set(value: (old.value ?? []) + number, expiry: expiry, condition: .always, wantsOld: false)]
        case (.append, nil):
            return [.get, .append(number)] + (expires ? [.expire(expiry, condition: .always, wantsValue: false)] : [])
        }
    }
}
