// SPDX-License-Identifier: Apache-2.0
import Logging
package import NIOCore
package import SynclineCacheCore
package import SynclinePorts
import SynclinePrimitives
import SynclineReplica
package import SynclineSecrets
import SynclineTelemetry

extension NodeContext {

    /// The port of a loop's cache, which knows nothing of encryption. Call it on that loop.
    package func cachePort(on loop: any EventLoop) -> any CachePort {
        port(on: loop).cache
    }

    /// The loop that handles the node's line of a key.
    package func owner(of key: CacheKey) -> any EventLoop {
        loop(ofShard: CacheKey.shard(hash: key.hash, count: shardCount)).loop
    }

    /// The loop of each shard, or nil if the node has one loop.
    package var shardLoops: [any EventLoop]? {
        loops.count > 1 ? (0..<shardCount).map { loop(ofShard: ShardID(UInt16($0))).loop } : nil
    }

    /// Tells the peers and the audit trail of the keys that the cipher has now.
    package func announce(_ cipher: ValueCipher) {
        noteSeals(cipher.uses.map(EncryptionClaim.init), of: node)
        loops[0].post(.perform { loop in for peer in loop.peerVersions.keys { loop.tellSeals(to: peer) } })
        let ring = cipher.ring
        audit.notice("the node took its cache keys", metadata: ["ids": "\(ring.ids.joined(separator: ", "))"])
        guard ring.allowsPlain else { return }
        log.warning("cache-keys has a `plain` line, so values under sealed prefixes may be stored unsealed")
    }
}
