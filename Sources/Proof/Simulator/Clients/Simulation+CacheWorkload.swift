// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineEngine
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineServices

/// What clients of the cache do, and how their calls travel.
extension Simulation {
    func addCacheClients() {
        for index in 0..<swarm.cache.clients {
            cacheClients.append(
                CacheClient(
                    index: index,
                    node: index % swarm.nodes,
                    random: SeededRandom(seed: cacheRandom.next()),
                    keys: checkers.cache.keys.count
                )
            )
        }
    }

    func wakeCacheClients() {
        for index in cacheClients.indices { thinkAgain(index) }
        if let transactions { for client in transactions.clients.indices { think(client, transactions) } }
    }

    private func thinkAgain(_ index: Int) {
        let pause = cacheClients[index].random.interval(from: swarm.cache.thinkMin, to: swarm.cache.thinkMax)
        cacheClients[index].nextAct = now + pause
        queue.schedule(.cacheClient(index), at: now + pause)
    }

    /// Is due once after each answer, and when the answer has taken too long.
    func wakeCacheClient(_ index: Int) {
        guard phase != .finished, isWitnessed else { return }
        if let call = cacheClients[index].call {
            guard now.since(cacheCalls[call].sentAt) >= cachePatience else { return }
            // Whatever was asked may or may not be done.
            return closeCacheCall(call, nil)
        }
        // A reminder of a call that was answered in time.
        guard now == cacheClients[index].nextAct else { return }
        if phase == .healing {
            let key = cacheClients[index].nextFinalRead
            if key < checkers.cache.keys.count { send(.read, key, index) }
            return
        }
        act(index)
    }

    private var cachePatience: Interval { swarm.cache.timeout + .milliseconds(700) }

    // MARK: Choosing

    private func act(_ index: Int) {
        let count = checkers.cache.keys.count
        let hot = min(count, swarm.cache.hot)
        let isHot = cacheClients[index].random.chance(4, in: 5)
        let key = Int(cacheClients[index].random.below(UInt64(isHot ? hot : count)))
        let choice = cacheClients[index].random.pick(weights: swarm.cache.workload.weights)
        if choice == 0 { return send(.read, key, index) }
        if choice == 7 { return send(.evict, key, index) }
        send(.write(draw(choice, key, index)), key, index)
    }

    private func draw(_ choice: Int, _ key: Int, _ index: Int) -> CacheOperation {
        let kind = checkers.cache.keys[key].kind
        if choice == 5 { return .remove(condition: .always, wantsOld: cacheClients[index].random.chance(1, in: 3)) }
        if kind == .number { return .add(Int64(cacheClients[index].random.below(5)) - 1) }
        let text = drawText(index)
        var expiry = ExpiryChange.never
        if kind == .mortal, cacheClients[index].random.chance(1, in: 2) {
            expiry = .after(Int64(100 + cacheClients[index].random.below(3_000)))
        }
        switch choice {
        case 2: return .set(value: text, expiry: expiry, condition: .absent, wantsOld: false)
        case 3:
            guard let version = cacheClients[index].seen[key] else { break }
            return .set(value: text, expiry: expiry, condition: .version(version), wantsOld: false)
        case 4: return .append(text)
        case 6: return .set(value: text, expiry: expiry, condition: .present, wantsOld: true)
        default: break
        }
        return .set(value: text, expiry: expiry, condition: .always, wantsOld: false)
    }

    /// Some are too long for the line's own room.
    private func drawText(_ index: Int) -> [UInt8] {
        cacheClients[index].texts += 1
        let name = Array("c\(index).\(cacheClients[index].texts);".utf8)
        guard cacheClients[index].random.chance(1, in: 8) else { return name }
        return name + Array(repeating: UInt8(ascii: "-"), count: Int(cacheClients[index].random.below(200)))
    }

    // MARK: There

    private func send(_ action: CacheClientCall.Action, _ key: Int, _ index: Int) {
        let node = nodes[cacheClients[index].node]
        let call = cacheCalls.count
        cacheCalls.append(CacheClientCall(client: index, node: node.index, key: key, action: action, sentAt: now))
        cacheClients[index].call = call
        queue.schedule(
            .cacheCall(node: node.index, incarnation: node.incarnation, call: call),
            at: now + cacheLatency()
        )
        queue.schedule(.cacheClient(index), at: now + cachePatience)
    }

    private func cacheLatency() -> Interval { cacheRandom.interval(from: .microseconds(20), to: .microseconds(400)) }

    func arriveCacheCall(_ number: Int, at node: SimNode, _ incarnation: UInt32) {
        guard let process = node.process, node.incarnation == incarnation, !process.isDone else {
            return answerCacheCall(number, nil)
        }
        process.accept(client: cacheCalls[number].client, timeout: swarm.cache.timeout) { [unowned self] in
            begin(number, by: $0.caller.cache, at: process)
        }
    }

