// SPDX-License-Identifier: Apache-2.0
import CacheCore
import Primitives
import Replica

/// This tells `SerialOrder` what the logs do with the keys, and says when commits have come to rest.
extension Simulation {
    /// The observer has applied this entry.
    func observeCommits(_ outcome: Witness.Outcome, _ shard: Int) {
        guard let commits, case .cache(let command) = outcome.envelope.command else { return }
        let keys = commits.keys(of: shard)
        switch command {
        case .removeAll:
            probes.hit(.commitFlushed)
            commits.order.flushed(keys)
            for key in keys {
                commits.keys[key].logged = nil
                if commits.keys[key].durability == .volatile { commits.order.giveUpOrder(of: key) }
            }
        case .commit where outcome.isDuplicate: probes.hit(.commitRepeated)
        case .commit(.decide): probes.hit(.commitDecided)
        case .commit(.abandon): probes.hit(.commitAbandoned)
        default: break
        }
        for key in keys {
            guard let current = checkers.witnesses[shard].state.cache.current(commits.keys[key].key) else { continue }
            observe(current.value, under: key, commits)
        }
    }

    private func observe(_ value: [UInt8]?, under key: Int, _ commits: SimCommits) {
        guard value != commits.keys[key].logged else { return }
        commits.keys[key].logged = value
        if let found = commits.order.stored(SerialOrder.list(value), under: key) {
            violations.report(found.checker, found.text)
        }
    }

    /// What the node has written without the log is lost, or comes back late.
    func losesCommitLines(_ cache: SimCache) {
        guard let commits else { return }
        for (number, key) in commits.keys.enumerated() where key.durability == .volatile && cache.mayOwn(key.key) {
            commits.order.giveUpOrder(of: number)
        }
    }

    var whatIsMissingInCommits: [String] {
        guard let commits else { return [] }
        var missing: [String] = []
        for (number, client) in commits.clients.enumerated() where !client.hasFinished {
            let job = client.job.map { ", and its \($0.kind) waits at node \($0.node.index)" } ?? ""
            missing.append("client \(number) has not changed all keys yet" + job)
        }
        for witness in checkers.witnesses {
            let (prepared, decided) = (
                witness.state.cache.commits.preparedCount, witness.state.cache.commits.decidedCount
            )
            guard prepared + decided > 0 else { continue }
            missing.append("shard \(witness.shard) has \(prepared) prepared and \(decided) decided commits left")
        }
        for node in nodes where node.condition == .running {
            if node.cache?.coordinator?.machine.isIdle == false { missing.append("node \(node.index) coordinates") }
            for host in node.hosted where host.replica.home.hasGroups {
                missing.append("node \(node.index) holds keys of shard \(host.shard)")
            }
        }
        return missing
    }

    func checkFinalCommits() {
        guard let commits else { return }
        for (number, key) in commits.keys.enumerated() {
            let state = checkers.witnesses[key.shard].state.cache
            let found = commits.redis.fetch(key.key, now: now)
            observe((state.current(key.key) ?? state.current(found: found, stamp: 0)).value, under: number, commits)
        }
        if let found = commits.order.check() { violations.report(found.checker, found.text) }
    }
}
