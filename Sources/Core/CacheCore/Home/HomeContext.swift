// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What stands around a step of a home.
package struct HomeContext {
    let store: CacheStore
    let transactions: TransactionLedger
    package let now: Instant
    /// Cluster time of the shard, in milliseconds.
    package let stamp: UInt64
    /// The date at which that stood at zero.
    let dateOrigin: UInt64
    /// What a node's store may hold in bytes, by this node's setting.
    package let maxBytes: Int
    let room: StoreRoom
    /// Whether a disk has just filled, on which a snapshot may be about to make room.
    let awaitsDisk: Bool
    /// What may wait to be written back.
    package let maxDirtyBytes: Int
    /// Whether some keys may be evicted.
    let evicts: Bool
    /// Whether other nodes vote in the shard.
    let hasPeers: Bool
    /// The index of the version of the last entry that was applied.
    let index: UInt64
    /// That of the log's next entry.
    let nextIndex: UInt64
    /// Whether the rules and the disk let the home run requests itself, and log their effects.
    let takesWriteSets: Bool

    package init(
        store: CacheStore,
        transactions: TransactionLedger = TransactionLedger(),
        now: Instant,
        stamp: UInt64,
        dateOrigin: UInt64 = 0,
        maxBytes: Int = .max,
        room: StoreRoom = StoreRoom(),
        awaitsDisk: Bool = false,
        maxDirtyBytes: Int = .max,
        hasPeers: Bool = false,
        index: UInt64 = 0,
        nextIndex: UInt64 = 0,
        takesWriteSets: Bool = false
    ) {
        self.nextIndex = nextIndex
        self.takesWriteSets = takesWriteSets && !store.isWrittenBack
        self.store = store
        self.transactions = transactions
        self.now = now
        self.stamp = stamp
        self.dateOrigin = dateOrigin
        self.maxBytes = maxBytes
        self.room = room
        self.awaitsDisk = awaitsDisk
        self.maxDirtyBytes = maxDirtyBytes
        self.evicts = store.policies.evicts
        self.index = index
        self.hasPeers = hasPeers
    }

    /// What a line operation remembers of the value that it began with: the state may release it meanwhile.
    func memo(_ key: CacheKey, _ current: CacheCurrent) -> CacheCurrent? {
        store.isWrittenBack || !store.holds(key) ? current : nil
    }

    /// What goes into the log with an operation that needs to know what stands under the key: what the state may have
    /// released by the time that it is carried out, since the backing store has it.
    func base(_ key: CacheKey, _ current: CacheCurrent) -> CacheCurrent? {
        guard store.isWrittenBack else { return store.holds(key) ? nil : current }
        return store.entry(key, hash: key.hash)?.isDirty == true ? nil : current
    }
}
