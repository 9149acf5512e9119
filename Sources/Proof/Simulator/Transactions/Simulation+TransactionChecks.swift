// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineServices

/// Tells `SerialOrder` what the logs do with the keys, and says when transactions have come to rest.
extension Simulation {
    /// The observer has applied this entry.
    func observeCommits(_ outcome: Witness.Outcome, _ shard: Int) {
        guard let transactions, case .cache(let command) = outcome.envelope.command else { return }
        let keys = transactions.keys.indices.filter { checkers.slots.shard(of: transactions.keys[$0].key) == shard }
        switch command {
        case .evict:
            for key in keys where outcome.evicted.contains(where: { $0.key == transactions.keys[key].key }) {
                transactions.order.flushed([key])
                transactions.keys[key].logged = nil
            }
        case .removeAll(let databases) where !outcome.isDuplicate:
            let keys = keys.filter { databases.has(transactions.keys[$0].key.database) }
            probes.hit(.commitFlushed)
            transactions.order.flushed(keys)
            for key in keys {
                transactions.keys[key].logged = nil
                if transactions.keys[key].durability == .volatile { transactions.order.giveUpOrder(of: key) }
            }
        case .commit where outcome.isDuplicate: probes.hit(.commitRepeated)
        case .effects(let sets): observe(sets, in: outcome, keys, transactions)
        case .commit(.decide): probes.hit(.commitDecided)
        case .commit(.abandon): probes.hit(.commitAbandoned)
        default: break
        }
        for key in keys {
            guard let current = checkers.witnesses[shard].state.cache.current(transactions.keys[key].key) else {
                continue
            }
            let isKnown = exchange(&transactions.keys[key].loggedVersion, with: current.version) == current.version
            if isKnown, current.collection != nil { continue }
            observe(current.joined, under: key, transactions)
        }
    }

    /// Each write set of an entry is a step of its own in the history of its keys.
    private func observe(
        _ sets: [WriteSet],
        in outcome: Witness.Outcome,
        _ keys: [Int],
        _ transactions: SimTransactions
    ) {
        if sets.count > 1 { probes.hit(.batchesShared) }
        guard var state = outcome.cacheBefore else { return }
        var effects = CacheEffects()
        for set in sets {
            if case .ran = set.response { probes.hit(.batchRan) } else { probes.hit(.writeJoined) }
            state.apply(set, &effects)
            for key in keys { observe(state.current(transactions.keys[key].key)?.joined, under: key, transactions) }
        }
    }

    private func observe(_ value: [UInt8]?, under key: Int, _ transactions: SimTransactions) {
        guard value != transactions.keys[key].logged else { return }
        transactions.keys[key].logged = value
        if let found = transactions.order.stored(SerialOrder.list(value), under: key) {
            violations.report(found.checker, found.text)
        }
    }

    var whatIsMissingInCommits: [String] {
        guard let transactions else { return [] }
        var missing: [String] = []
        for (number, client) in transactions.clients.enumerated() where !client.hasFinished {
            let job = client.job.map { ", and its \($0.kind) waits at node \($0.node.index)" } ?? ""
            missing.append("client \(number) has not changed all keys yet" + job)
        }
        for witness in checkers.witnesses {
            let (prepared, decided) = (
                witness.state.cache.transactions.preparedCount, witness.state.cache.transactions.decidedCount
            )
            guard prepared + decided > 0 else { continue }
            missing.append("shard \(witness.shard) has \(prepared) prepared and \(decided) decided commits left")
        }
        for node in nodes where node.condition == .running {
            guard let process = node.process, let context = process.engine?.context else { continue }
            for loop in context.loops {
                if !loop.cache.transactions.coordinator.isIdle { missing.append("node \(node.index) coordinates") }
                if process.scripts.loop(loop.loop, context.budget).hasRounds {
                    missing.append("node \(node.index) has a round")
                }
            }
            for host in node.hosted where host.replica.leadership.home.hasGroups {
                missing.append("node \(node.index) holds keys of shard \(host.shard)")
            }
            for host in node.hosted where host.replica.leadership.home.hasBatches {
                missing.append("node \(node.index) has batches of shard \(host.shard)")
            }
        }
        return missing
    }

    func checkFinalCommits() {
        guard let transactions else { return }
        for (number, key) in transactions.keys.enumerated() {
            let state = committedCache(of: key.key)
            let found = redis.fetch(key.key, now: now).map {
                LineData(value: $0.value, version: $0.version, remaining: $0.remaining)
            }
            observe(
                (state.current(key.key) ?? state.current(key.key, found: found, stamp: 0)).joined,
                under: number,
                transactions
            )
        }
        if let found = transactions.order.check() { violations.report(found.checker, found.text) }
    }
}
