// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica

/// Clients that live inside their nodes. Without a way to travel, each call's time is as short as it can be, which
/// leaves a wrong order the least room to hide.
extension Simulation {
    func think(_ client: Int, _ transactions: SimTransactions) {
        after(transactions.random.interval(from: .microseconds(100), to: transactions.swarm.thinkMax)) {
            [unowned self] in
            let node = nodes[transactions.draw(present)]
            guard node.isUp else { return think(client, transactions) }
            var kind = ClientJob.Kind(rawValue: transactions.random.pick(weights: transactions.swarm.weights)) ?? .read
            var steps = transactions.drawSteps(for: kind)
            // A tiny store may have no room for longer lists.
            let last: SerialOrder.Change = transactions.swarm.evicts ? .replace : .append
            if phase != .chaos { (kind, steps) = (.transaction, transactions.keys.indices.map { .init($0, last) }) }
            let job = ClientJob(client: client, node: node, kind: kind, steps: steps)
            transactions.clients[client].job = job
            post(.deferred { [unowned self] in begin(job, transactions) }, to: node)
            guard let patience = transactions.swarm.patience else { return }
            after(patience) { [unowned self, ended = transactions.clients[client].ended] in
                violations.expect(
                    transactions.clients[client].ended > ended,
                    .liveness,
                    "a \(kind) of \(steps) is stuck"
                )
            }
        }
    }

    private func begin(_ job: ClientJob, _ transactions: SimTransactions) {
        let key = transactions.keys[job.steps[0].key]
        switch job.kind {
        case .read, .append: useLine(job, key, transactions)
        case .transaction:
            commit(job, transactions, having: nil, through: nil) { [unowned self] in end(job, transactions, $0) }
        case .script where transactions.swarm.hasConvoys: beginMember(job, transactions)
        case .script: runScript(job, transactions, attempt: transactions.draw([1, 1, 1, 2, 3]))
        case .consistentRead:
            read(job, transactions, .consistentRead(job.steps.map { transactions.keys[$0.key].key })) {
                [unowned self] in
                end(job, transactions, $0)
            }
        case .evict:
            if let stripe = job.node.cache?.stripe(key.key) {
                evict(key.key, stripe, job.node, job.node.clock.local(now))
            }
            end(job, transactions, nil)
        case .flush:
            let shard = ShardID(UInt16(key.shard))
            let flush = Request.cache(.removeAll(DatabaseSet(only: key.key.database)))
            route(flush, to: shard, job.node, timeout: transactions.swarm.timeout) { [unowned self] _ in
                end(job, transactions, nil)
            }
        }
    }

    func end(_ job: ClientJob, _ transactions: SimTransactions, _ result: TransactionResult?) {
        transactions.clients[job.client].job = nil
        transactions.clients[job.client].ended += 1
        readAllLines(transactions)
        switch result {
        case .committed where phase != .chaos && job.steps.count == transactions.keys.count:
            return transactions.clients[job.client].hasFinished = true
        case .refused(.needsUpgrade) where firstMap != nil: probes.hit(.commitNeedsUpgrade)
        case .failed, .refused, .conflict:
            violations.expect(
                transactions.swarm.patience == nil,
                .liveness,
                "a \(job.kind) failed in calm: \([result])"
            )
        default: break
        }
        think(job.client, transactions)
    }

    /// The node has died with its clients' calls, whose outcomes stay unknown.
    func loseCommitJobs(on node: SimNode) {
        guard let transactions else { return }
        for case let job? in transactions.clients.map(\.job) where job.node === node { end(job, transactions, nil) }
    }

    // MARK: Calls

    private func useLine(_ job: ClientJob, _ key: SimTransactions.Key, _ transactions: SimTransactions) {
        let number = transactions.order.begin(job.steps)
        let append = CacheCall.Kind.write(.append(SerialOrder.value([number])), key.durability, token: 0)
        let deadline = job.node.clock.local(now) + transactions.swarm.timeout
        call(job.kind == .read ? .read : append, key.key, job.node, deadline: deadline) { [unowned self] result in
            note(job.node.index, "call \(number) of \(key.key): \(result)")
            switch result {
            case .read(let data, _): transactions.order.end(number, .done(seen: [SerialOrder.list(data.value)]))
            case .written(.count, _): transactions.order.end(number, .done(seen: []))
            case .failed(let failure):
                transactions.order.end(number, failure.outcome)
                return end(job, transactions, .failed(failure))
            default: transactions.order.end(number, .notDone)
            }
            end(job, transactions, nil)
        }
    }