    /// As a front end does, it first tries what needs no more than the node's own line.
    private func begin(_ number: Int, by caller: CacheCaller, at process: SimProcess) {
        cacheCalls[number].hasArrived = true
        let key = checkers.cache.keys[cacheCalls[number].key]
        let answered = process.whileAlive { [unowned self] in cacheCompleted(number, $0, process.node) }
        switch cacheCalls[number].action {
        case .read:
            process.withLine(of: key.key, hash: key.hash) { _, _, _ in probes.hit(.cacheHit) }
            caller.perform(.read(key.key), as: "GET") { answered(CacheCallResult($0)) }
        case .write(let operation):
            if let version = setSilently(key, operation, by: caller, at: process) {
                answered(.written(.done, version))
                return checkLines(checkers.slots.layout.shard(of: key.hash))
            }
            caller.perform(.write(key.key, operation, CacheWriteOptions(durability: key.durability)), as: "SET") {
                answered(CacheCallResult($0))
            }
        case .evict:
            caller.perform(.evict(key.key), as: "CACHE.EVICT") { [unowned self] in
                if $0 == .evicted(true) { probes.hit(.cacheEvicted) }
            }
            answerCacheCall(number, nil)
        }
    }

    private func setSilently(
        _ key: CacheModel.Key,
        _ operation: CacheOperation,
        by caller: CacheCaller,
        at process: SimProcess
    ) -> CacheVersion? {
        guard case .set(let value, .never, .always, wantsOld: false) = operation, let hits = caller.hits(in: .zero),
            key.key.bytes.withUnsafeBytes({ name in value.withUnsafeBytes { hits.set(name, $0, key.durability) } })
        else { return nil }
        return process.engine?.context.cache.stripes[checkers.slots.shard(of: key.key)].requestor.withLock {
            requestor in
            requestor.lines.find(key.key).map { requestor.lines.version($0) }
        }
    }

    // MARK: And back

    /// A `local` write is answered only when the node's disk or the log has it.
    private func checkJournal(of node: SimNode, for call: CacheClientCall, _ result: CacheCallResult) {
        let key = checkers.cache.keys[call.key]
        guard key.durability == .local, case .written(let answer, let version) = result,
            call.operation?.changes(answer) == true,
            let logged = committedCache(of: key.key).current(key.key),
            logged.version < version
        else { return }
        probes.hit(.writeJournalled)
        violations.expect(
            node.disk.hasJournalled(key.key, at: version),
            .cacheDurability,
            "node \(node.index) confirms \(key.key) at \(version), which neither its journal nor the log has"
        )
    }

    private func cacheCompleted(_ number: Int, _ result: CacheCallResult, _ node: SimNode) {
        let call = cacheCalls[number]
        trace.note(14, UInt64(number), UInt64(node.index))
        checkers.cache.told(call.operation, call.key, result)
        checkJournal(of: node, for: call, result)
        note(node.index, "call \(number) of \(checkers.cache.keys[call.key].key), \(call.action): \(result)")
        switch result {
        case .read(_, let state): if state != .invalid { probes.hit(.cacheFilled) }
        case .written(.notDone, _), .written(.value(_, wasApplied: false), _): probes.hit(.cacheConditionFailed)
        case .written(_, let version):
            let mayBeSilent = !checkers.cache.keys[call.key].durability.isLogged
            probes.hit(mayBeSilent && version.minor > 0 ? .cacheSilentWrite : .cacheWritten)
        case .failed(.unknown): probes.hit(.cacheUnknown)
        case .failed: probes.hit(.cacheNotDone)
        case .run: violations.report(.replies, "call \(number) had one operation, and got several answers")
        }
        answerCacheCall(number, result)
    }

    private func answerCacheCall(_ number: Int, _ result: CacheCallResult?) {
        queue.schedule(.cacheAnswer(call: number, result), at: now + cacheLatency())
    }

    /// The node died: its connections are reset.
    func loseCacheCalls(on node: SimNode) {
        for client in cacheClients {
            if let call = client.call, cacheCalls[call].node == node.index { answerCacheCall(call, nil) }
        }
        loseCommitJobs(on: node)
    }

    func cacheAnswered(_ number: Int, _ result: CacheCallResult?) {
        guard cacheCalls[number].answeredAt == nil else { return }
        closeCacheCall(number, result)
    }

