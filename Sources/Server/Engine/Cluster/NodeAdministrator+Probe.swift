// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineLockCore
import SynclinePlacementCore
package import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

extension NodeAdministrator {
    package func probe() async -> [ShardProbe] {
        let trials = Self.unusedKeys(shards: context.map.shards.count).map { shard, key in
            let loop = context.loop(ofShard: shard)
            return loop.loop.flatSubmit { loop.probe(shard, reading: key) }
        }
        return (try? await EventLoopFuture.whenAllSucceed(trials, on: context.loops[0].loop).get()) ?? []
    }

    /// Returns a key for each slot. No node has a copy of it, so a read goes to the leader and to the backing store.
    private static func unusedKeys(shards: Int) -> [(key: ShardID, value: CacheKey)] {
        var keys: [ShardID: CacheKey] = [:]
        while keys.count < shards {
            let key = CacheKey(Array("syncline:probe:\(UInt64.random(in: .min ... .max))".utf8))
            keys[CacheKey.shard(hash: key.hash, count: shards)] = key
        }
        return keys.sorted { $0.key < $1.key }
    }
}

extension ShardLoop {
    fileprivate func probe(_ shard: ShardID, reading key: CacheKey) -> EventLoopFuture<ShardProbe> {
        let began = context.clock.now()
        return tryCommit(in: shard).and(tryRead(of: key)).map { commit, read in
            let duration = self.clock.now().since(began)
            return ShardProbe(shard: shard, milliseconds: duration.milliseconds, error: (commit ?? read)?.description)
        }
    }

    /// Cancels a wait that cannot exist, which leaders of every version put into the log.
    private func tryCommit(in shard: ShardID) -> EventLoopFuture<CacheFailure?> {
        let promise = loop.makePromise(of: CacheFailure?.self)
        submit(.lock(.cancel(.internal)), to: shard, timeout: ShardProbe.timeout) { response in
            if case .lock = response { promise.succeed(nil) } else { promise.succeed(CacheFailure(response)) }
        }
        return promise.futureResult
    }

    private func tryRead(of key: CacheKey) -> EventLoopFuture<CacheFailure?> {
        let cache = cache
        let promise = loop.makePromise(of: CacheFailure?.self)
        cache.call(key, .read, until: context.clock.now() + ShardProbe.timeout) { result in
            let stripe = cache.stripe(key.hash)
            cache.owner(stripe.shard).post(.perform { $0.cache.step(stripe) { $0.discard(key, into: &$1) } })
            if case .failed(let failure) = result {
                promise.succeed(CacheFailure(failure))
            } else {
                promise.succeed(nil)
            }
        }
        return promise.futureResult
    }
}
