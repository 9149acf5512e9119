// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica

/// What one process of a node has for transactions. Whoever waits here is gone with the process.
final class SimCoordinator {
    /// Requestors and the router answer these tokens here.
    static let tokens: Range<UInt64> = (1 << 60)..<(1 << 61)

    var machine: TransactionCoordinator
    var convoys = ConvoyTable()
    var members = LookupTable<UInt64, ConvoyMember>()
    var tasks = LookupTable<UInt64, (TransactionResult) -> Void>()
    var calls = LookupTable<UInt64, (CacheCallResult) -> Void>()
    var requests = LookupTable<UInt64, (Response) -> Void>()
    private var lastToken = tokens.lowerBound

    init(_ configuration: TransactionConfiguration) { machine = TransactionCoordinator(configuration: configuration) }

    func takeToken() -> UInt64 {
        lastToken += 1
        return lastToken
    }
}

/// The shell's duties around a real coordinator. Answers go through the node's mailbox, so that no machine is stepped
/// while its earlier effects are still being carried out.
extension Simulation {
    func after(_ delay: Interval, _ body: @escaping () -> Void) { queue.schedule(.deferred(body), at: now + delay) }

    /// The node's present process does this in one of its turns, if it lives so long.
    func after(_ delay: Interval, on node: SimNode, _ body: @escaping () -> Void) {
        after(delay) { [unowned self, incarnation = node.incarnation] in
            if node.incarnation == incarnation { post(.deferred(body), to: node) }
        }
    }

    func startCoordinator(_ node: SimNode, origin: UInt64) {
        guard transactions != nil else { return }
        var configuration = TransactionConfiguration(origin: origin, shardCount: swarm.shards)
        #if PLANTED_BUGS
            configuration.plantedTransactionBug = options.plantedTransactionBug
        #endif
        node.cache?.coordinator = SimCoordinator(configuration)
        #if PLANTED_BUGS
            node.cache?.coordinator?.convoys.plantedTransactionBug = options.plantedTransactionBug
        #endif
    }

    func submit(_ task: TransactionTask, _ node: SimNode, then: @escaping (TransactionResult) -> Void) {
        guard let coordinator = node.cache?.coordinator, let timeout = transactions?.swarm.timeout else { return }
        let token = coordinator.takeToken()
        coordinator.tasks[token] = then
        coordinate(node) { $0.begin(task, token: token, deadline: $1 + timeout, now: $1, into: &$2) }
    }

    func coordinate(_ node: SimNode, _ body: (inout TransactionCoordinator, Instant, inout TransactionEffects) -> Void)
    {
        guard let coordinator = node.cache?.coordinator else { return }
        var effects = TransactionEffects()
        let isKnown = firstMap == nil || node.member.map?.level ?? 1 >= ClusterMap.transactionLevel
        coordinator.machine.reach = isKnown ? .full : .oneKey
        body(&coordinator.machine, node.clock.local(now), &effects)
        for (key, wanted) in effects.calls {
            call(wanted.kind, key, node, deadline: wanted.deadline) { [unowned self] result in
                coordinate(node) { $0.completed(wanted.token, result, now: $1, into: &$2) }
            }
        }
        for (token, shard, request, timeout) in effects.send {
            send(request, to: shard, node, timeout: timeout) { [unowned self] reply in
                coordinate(node) { $0.answered(token, reply, now: $1, into: &$2) }
            }
        }
        for (token, result) in effects.completed {
            guard let then = coordinator.tasks.removeValue(forKey: token) else {
                return violations.report(.replies, "node \(node.index) answers a task twice: \(result)")
            }
            post(.deferred { then(result) }, to: node)
        }
    }

    /// A leader tells other shards of its decisions, and asks them for theirs.
    func sendTransactionRequests(_ effects: ReplicaEffects, _ node: SimNode, _ from: ShardID) {
        for (shard, request) in effects.transactionRequests {
            send(request, to: shard, node, timeout: nil) { [unowned self] reply in
                step(.cache(.outgoing(shard, request, reply)), node, Int(from.rawValue), node.clock.local(now))
            }
        }
    }

    private func send(
        _ request: TransactionRequest,
        to shard: ShardID,
        _ node: SimNode,
        timeout: Interval?,
        then: @escaping (TransactionReply) -> Void
    ) {
        guard let delay = stall(before: request, to: shard) else {
            return sendNow(request, to: shard, node, timeout: timeout, then: then)
        }
        after(delay, on: node) { [unowned self] in sendNow(request, to: shard, node, timeout: timeout, then: then) }
    }

    private func sendNow(
        _ request: TransactionRequest,
        to shard: ShardID,
        _ node: SimNode,
        timeout: Interval?,
        then: @escaping (TransactionReply) -> Void
    ) {
        note(node.index, "asks shard \(shard): \(request)")
        ambush(request, to: Int(shard.rawValue), from: node)
        route(.commit(request), to: shard, node, timeout: timeout) { [unowned self] response in
            let reply = TransactionReply(response)
            note(node.index, "hears of \(request.id) from shard \(shard): \(reply)")
            if reply == .answer(.crowded) { probes.hit(.commitCrowded) }
            if reply == .answer(.committed) { probes.hit(.commitOutcomeTold) }
            if reply == .answer(.refused(.backingStoreDown)) { probes.hit(.commitWithoutRedis) }
            then(reply)
        }
    }

    func route(
        _ request: Request,
        to shard: ShardID,
        _ node: SimNode,
        timeout: Interval?,
        then: @escaping (Response) -> Void
    ) {
        guard let coordinator = node.cache?.coordinator else { return }
        let (token, local) = (coordinator.takeToken(), node.clock.local(now))
        coordinator.requests[token] = then
        let caller = CallerToken(token)
        node.router?.submit(request, to: shard, caller: caller, timeout: timeout, now: local, into: &node.routerEffects)
    }

    func call(
        _ kind: CacheCall.Kind,
        _ key: CacheKey,
        _ node: SimNode,
        deadline: Instant,
        then: @escaping (CacheCallResult) -> Void
    ) {
        guard let cache = node.cache, let coordinator = cache.coordinator else { return }
        let (call, local) = (
            CacheCall(token: coordinator.takeToken(), kind: kind, deadline: deadline), node.clock.local(now)
        )
        coordinator.calls[call.token] = then
        step(cache.stripe(key), node, local) { requestor, effects in
            guard case .read = kind else { return requestor.write(key, call, now: local, into: &effects) }
            requestor.read(key, call, now: local, into: &effects)
        }
    }

    func commitCallCompleted(_ token: UInt64, _ result: CacheCallResult, _ node: SimNode) {
        guard let then = node.cache?.coordinator?.calls.removeValue(forKey: token) else { return }
        post(.deferred { then(result) }, to: node)
    }

    func commitRequestAnswered(_ caller: CallerToken, _ response: Response, _ node: SimNode) {
        guard let then = node.cache?.coordinator?.requests.removeValue(forKey: caller.rawValue) else { return }
        post(.deferred { then(response) }, to: node)
    }
}
