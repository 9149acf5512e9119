// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica

/// How promptly the loops and the disk work. Any thread may ask, also while a loop is paused.
final class Vitals: Sendable {
    private struct State {
        /// For each loop, the moment up to which all its work is done.
        var done: [Int: Instant] = [:]
        var longestDelay = Interval.zero
        /// For each loop, the shards that it served at its last look.
        var served: [Int: (shards: [ShardID], at: Instant)] = [:]
        var reluctance = Reluctance.willing
        var isLoaded = false
    }

    private let state = Mutex(State())

    /// The reason why the whole node should lead nothing.
    var reluctance: Reluctance {
        get { state.withLock { $0.reluctance } }
        set { state.withLock { $0.reluctance = newValue } }
    }

    /// Whether the links carry so much that commits wait for the nodes' backlog, and not for a narrow link.
    var isLoaded: Bool {
        get { state.withLock { $0.isLoaded } }
        set { state.withLock { $0.isLoaded = newValue } }
    }

    /// Returns the longest time for which a loop or its oldest write has been paused by now.
    func stall(now: Instant) -> Interval { state.withLock { $0.done.values.min().map(now.since) ?? .zero } }

    func note(loop: Int, doneUpTo moment: Instant, now: Instant) {
        state.withLock { state in
            let before = state.done.updateValue(moment, forKey: loop) ?? now
            state.longestDelay = max(state.longestDelay, now.since(before))
        }
    }

    func note(delay: Interval) { state.withLock { $0.longestDelay = max($0.longestDelay, delay) } }

    func note(loop: Int, serves shards: [ShardID], now: Instant) { state.withLock { $0.served[loop] = (shards, now) } }

    /// A loop that has not looked for a second serves nothing.
    func served(now: Instant) -> [ShardID] {
        state.withLock { $0.served.values.filter { now.since($0.at) < .milliseconds(1_000) }.flatMap(\.shards) }
            .sorted()
    }

    func takeLongestDelay() -> Interval { state.withLock { exchange(&$0.longestDelay, with: .zero) } }
}

extension NodeUpkeep {
    /// Runs on each tick.
    func watchHealth(_ now: Instant) {
        for peer in health.tick(delay: context.vitals.takeLongestDelay(), isLoaded: context.vitals.isLoaded, now: now) {
            loop.enqueue(.health(health.report), to: peer)
        }
        let areLinksFirst = links.hindrance == .cutOffFromRedis || health.hindrance == .recovering
        let gravest = areLinksFirst ? links.hindrance ?? health.hindrance : health.hindrance ?? links.hindrance
        // Only a node that is stopping is unable as a whole, and it stays so.
        guard gravest != hindrance, context.vitals.reluctance != .unable else { return }
        hindrance = gravest
        announce(gravest)
        context.tellReplicas(gravest?.reluctance ?? .willing)
    }

    private func announce(_ hindrance: HealthWatch.Hindrance?) {
        switch hindrance {
        case .cutOff(let peer):
            log.warning(
                "this node hands over its shards, because it lacks a link to a peer that others reach",
                metadata: ["peer": "\(loop.map.name(of: peer) ?? "unknown")"]
            )
        case .slow(let milliseconds):
            log.warning(
                "this node hands over its shards, because its loops, disk or commits are far slower than its peers'",
                metadata: ["delay_ms": "\(milliseconds)"]
            )
        case .recovering: log.notice("this node has lately been slow, and leads only if the others are worse off")
        case .distant: log.warning("this node hands over its shards, because it has more slow links than a peer")
        case .cutOffFromRedis: log.warning("this node hands over its shards, because only others reach Redis")
        case nil: log.notice("this node is fit to lead again")
        }
    }
}

extension NodeContext {
    /// Makes all replicas decline leadership, or accept it again.
    package func setDrained(_ drains: Bool) {
        isDrained.store(drains, ordering: .relaxed)
        log.notice(drains ? "this node is drained and declines leadership" : "this node accepts leadership")
        for shard in map.shardIDs { decline(shard, false) }
    }

    /// The replicas of a drained node always decline.
    func decline(_ shard: ShardID, _ declines: Bool) {
        loop(ofShard: shard).post(
            .perform { $0.step(shard, .declineLeadership(declines || self.isDrained.load(ordering: .relaxed))) }
        )
    }

    func tellReplicas(_ reluctance: Reluctance) {
        vitals.reluctance = reluctance
        for loop in loops {
            loop.post(
                .perform { loop in
                    for case let hosted? in loop.hosted { loop.step(hosted.shard, .hindered(reluctance)) }
                }
            )
        }
    }
}
