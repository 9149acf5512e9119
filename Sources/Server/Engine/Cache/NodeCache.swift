// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclinePrimitives
import SynclineSettings

/// Holds a node's lines of one shard. Its messages are handled on the shard's loop; hits come from any loop, hence
/// the lock.
final class CacheStripe: Sendable {
    let shard: ShardID
    let requestor: Mutex<CacheRequestor>

    init(shard: ShardID, configuration: RequestorConfiguration) {
        self.shard = shard
        requestor = Mutex(CacheRequestor(configuration: configuration))
    }
}

/// The node's cache, shared by its loops.
package final class NodeCache: Sendable {
    let stripes: [CacheStripe]
    let rules: DurabilityRules
    let limitBytes: Int
    let journal: CacheJournal
    /// Counts uses of lines: decides which was used least recently, over all stripes.
    let clock = Atomic<UInt64>(1)
    let planner: Mutex<EvictionPlanner>
    /// Connections that keep copies, on all loops.
    let trackers = Atomic<Int>(0)
    /// The prefixes that the connections of each loop follow.
    let followed = Mutex<[Int: [[UInt8]]]>([:])
    private let isClosing = Atomic<Bool>(false)
    let leaseLosses = Atomic<UInt64>(0)

    init(_ settings: Settings, journal: CacheJournal) {
        self.journal = journal
        rules = settings.cacheRules
        limitBytes = settings.cacheBytes
        let policy = settings.cacheEviction
        var configuration = RequestorConfiguration(origin: .random(in: 1 ... .max), policy: policy)
        configuration.storePolicies = settings.cacheStorePolicies
        configuration.flushInterval = settings.cacheFlush
        configuration.resendInterval = .milliseconds(500)
        stripes = (0..<settings.shards).map { CacheStripe(shard: ShardID(UInt16($0)), configuration: configuration) }
        planner = Mutex(EvictionPlanner(policy: policy, tables: settings.shards, limitBytes: limitBytes))
    }

    func stripe(_ hash: UInt64) -> CacheStripe {
        stripes[Int(CacheKey.shard(hash: hash, count: stripes.count).rawValue)]
    }

    /// From now on every write goes through the log: what is only in this node's lines is about to be flushed.
    package func beginClosing() { isClosing.store(true, ordering: .sequentiallyConsistent) }

    /// - Parameter asked: what the writer says, if anything.
    func durability(_ asked: CacheDurability?, of key: UnsafeRawBufferPointer) -> CacheDurability {
        let durability = asked ?? rules.durability(of: key)
        if isClosing.load(ordering: .relaxed) { return durability == .through ? .through : .replicated }
        // When the journal takes nothing, the write is carried out as what promises more.
        return durability == .local && !journal.isTaking ? .replicated : durability
    }

    func durability(_ asked: CacheDurability?, of key: CacheKey) -> CacheDurability {
        key.bytes.withUnsafeBytes { durability(asked, of: $0) }
    }

    func nextTick() -> UInt64 { clock.wrappingAdd(1, ordering: .relaxed).newValue }
}
