// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica

/// A transaction lasts milliseconds, so faults at random times would seldom meet one between its steps.
extension Simulation {
    private enum Ambush: CaseIterable {
        case killSender, killLeader, pauseSender, pauseLeader, isolateSender, isolateLeader, transferLeadership
        /// The request arrives late, or never.
        case cutRequest
        /// The request is carried out, and its sender asks again.
        case cutAnswer
        /// Another node does not hear that it has to release its lines.
        case cutHolder
    }

    /// Returns by how much a message comes after the rest of its frame, if it does.
    func delay(of message: PeerMessage, at receiver: Int) -> Interval? {
        if case .cacheNotice = message, receiver == 1 { return transactions?.swarm.lag }
        if case .reply(_, _, .answer(.cache(.peeked))) = message { probes.hit(.homePeeked) }
        if case .request(let routed) = message, case .cache(.consult(let asked, _)) = routed.request, asked.copy != nil
        {
            probes.hit(.draftAtHome)
        }
        if case .reply(_, _, .answer(.cache(.consulted(nil)))) = message { probes.hit(.draftLost) }
        if case .reply(_, _, .answer(.cache(.commit(.confirmed)))) = message { probes.hit(.shareConfirmed) }
        guard case .request(let routed) = message, case .commit(let request) = routed.request else { return nil }
        return stall(before: request, to: routed.shard)
    }

    /// A decision and its announcement are the last steps of a transaction, so the prepared keys wait while they are
    /// late, and sometimes they get another home.
    private func stall(before request: TransactionRequest, to shard: ShardID) -> Interval? {
        guard let transactions, transactions.swarm.ambushGap > .zero, phase == .chaos else { return nil }
        let waiting: [ShardID]
        switch request {
        case .decide(_, let others, _): waiting = others
        case .finish(_, isCommitted: true): waiting = [shard]
        // The shared holds that came before it may end meanwhile.
        case .share: waiting = []
        // So may the lock on a prefix, in any shard.
        case .piece where transactions.swarm.listsKeys && !transactions.swarm.hasOneShard:
            waiting = (0..<swarm.shards).map { ShardID(UInt16($0)) }
        default: return nil
        }
        guard transactions.random.chance(1, in: 10) else { return nil }
        for shard in waiting.map({ Int($0.rawValue) }) where transactions.random.chance(1, in: 3) {
            if let leader = nodes.first(where: { $0.leads(shard) }) {
                handOver(shard, from: leader)
            }
        }
        return transactions.random.interval(from: .milliseconds(10), to: .milliseconds(400))
    }

    /// Now and then a fault strikes while this request is under way.
    func ambush(_ request: TransactionRequest, to shard: Int, from sender: SimNode) {
        guard let transactions, transactions.swarm.ambushGap > .zero, now >= transactions.nextAmbush else { return }
        // Decisions are rarer than the requests before them, and more is at stake.
        let odds: UInt64 = if case .decide = request { 2 } else { 8 }
        guard transactions.random.chance(1, in: odds), let leader = nodes.first(where: { $0.leads(shard) }) else {
            return
        }
        transactions.nextAmbush = now + transactions.random.interval(from: .zero, to: transactions.swarm.ambushGap)
        let ambush = transactions.draw(Ambush.allCases)
        let length = transactions.random.interval(from: .milliseconds(20), to: .milliseconds(800))
        let strike = { [unowned self] in
            guard phase == .chaos else { return }
            probes.hit(.commitAmbushed)
            noteWorld("\(ambush) strikes at \(request.id) between nodes \(sender.index) and \(leader.index)")
            self.strike(ambush, sender, leader, shard, for: length, transactions)
        }
        if [.cutRequest, .cutAnswer, .cutHolder].contains(ambush) { return strike() }
        after(transactions.random.interval(from: .zero, to: swarm.latencyMax * 3 + swarm.syncMax), strike)
    }

    private func strike(
        _ ambush: Ambush,
        _ sender: SimNode,
        _ leader: SimNode,
        _ shard: Int,
        for length: Interval,
        _ transactions: SimTransactions
    ) {
        let victim = [.killSender, .pauseSender, .isolateSender].contains(ambush) ? sender : leader
        guard victim.condition == .running else { return }
        var fault = ActiveFault(kind: .oneWay)
        switch ambush {
        case .killSender, .killLeader: return killForAWhile(victim)
        case .transferLeadership: return handOver(shard, from: leader)
        case .pauseSender, .pauseLeader:
            pause(victim)
            fault = ActiveFault(kind: .pause, node: victim.index)
        case .isolateSender, .isolateLeader: fault.cuts = present.flatMap { [($0, victim.index), (victim.index, $0)] }
        case .cutRequest: fault.cuts = [(sender.index, leader.index)]
        case .cutAnswer: fault.cuts = [(leader.index, sender.index)]
        case .cutHolder: fault.cuts = [(leader.index, transactions.draw(present))]
        }
        fault.cuts.removeAll { $0.from == $0.to }
        let holds = transactions.random.chance(1, in: 2)
        for (from, to) in fault.cuts { cutLink(from: from, to: to, holding: holds) }
        queue.schedule(.faultEnds(nemesis.begin(fault)), at: now + length)
    }
}
