// SPDX-License-Identifier: Apache-2.0
import SynclineLockCore
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// The watches of one loop's connections, by shard. Each shard's events come from one replica: this node's own if it is
/// a voter, and otherwise another's, which is asked again and again, since it forgets after a while. A learner is never
/// the source, because it replays what happened long ago.
struct WatchTable {
    fileprivate struct Watch {
        /// The watched shard, or nil in a watch of every namespace.
        var shard: ShardID?
        var namespace: Name
        /// Empty: every name.
        var names: Set<Name>
        var sink: (LockEvent) -> Void
    }

    static let renewalInterval = Interval.milliseconds(5_000)

    private var watches: [WatchHandle: Watch] = [:]
    private var shards: [ShardID: Int] = [:]
    /// While the source changes, the one before is still heard until the other has spoken.
    private var sources: [ShardID: (node: NodeID, before: NodeID?)] = [:]
    private var nextHandle: UInt64 = 1
    private var renewAt = Instant.zero

    mutating func add(
        namespace: Name,
        names: [Name],
        shard: ShardID?,
        sink: @escaping (LockEvent) -> Void,
        _ loop: ShardLoop
    ) -> WatchHandle {
        let handle = WatchHandle(nextHandle)
        nextHandle += 1
        watches[handle] = Watch(shard: shard, namespace: namespace, names: Set(names), sink: sink)
        loop.context.watchersChanged(by: 1)
        for shard in Self.covered(by: shard, loop) {
            shards[shard, default: 0] += 1
            subscribe(shard, loop)
        }
        return handle
    }

    mutating func remove(_ handle: WatchHandle, _ loop: ShardLoop) {
        guard let watch = watches.removeValue(forKey: handle) else { return }
        loop.context.watchersChanged(by: -1)
        for shard in Self.covered(by: watch.shard, loop) {
            shards[shard, default: 1] -= 1
            if shards[shard] == 0 { (shards[shard], sources[shard]) = (nil, nil) }
        }
    }

    private static func covered(by shard: ShardID?, _ loop: ShardLoop) -> [ShardID] {
        shard.map { [$0] } ?? loop.map.shardIDs
    }

    mutating func tick(_ loop: ShardLoop) {
        guard !shards.isEmpty else { return }
        let now = loop.clock.now()
        guard now >= renewAt else { return }
        renewAt = now + Self.renewalInterval
        for shard in shards.keys.sorted() { subscribe(shard, loop) }
    }

    /// The map or a link has changed, so the next tick chooses the sources again.
    static func review(on loop: ShardLoop) { loop.watches.renewAt = .zero }

    mutating func takes(_ shard: ShardID, from node: NodeID) -> Bool {
        guard let source = sources[shard] else { return false }
        if source.node == node, source.before != nil { sources[shard]?.before = nil }
        return source.node == node || source.before == node
    }

    func deliver(_ events: [LockEvent], of shard: ShardID) {
        for watch in watches.values where watch.shard ?? shard == shard {
            for event in events where watch.wants(event) { watch.sink(event) }
        }
    }

    private mutating func subscribe(_ shard: ShardID, _ loop: ShardLoop) {
        let (placed, own, known) = (loop.map[shard], loop.context.node, sources[shard]?.node)
        let able = placed.voters.filter { $0 == own || loop.peerVersions[$0] != nil }
        let staying = able.filter(placed.holders.contains)
        let wanted = [known, own, loop.router.leader(of: shard)].compactMap { $0 }
        guard let source = wanted.first(where: staying.contains) ?? staying.first ?? able.first else { return }
        if source != known { sources[shard] = (source, known) }
        guard source != own else { return }
        loop.enqueue(.watch(shard, true), to: source)
        loop.scheduleTurn()
    }
}

extension WatchTable.Watch {
    private func covers(_ other: Name) -> Bool { shard == nil || other == namespace }

    fileprivate func wants(_ event: LockEvent) -> Bool {
        switch event {
        case .granted(let namespace, let name, _, _, _), .released(let namespace, let name, _),
            .queued(let namespace, let name, _, _), .broken(let namespace, let name, _):
            covers(namespace) && (names.isEmpty || names.contains(name))
        case .deadlock(let namespace, let cycle, _):
            covers(namespace) && (names.isEmpty || cycle.contains { names.contains($0.name) })
        case .sessionOpened(let session), .sessionEnded(let session, _):
            names.isEmpty && covers(session.namespace)
        }
    }
}
