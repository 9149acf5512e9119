// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineReplica
import SynclineSimulator

/// A node of the small world has a real coordinator, a router and a requestor for each shard.
struct WorldNode: WorldActor {
    private final class Lines {
        var requestor: CacheRequestor
        /// A requestor cannot be looked into, so all that it was given stands for its state.
        var history = 0

        init(_ requestor: consuming CacheRequestor) { self.requestor = requestor }
    }

    private let index: Int
    private let calls: [CommitWorldPlan.Call]
    private var coordinator: TransactionCoordinator
    private var router: WorldRouter
    private var lines: [Lines] = []
    private var effects = TransactionEffects()
    private var results: [(token: UInt64, result: CacheCallResult)] = []
    /// Scripts have read these values.
    private var seen: [[LineData]?]
    private(set) var outcomes: [SerialOrder.Outcome?]

    init(_ index: Int, _ plan: CommitWorldPlan) {
        var configuration = TransactionConfiguration(origin: UInt64(index + 1), shardCount: 2)
        configuration.plantedTransactionBug = plan.bug
        if plan.calls.contains(where: { $0.kind == .hastyRead }) { configuration.patience = 1 }
        (self.index, calls, coordinator) = (index, plan.calls, TransactionCoordinator(configuration: configuration))
        router = WorldRouter(actor: index, life: 0)
        (seen, outcomes) = (calls.map { _ in nil }, calls.map { _ in nil })
        for _ in 0..<2 {
            var configuration = RequestorConfiguration(origin: 1_000 + UInt64(index))
            configuration.resendInterval = .zero
            var requestor = CacheRequestor(configuration: configuration)
            var effects = RequestorEffects()
            let own = WorldPost.members[index]
            requestor.membership(WorldPost.view, own: own, leaseEnd: .distantFuture, now: WorldPost.now, into: &effects)
            lines.append(Lines(requestor))
        }
    }

    var isIdle: Bool { coordinator.isIdle }

    var fingerprint: Int {
        var hasher = Hasher()
        hasher.reflect((coordinator, router, seen, outcomes, lines.map(\.history)))
        return hasher.finalize()
    }

    mutating func take(_ input: WorldInput, _ post: inout WorldPost) throws {
        let (now, message) = (WorldPost.now, try input.decoded())
        for (token, reply) in router.take(input, message) {
            coordinator.answered(token, reply, now: now, into: &effects)
        }
        if case .cacheNotice(let shard, let envelope) = message {
            let from = WorldPost.members[Int(shard.rawValue)].node
            step(Int(shard.rawValue), input, &post) {
                $0.receive(envelope.notice, from: from, epoch: envelope.epoch, to: envelope.to, now: now, into: &$1)
            }
        }
        if case .start(let number) = input { start(number) }
        for shard in 0..<2 where input == .resend { step(shard, input, &post) { $0.tick(now: now, into: &$1) } }
        if input == .crash {
            coordinator = TransactionCoordinator(configuration: TransactionConfiguration(origin: 99, shardCount: 2))
            router = WorldRouter(actor: index, life: 1)
        }
        while !effects.isEmpty || !results.isEmpty { carryOut(&post) }
        router.flush(&post)
    }

    private mutating func carryOut(_ post: inout WorldPost) {
        let wanted = exchange(&effects, with: TransactionEffects())
        for (key, call) in wanted.calls {
            step(WorldPost.keys.firstIndex(of: key) ?? 0, "\(call)", &post) { requestor, effects in
                guard case .read = call.kind else {
                    return requestor.write(key, call, now: WorldPost.now, into: &effects)
                }
                requestor.read(key, call, now: WorldPost.now, into: &effects)
            }
        }
        for (token, shard, request, _) in wanted.send { router.submit(request, to: shard, token: token) }
        for (token, result) in wanted.completed { completed(Int(token), result) }
        for (token, result) in exchange(&results, with: []) {
            coordinator.completed(token, result, now: WorldPost.now, into: &effects)
        }
    }

    private mutating func step(
        _ shard: Int,
        _ input: some Hashable,
        _ post: inout WorldPost,
        _ body: (inout CacheRequestor, inout RequestorEffects) -> Void
    ) {
        let next = Lines(lines[shard].requestor.clone())
        next.history = [lines[shard].history, input.hashValue].hashValue
        var effects = RequestorEffects()
        body(&next.requestor, &effects)
        lines[shard] = next
        results += effects.completed
        for request in effects.send {
            let (id, own) = (ShardID(UInt16(shard)), WorldPost.members[index])
            post.send(.cacheRequest(id, from: own, next.requestor.epoch, request), to: 2 + shard)
        }
    }

    // MARK: Clients

    private mutating func start(_ number: Int) {
        let keys = calls[number].steps.map { WorldPost.keys[$0.key] }
        switch calls[number].kind {
        case .read, .hastyRead, .script: begin(.consistentRead(keys), number)
        case .heldScript: begin(.hold(keys), number)
        case .transaction: commit(number, through: nil)
        }
    }

    private mutating func begin(_ task: TransactionTask, _ number: Int) {
        let deadline = WorldPost.now + .milliseconds(1_000)
        coordinator.begin(task, token: UInt64(number), deadline: deadline, now: WorldPost.now, into: &effects)
    }

    private mutating func commit(_ number: Int, through hold: TransactionHold?) {
        let steps = calls[number].steps.enumerated().map { place, step in
            let change: [CacheOperation] = step.change == .append ? [.append(SerialOrder.value([number]))] : []
            return TransactionStep(
                WorldPost.keys[step.key],
                if: seen[number]?[place].condition ?? .always,
                [.get] + change
            )
        }
        begin(.commit(CacheTransaction(steps), .replicated, through: hold), number)
    }

    private mutating func completed(_ number: Int, _ result: TransactionResult) {
        switch result {
        case .read(let data) where calls[number].kind != .script:
            outcomes[number] = .done(seen: data.map { SerialOrder.list($0.value) })
        case .read(let data):
            seen[number] = data
            commit(number, through: nil)
        case .held(let hold, let data):
            seen[number] = data
            commit(number, through: hold)
        case .committed(let steps):
            outcomes[number] = .done(seen: seen[number]?.map { SerialOrder.list($0.value) } ?? steps.map(\.seen))
        case .conflict: outcomes[number] = .notDone
        // Nothing here gives a call a reason to fail, so the world counts it as stuck.
        case .refused, .failed: break
        }
    }
}