    private func closeCacheCall(_ number: Int, _ result: CacheCallResult?) {
        let call = cacheCalls[number]
        let index = call.client
        cacheCalls[number].answeredAt = now
        cacheCalls[number].result = result
        cacheClients[index].call = nil
        switch result {
        case .read(let data, _):
            cacheClients[index].seen[call.key] = data.version
            if phase == .healing, call.key == cacheClients[index].nextFinalRead {
                cacheClients[index].nextFinalRead += 1
            }
        case .written(_, let version): cacheClients[index].seen[call.key] = version
        case .failed, .run: if cacheClients[index].random.chance(1, in: 3) { moveCacheClient(index) }
        case nil: if case .evict = call.action {} else { moveCacheClient(index) }
        }
        thinkAgain(index)
    }

    private func moveCacheClient(_ index: Int) {
        cacheClients[index].node = present[Int(cacheClients[index].random.below(UInt64(present.count)))]
    }

    // MARK: The end

    /// At rest, all members of the view name the same running node to their Sentinel clients.
    private var wrongNames: [String] {
        let system = checkers.witnesses[0].state
        guard system.rules.namesSentinelNode else { return [] }
        let named = system.cache.naming.named?.node
        let members = nodes.filter { $0.condition == .running && system.cache.view.member($0.id) != nil }
        guard members.contains(where: { $0.id == named }) else { return ["no running node is named"] }
        return members.filter { $0.process?.engine?.context.loops[0].upkeep?.namedNode != named }.map {
            "node \($0.index) names another node than the log"
        }
    }

    private var overfullStores: [String] {
        guard let limit = swarm.cache.storeBytes else { return [] }
        return storesOfNodes.filter { EvictionRules.owesEviction($0, limit: limit) }.map { _ in
            "the store of a node is above its limit"
        }
    }

    /// The committed states of the shards that each node is to hold.
    private var storesOfNodes: [[ShardState]] {
        guard let map = committedMap else { return [checkers.witnesses.map(\.state)] }
        return map.nodes.map { node in
            checkers.witnesses.filter { map.shards[$0.shard].holders.contains(node.id) }.map(\.state)
        }
    }

    var whatIsMissingInCache: [String] {
        var missing = whatIsMissingInCommits + overfullStores + wrongNames
        if storeUser?.hasFinished == false { missing.append("the store cannot be filled and worked off") }
        for client in cacheClients {
            if let call = client.call {
                let asked = cacheCalls[call]
                missing.append(
                    "client \(client.index) of the cache waits for node \(asked.node): \(asked.action) of "
                        + "\(checkers.cache.keys[asked.key].key)"
                )
            } else if client.nextFinalRead < checkers.cache.keys.count {
                missing.append(
                    "client \(client.index) of the cache cannot read "
                        + "\(checkers.cache.keys[client.nextFinalRead].key) on node \(client.node)"
                )
            }
        }
        for node in nodes where node.condition == .running && !(node.process?.isCacheIdle ?? true) {
            missing.append("the cache of node \(node.index) is not idle")
        }
        return missing
    }

    func checkFinalCache() {
        checkFinalCommits()
        guard !cacheClients.isEmpty else { return }
        let keys = checkers.cache.keys
        var history: [CacheHistoryOperation] = []
        // A write that reached no process cannot have happened, and an outage leaves too many of them for the search.
        for call in cacheCalls where call.hasArrived && checkers.cache.isKept(call.key) {
            if let entry = call.history(keys[call.key].key) { history.append(entry) }
        }
        for number in keys.indices {
            let current = committedCache(of: keys[number].key).current(keys[number].key)
            checkers.cache.checkBackingStore(number, current, &violations)
            // As if somebody read the backing store itself. What has expired may not be removed yet.
            guard checkers.cache.isKept(number), keys[number].kind != .mortal, let current else { continue }
            history.append(
                CacheHistoryOperation(
                    client: cacheClients.count,
                    key: keys[number].key,
                    action: .read,
                    invokedAt: now.nanoseconds + 1,
                    returnedAt: now.nanoseconds + 2,
                    outcome: .value(current.value),
                    version: current.version
                )
            )
        }
        history += checkers.evictions.removals(in: history, client: cacheClients.count + 1, end: now)
        checkers.cache.checkHistory(history, probes: &probes, &violations)
    }
}

extension CacheCallResult {
    init(_ result: CacheResult) {
        switch result {
        case .read(let read):
            self = .read(LineData(value: read.value, version: read.version, remaining: read.remaining), read.state)
        case .written(let answer, let version): self = .written(answer, version)
        case .failed(let problem) where problem.kind == .unknown: self = .failed(.unknown(reason: "\(problem)"))
        case .failed(let problem): self = .failed(.unavailable(reason: "\(problem)"))
        default: invariantFailure("a call about one key was answered \(result)")
        }
    }
}
