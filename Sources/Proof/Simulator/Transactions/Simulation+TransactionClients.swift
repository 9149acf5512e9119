// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineEngine
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineServices

/// Clients that live inside their nodes. Without a way to travel, each call's time is as short as it can be, which
/// leaves a wrong order the least room to hide.
extension Simulation {
    func think(_ client: Int, _ transactions: SimTransactions) {
        after(transactions.random.interval(from: .microseconds(100), to: transactions.swarm.thinkMax)) {
            [unowned self] in
            let node = nodes[transactions.draw(present)]
            guard let process = node.process, !process.isDone else { return think(client, transactions) }
            var kind = ClientJob.Kind(rawValue: transactions.random.pick(weights: transactions.swarm.weights)) ?? .read
            var steps = transactions.drawSteps(for: kind)
            // A tiny store may have no room for longer lists.
            let last: SerialOrder.Change = transactions.swarm.evicts ? .replace : .append
            if phase != .chaos { (kind, steps) = (.transaction, transactions.keys.indices.map { .init($0, last) }) }
            let job = ClientJob(client: client, node: node, kind: kind, steps: steps)
            transactions.clients[client].job = job
            process.accept(client: client, timeout: transactions.swarm.timeout) { [unowned self] in
                begin(job, over: $0, to: process, transactions)
            }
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

    private func begin(
        _ job: ClientJob,
        over connection: SimProcess.Connection,
        to process: SimProcess,
        _ transactions: SimTransactions
    ) {
        guard let budget = process.engine?.context.budget else { return }
        let call = JobCall(job, transactions)
        let shared = process.scripts.loop(connection.port.loop, budget)
        call.locksPrefix = isUpgraded(process)
        let followers = call.drawFollowers()
        let calls = [call] + followers.map(\.call)
        let host = ScriptHost(process.scripts, loop: shared, accessContext: connection.caller.accessContext) {
            _,
            script,
            _ in
            (calls.first { [$0.number] == SerialOrder.list(script.arguments[0]) } ?? call).started()
        }
        let own = call.makeRequest()
        let pipeline = RequestTransaction(pipeline: [own.asTransaction] + followers.map(\.transaction))
        let request = followers.isEmpty ? own : .transaction(pipeline)
        sentScripts.note(request, of: host)
        // A round's members share one write, in which the log shows each of them only if all append.
        host.needsVersions = !transactions.swarm.hasRounds
        let endFlush = job.kind == .flush ? beginFlush(at: process, transactions) : nil
        let answered = process.whileAlive { [unowned self] (result: CacheResult) in
            note(job.node.index, "call \(call.number) of \(job.kind) \(job.steps): \(result)")
            trace.note(15, UInt64(call.number), now.nanoseconds)
            let results = followers.isEmpty ? [result] : pipeline.shares(of: result)
            note(results, of: calls, transactions)
            if call.runs > 1 { probes.hit(.commitConflict) }
            if call.hasListedAtLeader { probes.hit(.keysListed) }
            if call.hasListedPrefix { probes.hit(.prefixListed) }
            endFlush?(result)
            if call.hasFollowedOthers { probes.hit(.roundShared) }
            end(job, transactions, results[0])
        }
        if case .script(let script) = request, let (reply, _, _) = connection.caller.cache.runOnLines(script, by: host)
        {
            probes.hit(.scriptOnLines)
            return answered(.scripted(reply))
        }
        connection.caller.cache.perform(request, as: "EXEC", scripts: host, completion: answered)
    }

    private func isUpgraded(_ process: SimProcess) -> Bool {
        process.engine?.context.loops.allSatisfy(\.map.isUpgraded) == true
    }

    /// Returns what is to be told the result. A flush has one moment in all shards unless it is slow or a leader
    /// changes. Its entries can be told from those of others only if all earlier flushes have succeeded.
    private func beginFlush(at process: SimProcess, _ transactions: SimTransactions) -> (CacheResult) -> Void {
        let isAlone = transactions.flushes.begun == transactions.flushes.done && !transactions.swarm.evicts
        transactions.flushes.begun += 1
        let (number, first, leaders) = (transactions.flushes.begun, transactions.order.flushes, probes[.leaderElected])
        let mayBeWhole = isAlone && isUpgraded(process) && swarm.growth == nil && swarm.faults.isEmpty
        return { [unowned self, end = now + .milliseconds(1_000)] result in
            guard result == .removedAll else { return }
            transactions.flushes.done += 1
            guard mayBeWhole, number == transactions.flushes.begun, leaders == probes[.leaderElected], now < end else {
                return
            }
            transactions.order.joinFlushes(from: first)
            probes.hit(.flushedAtOnce)
        }
    }

    /// The calls of a pipeline that have no result must have done nothing, and the others take effect in their order.
    private func note(_ results: [CacheResult], of calls: [JobCall], _ transactions: SimTransactions) {
        if results.count > 1 { probes.hit(.pipelineShared) }
        for (place, call) in calls.enumerated() {
            let outcome = place < results.count ? call.outcome(of: results[place]) : .notDone
            transactions.order.end(call.number, outcome)
            if place > 0 { transactions.order.follows(call.number, after: calls[place - 1].number) }
        }
    }

    private func end(_ job: ClientJob, _ transactions: SimTransactions, _ result: CacheResult?) {
        transactions.clients[job.client].job = nil
        transactions.clients[job.client].ended += 1
        readAllLines(transactions)
        switch result {
        case .transacted where phase != .chaos && job.steps.count == transactions.keys.count:
            return transactions.clients[job.client].hasFinished = true
        case .transacted: probes.hit(.commitDone)
        case .reads: probes.hit(.commitSnapshot)
        case .failed(let problem):
            if problem.kind == .unknown { probes.hit(.commitUnknown) }
            if problem.kind == .backendDown { probes.hit(.commitWithoutRedis) }
            violations.expect(transactions.swarm.patience == nil, .liveness, "a \(job.kind) failed in calm: \(problem)")
        default: break
        }
        think(job.client, transactions)
    }

    /// The node has died with its clients' calls, whose outcomes stay unknown.
    func loseCommitJobs(on node: SimNode) {
        guard let transactions else { return }
        for case let job? in transactions.clients.map(\.job) where job.node === node { end(job, transactions, nil) }
    }

    /// Right after a job, every node answers the reads that need no message. Few clients would come so soon.
    private func readAllLines(_ transactions: SimTransactions) {
        for node in nodes where node.isUp {
            for number in transactions.keys.indices {
                let key = transactions.keys[number].key
                node.process?.withLine(of: key, hash: key.hash) { _, version, value in
                    let list = value.flatMap { transactions.isList(number) ? CacheCollection(line: $0) : nil }
                    guard list?.isStub != true else { return }
                    let current = CacheCurrent(value: value.map(Array.init), version: version, collection: list)
                    let call = transactions.order.begin([SerialOrder.Step(number, .nothing)])
                    note(node.index, "call \(call) of \(key): a hit at \(version)")
                    transactions.order.end(call, .done(seen: [SerialOrder.list(current.joined)]))
                }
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
