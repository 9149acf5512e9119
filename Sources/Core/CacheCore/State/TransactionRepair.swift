// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Makes the transactions of a backup without a quorum whole or absent. One that some shard lacks is undone in the
/// others, and so is every later one that used its keys. Those keys go back to what they were before it.
package struct TransactionRepair: Sendable {
    package struct Plan: Sendable {
        /// The commands that each shard's new log begins with.
        package var commands: [[CacheCommand]]
        package var undone = 0
        /// False if the shards lie further apart than their histories reach.
        package var isCertain = true
        /// Whether a source and its target differ on a range, whose keys may then be missing.
        package var mayLackKeys = false
    }

    /// One shard's part of a transaction.
    private struct Part {
        var shard: Int
        var record: TransactionHistory.Record
        var isPrepared: Bool
        var isUndone = false
    }

    private var histories: [(history: TransactionHistory, stamp: UInt64)] = []
    /// The parts, shard after shard and in the order of each log.
    private var parts: [Part] = []
    private var partsByID = LookupTable<TransactionID, [Int]>()
    /// The parts that have each key and are not known to be undone, in ascending order.
    private var uses = LookupTable<CacheKey, [Int]>()
    /// The tables of the shards that have taken part in a move.
    private var slots: [ShardSlots] = []
    private var (lacksHistory, hasTransactions) = (false, false)

    package init() {}

    /// Takes the shards in their order, each with its cluster time.
    package mutating func add(_ state: CacheState, stamp: UInt64) {
        let history = state.history ?? TransactionHistory(after: 0, hasGap: !state.transactions.isUnused)
        lacksHistory = lacksHistory || state.history == nil
        hasTransactions = hasTransactions || !state.transactions.isUnused
        for (_, record) in history.records { add(record, isPrepared: false) }
        // What lacks a piece counts as missing, and what has its outcome as carried out.
        for (id, prepared) in state.transactions.tables.prepared
        where prepared.progress.map({ $0.isWhole && $0.outcome == nil }) ?? true {
            let keys = prepared.keys.map { KeyChange(key: $0, effect: .none) }
            add(TransactionHistory.Record(id: id, partners: [prepared.decider], undo: keys), isPrepared: true)
        }
        histories.append((history, stamp))
        if let own = state.slots { slots.append(own) }
    }

    private mutating func add(_ record: TransactionHistory.Record, isPrepared: Bool) {
        if let id = record.id { partsByID[id, default: []].append(parts.count) }
        for change in record.undo { uses[change.key, default: []].append(parts.count) }
        parts.append(Part(shard: histories.count, record: record, isPrepared: isPrepared))
    }

    /// - Parameter index: the position of the restored snapshots.
    package consuming func plan(after index: LogIndex) -> Plan {
        var plan = Plan(commands: histories.map { _ in [] })
        undo(parts.indices.filter { absences(parts[$0]).contains(.missing) })
        var undone = histories.map { _ in OrderedMap<CacheKey, CacheEffect>() }
        // The keys that are prepared get the version before this one.
        let version = CacheVersion(index: index.rawValue, minor: 2)
        for part in parts {
            let absent = absences(part)
            if absent.contains(.unknown) || absent.contains(.forgotten) && (part.isUndone || part.isPrepared) {
                plan.isCertain = false
            }
            if part.isPrepared, let id = part.record.id, part.isUndone || absent.isEmpty {
                // The decider may have forgotten its decision, which would then count as an abort.
                plan.commands[part.shard].append(.commit(.finish(id, isCommitted: !part.isUndone)))
            }
        }
        for part in parts.reversed() where part.isUndone {
            for change in part.record.undo where change.effect != .none {
                if let earlier = change.effect.relativeChange,
                    case .edit(var sum)? = undone[part.shard].removeValue(forKey: change.key)
                {
                    sum.append(earlier)
                    undone[part.shard][change.key] = .edit(sum)
                } else {
                    undone[part.shard][change.key] = change.effect
                }
            }
        }
        for (shard, effects) in undone.enumerated() {
            plan.commands[shard] += effects.map { key, effect in
                let change = KeyChange(key: key, effect: effect)
                if case .edit = effect { return .undo(change) }
                return .persist([data(of: change, version, stamp: histories[shard].stamp)])
            }
        }
        plan.undone = parts.indices.count { parts[$0].isUndone && firstDone(of: $0) == $0 }
        plan.isCertain = plan.isCertain && !(lacksHistory && hasTransactions) && partnersAgree
        reconcileSlots(&plan)
        return plan
    }

    /// A range that one shard has and the other has not given up goes to the first. One that neither has is lost.
    private func reconcileSlots(_ plan: inout Plan) {
        guard var layout = slots.first?.layout else { return }
        for place in slots.flatMap(\.layout.places) { layout.learn(place) }
        for shard in plan.commands.indices {
            plan.commands[shard].append(.slot(.adopt(layout, own: ShardID(UInt16(shard)))))
        }
        plan.mayLackKeys = slots.reduce(0) { $0 &+ $1.coverage } != 0
    }

    private mutating func undo(_ first: [Int]) {
        var work = first
        while let place = work.popLast() {
            guard !exchange(&parts[place].isUndone, with: true) else { continue }
            if let id = parts[place].record.id { work += partsByID[id] ?? [] }
            for change in parts[place].record.undo where change.effect != .none {
                while let later = uses[change.key]?.last, later > place {
                    work.append(later)
                    uses[change.key]?.removeLast()
                }
            }
        }
    }

    private func firstDone(of place: Int) -> Int? {
        guard let id = parts[place].record.id else { return place }
        return partsByID[id]?.first { !parts[$0].isPrepared }
    }

    /// Returns what those partners say that have no part of the transaction.
    private func absences(_ part: Part) -> [TransactionHistory.Absence] {
        guard let id = part.record.id else { return [] }
        return part.record.partners.compactMap { absence(of: id, in: $0) }
    }

    private func absence(of id: TransactionID, in shard: ShardID) -> TransactionHistory.Absence? {
        let shard = Int(shard.rawValue)
        guard shard < histories.count else { return .unknown }
        return partsByID[id]?.contains { parts[$0].shard == shard } == true
            ? nil : histories[shard].history.absence(of: id)
    }

    /// Whether any two shards keep the same transactions with each other, remembered or not.
    private var partnersAgree: Bool {
        var sums = histories.map(\.history.forgottenSums)
        for part in parts where !part.isUndone && (!part.isPrepared || absences(part).isEmpty) {
            guard let fingerprint = part.record.id?.fingerprint else { continue }
            for partner in part.record.partners {
                sums[part.shard][partner] = (sums[part.shard][partner] ?? 0) &+ fingerprint
            }
        }
        return sums.indices.allSatisfy { shard in
            sums[shard].allSatisfy { partner, sum in
                Int(partner.rawValue) < sums.count && sums[Int(partner.rawValue)][ShardID(UInt16(shard))] == sum
            }
        }
    }

    private func data(of change: KeyChange, _ version: CacheVersion, stamp: UInt64) -> CacheKeyData {
        guard case .store(let value, let end) = change.effect, !Expiry.hasCome(end, at: stamp) else {
            return CacheKeyData(change.key, LineData(value: nil, version: version))
        }
        return CacheKeyData(
            change.key,
            LineData(value: value, version: version, remaining: end == 0 ? nil : end - stamp)
        )
    }
}
