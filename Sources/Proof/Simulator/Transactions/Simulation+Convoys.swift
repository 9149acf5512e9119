// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// A script that waits for a convoy or runs in one. It only reads and appends, so the log shows every member's write.
struct ConvoyMember {
    let job: ClientJob
    /// The number of its call, which all its attempts in convoys share.
    let number: Int
    let deadline: Instant
    var attempt = 1
    var seen: [[Int]?] = []
}

/// The duties of a node's services around a real `ConvoyTable`.
extension Simulation {
    func beginMember(_ job: ClientJob, _ transactions: SimTransactions) {
        let deadline = job.node.clock.local(now) + transactions.swarm.timeout
        let member = ConvoyMember(job: job, number: transactions.order.begin(job.steps), deadline: deadline)
        // Whether it has tried by itself before makes no difference to the others.
        admit(member, lost: transactions.keys[job.steps[0].key].key, transactions)
    }

    private func admit(_ member: ConvoyMember, lost: CacheKey, _ transactions: SimTransactions) {
        guard let coordinator = member.job.node.cache?.coordinator else { return }
        let ticket = ConvoyTicket(
            member: UInt64(member.number),
            keys: member.job.steps.map { transactions.keys[$0.key].key },
            deadline: member.deadline,
            timeout: transactions.swarm.timeout,
            attempt: member.attempt
        )
        coordinator.members[ticket.member] = member
        switch coordinator.convoys.admit(ticket, lost: lost) {
        case .waits: break
        case .departs(let key): depart(key, member.job.node, transactions)
        case .uncontended, .outside: settle(ticket, .alone, lost, member.job.node, transactions)
        }
    }

    private func depart(_ key: CacheKey, _ node: SimNode, _ transactions: SimTransactions) {
        guard let convoy = node.cache?.coordinator?.convoys.depart(key, now: node.clock.local(now)) else { return }
        guard !convoy.isLate else { return end(convoy, .refused, node, transactions) }
        submit(.hold(convoy.keys, isClusterWide: convoy.isClusterWide), node) { [unowned self] result in
            guard case .held(let hold, let values) = result else { return end(convoy, .refused, node, transactions) }
            run(convoy, values, hold, node, transactions)
        }
    }

    private func run(
        _ departed: Convoy,
        _ values: [LineData],
        _ hold: TransactionHold,
        _ node: SimNode,
        _ transactions: SimTransactions
    ) {
        guard let coordinator = node.cache?.coordinator else { return }
        var (convoy, drafts) = (departed, values.map(\.value))
        coordinator.convoys.held(&convoy, values, now: node.clock.local(now))
        if convoy.tickets.count > departed.tickets.count { probes.hit(.convoyJoinedLate) }
        for ticket in convoy.tickets {
            guard var member = coordinator.members[ticket.member] else { continue }
            member.seen = []
            for (step, key) in zip(member.job.steps, ticket.keys) {
                guard let place = convoy.keys.firstIndex(of: key) else {
                    invariantFailure("a member's key is not held")
                }
                member.seen.append(SerialOrder.list(drafts[place]))
                if step.change == .append { drafts[place] = (drafts[place] ?? []) + SerialOrder.value([member.number]) }
            }
            coordinator.members[ticket.member] = member
        }
        let steps = convoy.keys.indices.map { place in
            let set = CacheOperation.set(value: drafts[place] ?? [], expiry: .keep, condition: .always, wantsOld: false)
            let isChanged = drafts[place] != values[place].value
            return TransactionStep(convoy.keys[place], if: values[place].condition, isChanged ? [set] : [])
        }
        guard steps.contains(where: \.isWrite) || convoy.needsConfirmation else {
            coordinate(node) { $0.release(hold, now: $1, into: &$2) }
            return end(convoy, .committed([], []), node, transactions)
        }
        submit(.commit(CacheTransaction(steps), .replicated, through: hold), node) { [unowned self, convoy] result in
            note(node.index, "calls \(convoy.tickets.map(\.member)) of a convoy: \(result)")
            switch result {
            case .committed(let outcomes): end(convoy, .committed(steps, outcomes), node, transactions)
            case .conflict(let key): end(convoy, .conflict(key, isLogged: true), node, transactions)
            case .failed(.unknown): end(convoy, .unknown, node, transactions)
            default: end(convoy, .refused, node, transactions)
            }
        }
    }

    private func end(_ convoy: Convoy, _ ending: ConvoyTable.Ending, _ node: SimNode, _ transactions: SimTransactions) {
        guard let fate = node.cache?.coordinator?.convoys.end(convoy, ending) else { return }
        if fate == .answered, convoy.tickets.count > 1 { probes.hit(.convoyShared) }
        for ticket in convoy.tickets { settle(ticket, fate, convoy.key, node, transactions) }
        depart(convoy.key, node, transactions)
    }

    private func settle(
        _ ticket: ConvoyTicket,
        _ fate: ConvoyFate,
        _ key: CacheKey,
        _ node: SimNode,
        _ transactions: SimTransactions
    ) {
        guard var member = node.cache?.coordinator?.members.removeValue(forKey: ticket.member) else { return }
        switch fate {
        case .answered:
            transactions.order.end(member.number, .done(seen: member.seen))
            end(member.job, transactions, nil)
        case .again:
            probes.hit(.commitConflict)
            member.attempt += 1
            admit(member, lost: key, transactions)
        case .alone:
            transactions.order.end(member.number, .notDone)
            runScript(member.job, transactions, attempt: member.attempt)
        case .unknown:
            probes.hit(.commitUnknown)
            end(member.job, transactions, nil)
        }
    }
}