    /// What a hold of the whole cluster has read promises nothing, so it is no part of the history.
    private func read(
        _ job: ClientJob,
        _ transactions: SimTransactions,
        _ task: TransactionTask,
        then: @escaping (TransactionResult) -> Void
    ) {
        let number = transactions.order.begin(job.steps.map { SerialOrder.Step($0.key, .nothing) })
        submit(task, job.node) { [unowned self] result in
            note(job.node.index, "call \(number) of \(task): \(result)")
            switch (task, result) {
            case (.hold(_, isClusterWide: true), .held): probes.hit(.commitKeysHeld)
            case (_, .read(let data)), (_, .held(_, let data)):
                probes.hit(.commitSnapshot)
                transactions.order.end(number, .done(seen: data.map { SerialOrder.list($0.value) }))
            default: break
            }
            then(result)
        }
    }

    /// The attempts grow stricter as those of a real node do.
    func runScript(_ job: ClientJob, _ transactions: SimTransactions, attempt: Int) {
        let keys = job.steps.map { transactions.keys[$0.key].key }
        read(job, transactions, attempt == 1 ? .consistentRead(keys) : .hold(keys, isClusterWide: attempt > 2)) {
            [unowned self] in
            switch $0 {
            case .read(let data): compute(job, transactions, data, nil, attempt)
            case .held(let hold, let data): compute(job, transactions, data, hold, attempt)
            default: end(job, transactions, $0)
            }
        }
    }

    private func compute(
        _ job: ClientJob,
        _ transactions: SimTransactions,
        _ data: [LineData],
        _ hold: TransactionHold?,
        _ attempt: Int
    ) {
        after(transactions.random.interval(from: .zero, to: .milliseconds(3)), on: job.node) { [unowned self] in
            if let hold, transactions.random.chance(1, in: 10) {
                // The script was killed.
                coordinate(job.node) { $0.release(hold, now: $1, into: &$2) }
                return end(job, transactions, nil)
            }
            commit(job, transactions, having: data, through: hold) { [unowned self] result in
                guard case .conflict = result else { return end(job, transactions, result) }
                probes.hit(.commitConflict)
                // FLUSHALL ends all holds of its shard.
                let isHeld = attempt > 2 && transactions.swarm.weights[ClientJob.Kind.flush.rawValue] == 0
                violations.expect(
                    transactions.swarm.patience == nil || !isHeld,
                    .liveness,
                    "held keys have changed in calm"
                )
                runScript(job, transactions, attempt: attempt + 1)
            }
        }
    }

    private func commit(
        _ job: ClientJob,
        _ transactions: SimTransactions,
        having data: [LineData]?,
        through hold: TransactionHold?,
        then: @escaping (TransactionResult) -> Void
    ) {
        let number = transactions.order.begin(job.steps)
        let steps = job.steps.enumerated().map { place, step in
            let old = data?[place]
            let condition: CacheCondition = old.map { $0.value == nil ? .absent : .version($0.version) } ?? .always
            return TransactionStep(
                transactions.keys[step.key].key,
                if: condition,
                transactions.operations(step, of: number, old: old)
            )
        }
        let task = TransactionTask.commit(
            CacheTransaction(steps),
            transactions.keys[job.steps[0].key].durability,
            through: hold
        )
        submit(task, job.node) { [unowned self] result in
            note(job.node.index, "call \(number) of \(job.steps): \(result)")
            trace.note(15, UInt64(number), now.nanoseconds)
            switch result {
            case .committed(let outcomes):
                probes.hit(.commitDone)
                transactions.order.end(
                    number,
                    .done(seen: data?.map { SerialOrder.list($0.value) } ?? outcomes.map(\.seen))
                )
            case .failed(let failure):
                if case .unknown = failure { probes.hit(.commitUnknown) }
                transactions.order.end(number, failure.outcome)
            default: transactions.order.end(number, .notDone)
            }
            then(result)
        }
    }

    /// Right after a job, every node answers the reads that need no message. Few clients would come so soon.
    private func readAllLines(_ transactions: SimTransactions) {
        for node in nodes where node.isUp {
            for number in transactions.keys.indices {
                let key = transactions.keys[number].key
                guard let stripe = node.cache?.stripe(key), let data = stripe.line(key, now: node.clock.local(now))
                else {
                    continue
                }
                let call = transactions.order.begin([SerialOrder.Step(number, .nothing)])
                note(node.index, "call \(call) of \(key): a hit at \(data.version)")
                transactions.order.end(call, .done(seen: [SerialOrder.list(data.value)]))
            }
        }
    }
}

extension CacheCallFailure {
    package var outcome: SerialOrder.Outcome { if case .unknown = self { .unknown } else { .notDone } }
}

extension StepOutcome {
    /// The list that a `get` in front of the step's other operations has seen.
    package var seen: [Int]? {
        if case .value(let value, _)? = answers.first { SerialOrder.list(value) } else { nil }
    }
}
