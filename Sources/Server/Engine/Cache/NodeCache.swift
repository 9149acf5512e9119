// SPDX-License-Identifier: Apache-2.0
package import Synchronization
package import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// Holds a node's lines of one shard. Its messages are handled on the shard's loop; hits come from any loop, hence
/// the lock.
package final class CacheStripe: Sendable {
    let shard: ShardID
    package let requestor: Mutex<CacheRequestor>

    init(shard: ShardID, configuration: RequestorConfiguration) {
        self.shard = shard
        requestor = Mutex(CacheRequestor(configuration: configuration))
    }
}

/// The node's cache, shared by its loops.
package final class NodeCache: Sendable {
    package let stripes: [CacheStripe]
    let rules: DurabilityRules
    let limitBytes: Int
    let needsUses: Bool
    let journal: CacheJournal
    /// Counts uses of lines: decides which was used least recently, over all stripes.
    let uses = Atomic<UInt64>(1)
    let planner: Mutex<EvictionPlanner>
    let census: Mutex<StoreCensus>
    /// Connections that keep copies, on all loops.
    let trackers = Atomic<Int>(0)
    /// The prefixes that the connections of each loop follow.
    let followed = Mutex(OrderedMap<Int, [[UInt8]]>())
    /// The number of pops whose members are on their way back.
    let restorations = Atomic(0)
    /// The number of transactions with pops whose outcome is not known yet.
    let committingPops = Atomic<Int>(0)
    private let isClosing = Atomic<Bool>(false)
    let leaseLosses = Atomic<UInt64>(0)

    init(_ configuration: EngineConfiguration.Cache, shards: Int, origin: UInt64, journal: CacheJournal) {
        self.journal = journal
        rules = configuration.rules
        needsUses = configuration.requestor.storePolicies.needsUses
        limitBytes = configuration.limitBytes
        var requestor = configuration.requestor
        requestor.origin = origin
        stripes = (0..<shards).map { CacheStripe(shard: ShardID(UInt16($0)), configuration: requestor) }
        census = Mutex(StoreCensus(holders: Array(repeating: [], count: shards)))
        planner = Mutex(EvictionPlanner(policy: requestor.policy, tables: shards, limitBytes: limitBytes))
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

    func nextTick() -> UInt64 { uses.wrappingAdd(1, ordering: .relaxed).newValue }
}
