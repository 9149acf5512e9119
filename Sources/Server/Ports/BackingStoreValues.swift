// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclinePrimitives

package struct BackingStoreEntry: Sendable, Equatable {
    package var value: [UInt8]
    package var version: CacheVersion
    /// The milliseconds from the store's answer until the value expires, or nil if it never does.
    package var remaining: UInt64?

    package init(value: [UInt8], version: CacheVersion, remaining: UInt64? = nil) {
        self.value = value
        self.version = version
        self.remaining = remaining
    }
}

package struct BackingStoreWrite: Sendable, Equatable {
    package var key: CacheKey
    package var version: CacheVersion
    /// A nil value deletes the key.
    package var value: [UInt8]?
    /// The milliseconds until the value expires, or nil if it never does. Zero deletes the key.
    package var remaining: UInt64?

    package init(key: CacheKey, version: CacheVersion, value: [UInt8]?, remaining: UInt64? = nil) {
        self.key = key
        self.version = version
        self.value = value
        self.remaining = remaining
    }
}

package struct BackingStoreFence: Sendable, Equatable {
    /// The epoch before; nil: there was none. Nil or lower than an epoch that this cluster had: data was lost.
    package var previous: UInt64?
    /// The identifier of the server's data (see `RedisConnection.Info`). It is empty if the server does not say.
    package var dataID: String

    package init(previous: UInt64?, dataID: String) {
        self.previous = previous
        self.dataID = dataID
    }
}

package struct BackingStorePage: Sendable, Equatable {
    package var keys: [CacheKey]
    /// The cursor of the next page, or nil on the last page.
    package var next: BackingStoreCursor?

    package init(keys: [CacheKey], next: BackingStoreCursor?) {
        self.keys = keys
        self.next = next
    }
}

/// Where a walk stands.
package struct BackingStoreCursor: Sendable, Equatable {
    /// A position that the server chooses. It may be any number.
    package var position: UInt64
    /// The process whose position it is. Another one numbers its keys differently, so there the walk begins anew.
    package var runID: String?

    package init(position: UInt64, runID: String?) {
        self.position = position
        self.runID = runID
    }
}

/// Shards for which the backing store may no longer have what it had acknowledged.
package struct BackingStoreLoss: Sendable, Equatable {
    package enum Cause: Sendable, Equatable {
        /// The fence is gone or lower than this home raised it: what was written is gone too. Everything fails with
        /// `.lost` until the fence is raised anew.
        case emptied
        /// Another process answers for the shard, restarted or promoted, or the same one after it was a replica, and
        /// the fence stands: it may lack the last writes before the change, as far as its persistence or replication
        /// lagged behind.
        case restarted
    }

    package var shards: [ShardID]
    package var cause: Cause

    package init(shards: [ShardID], cause: Cause) {
        self.shards = shards
        self.cause = cause
    }
}
