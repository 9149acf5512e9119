// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore

/// Acks to one queue that travel as one. Each receipt has an outcome of its own, and a refusal is about the queue, so
/// every caller is told what it would have been told alone.
struct GatheredAcks: Sendable {
    static let maxReceipts = 1_024
    /// The most groups that wait in one shard, where each ack looks through them for its own.
    static let maxGroups = 32

    var settle: Settle
    var shares: [Share]
    var deadline: Instant

    static func takes(_ settle: Settle) -> Bool {
        (settle.settlement == .ack || settle.settlement == .remove) && (1...maxReceipts).contains(settle.receipts.count)
    }

    /// Returns false if their times differ, or there is no room.
    fileprivate mutating func add(_ receipts: [Receipt], _ share: Share, _ end: Instant) -> Bool {
        guard Gathering.isSame(deadline, end), settle.receipts.count + receipts.count <= Self.maxReceipts else {
            return false
        }
        settle.receipts += receipts
        shares.append(share)
        deadline = min(deadline, end)
        return true
    }
}

extension Router {
    mutating func gather(
        _ settle: Settle,
        _ index: Int,
        _ caller: CallerToken,
        _ deadline: Instant,
        _ now: Instant,
        _ effects: inout RouterEffects
    ) {
        let share = Share(caller: caller, count: settle.receipts.count)
        shards[index].gathering.commands += 1
        if let last = shards[index].gathering.acks.lastIndex(where: { $0.settle.queue == settle.queue }),
            shards[index].gathering.acks[last].settle.settlement == settle.settlement,
            shards[index].gathering.acks[last].add(settle.receipts, share, deadline)
        {
            return
        }
        if shards[index].gathering.acks.count == GatheredAcks.maxGroups { sendAcks(index, now, &effects) }
        if shards[index].gathering.acks.isEmpty { acking.append(index) }
        shards[index].gathering.acks.append(GatheredAcks(settle: settle, shares: [share], deadline: deadline))
    }

    mutating func sendAcks(_ index: Int, _ now: Instant, _ effects: inout RouterEffects) {
        for position in shards[index].gathering.acks.indices {
            let group = shards[index].gathering.acks[position]
            var pending = Pending(group.shares[0].caller, .queue(.settle(group.settle)), deadline: group.deadline)
            if group.shares.count > 1 { pending.shares = group.shares } else { shards[index].gathering.commands -= 1 }
            begin(pending, index, now, &effects)
        }
        shards[index].gathering.acks.clear()
    }

    mutating func finish(
        _ settle: Settle,
        _ shares: [Share],
        _ response: Response,
        _ index: Int,
        _ effects: inout RouterEffects
    ) {
        guard case .queue(var answer) = response, case .settled(let outcomes) = answer.response,
            outcomes.count == settle.receipts.count
        else { return complete(shares, response, index, &effects) }
        var start = 0
        for share in shares {
            answer.response = .settled(Array(outcomes[start..<(start + share.count)]))
            complete(share, .queue(answer), index, &effects)
            if !isPlanted(.firstOutcomesForAll) { start += share.count }
        }
    }
}
