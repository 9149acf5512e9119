// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica

/// An operator keeps changing the number of shards with keys. That is no fault, so nothing may fail for it.
extension Simulation {
    func moveKeys() {
        guard swarm.range != nil, phase == .chaos else { return }
        after(nemesis.random.interval(from: .milliseconds(50), to: .milliseconds(1_000))) { [unowned self] in
            moveKeys()
        }
        guard let map = committedMap, !changes.outgoingRequests.contains(where: \.isOpen),
            map.slotsToMove == 0 || nemesis.random.chance(1, in: 6),
            let count = draw([0, 1, 1, 2, swarm.shards, swarm.shards].filter { $0 != map[.keyShards] })
        else { return }
        order(OutgoingRequest(command: .configure([ClusterSetting(.keyShards, UInt64(count))])))
    }

    var whatIsMissingInSlots: String? {
        guard swarm.range != nil, let map = committedMap else { return nil }
        guard map.slotsToMove > 0 || map.layout != checkers.slots.layout else { return nil }
        return "the map has the slots at \(map.layout.places), and the shards at \(checkers.slots.layout.places)"
    }

    /// The committed state of the shard that has the key.
    func committedCache(of key: CacheKey) -> CacheState {
        checkers.witnesses[checkers.slots.shard(of: key)].state.cache
    }
}

extension Scenario {
    static let movingKeys: [Scenario] = [
        movingKeys(
            "slots",
            "slots move under single reads and writes, and under all kinds of fault",
            in: ["trouble", "cache-homes", "cache-volatile", "cache-sets", "cache-eviction", "membership"]
        ),
        movingKeys(
            "slot-commits",
            "slots move under transactions, scripts and lists",
            in: ["commits", "commits-lag", "commits-eviction", "rounds", "job-queues", "collections", "pieces"]
        ),
        movingKeys(
            "slot-commands",
            "slots move under all of Redis' commands, pipelines and blocking pops",
            in: ["commands", "commands", "commands-in-pieces", "application", "blocking-pops"]
        ),
        steady("slot-counts", "slots move under counts, scans, flushes and writes that must keep their order") {
            $0.countKeys(for: .milliseconds(8_000), &$1)
            $0.drawRange(&$1)
        },
        steady("writers", "the leader of all keys follows a client to its node, and does not swing") {
            $0.countKeys(for: .milliseconds(34_000), &$1)
            $0.firstKeyShards = 0
            $0.counterStay = .milliseconds(16_000)
        },
    ]

    private static func movingKeys(_ name: String, _ summary: String, in bases: [String]) -> Scenario {
        Scenario(name, summary) { swarm, random in
            swarm = drawn(from: bases, &random) { !$0.hasRedis && $0.shards >= 2 }
            swarm.drawRange(&random)
        }
    }
}

extension Swarm {
    fileprivate mutating func countKeys(for length: Interval, _ random: inout SeededRandom) {
        faults = []
        shards = 2 + Int(random.below(4))
        clients = 1
        queues.clients = 0
        cache.clients = 0
        ioThreads = Int(random.below(3))
        maxUncommittedBytes = Swarm().maxUncommittedBytes
        chaos = length
        hasKeyCounter = true
    }

    fileprivate mutating func drawRange(_ random: inout SeededRandom) {
        let keys = 1 << Int(random.below(5))
        range = EntrySize(keys: keys, members: 1 << Int(random.below(8)), bytes: keys << 10)
        // Lists grow to thousands of members, each of which then takes a commit of its own.
        if range?.members == 1 { livenessBudget = livenessBudget * 3 }
        // A short pause lets a move go on soon after a flush.
        movePause = .milliseconds([50, 50, 1_000][Int(random.below(3))])
        firstKeyShards = [nil, 0, 0, 2][Int(random.below(4))]
    }
}
