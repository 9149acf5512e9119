// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage
import SynclineTelemetry

extension LoopCache {
    var lackOfCollections: CacheFailure? {
        guard loop.backingStore != nil else { return nil }
        return .unsupported(reason: "Syncline has no collections while Redis is its backing store")
    }

    /// Returns why the operation must not be sent to any home.
    func obstacle(to operation: CacheOperation) -> CacheFailure? { operation.isOfCollection ? lackOfCollections : nil }

    func consult(_ question: Consultation, timeout: Interval, completion: @escaping (Finding?) -> Void) {
        let shard = layout.shard(of: question.key.hash)
        guard owner(shard) === loop else {
            let caller = NIOLoopBound(completion, eventLoop: loop.loop)
            return loop.handOver(to: owner(shard)) { [home = loop] owner in
                owner.cache.consult(question, timeout: timeout) { found in
                    owner.handOver(to: home) { _ in caller.value(found) }
                }
            }
        }
        let own = loop.trusted(shard)
        if let whole = own?.replica.state.cache.collection(question.key, at: question.version) {
            loop.context.metrics.cache.collections.replicaLooks.increment()
            return completion(.whole(whole))
        }
        let newest = own.map { $0.replica.state.cache.version(at: $0.replica.state.applied) }
        let isBehind = newest.map { $0.index < question.version.index } ?? false
        askHome(question, isBehind: isBehind, until: clock.now() + timeout, completion: completion)
    }

    /// - Parameter earlier: The pages of the answer that have come.
    private func askHome(
        _ question: Consultation,
        isBehind: Bool = false,
        after earlier: HomeFinding? = nil,
        until deadline: Instant,
        completion: @escaping (Finding?) -> Void
    ) {
        loop.context.metrics.cache.collections.homeLooks.increment()
        let shard = layout.shard(of: question.key.hash)
        loop.submit(.cache(.consult(question, isBehind: isBehind)), to: shard, timeout: deadline.since(clock.now())) {
            guard case .cache(.consulted(let page?)) = $0 else { return completion(nil) }
            var found = earlier ?? page
            if earlier != nil { found.append(page) }
            guard found.hasMore else { return completion(.fromHome(found)) }
            var next = question
            next.copy = found.copy
            next.skipped = found.memberCount
            self.askHome(next, after: found, until: deadline, completion: completion)
        }
    }

    /// Finds the key's stub for a report, and changes no line.
    func findStub(of key: CacheKey, timeout: Interval, completion: @escaping (CacheCollection?) -> Void) {
        guard lackOfCollections == nil else { return completion(nil) }
        loop.submit(.cache(.peek([key], maxBytes: 64 << 10)), to: layout.shard(of: key.hash), timeout: timeout) {
            guard case .cache(.peeked(let found)) = $0 else { return completion(nil) }
            completion(found.first??.collection?.stub)
        }
    }
}
