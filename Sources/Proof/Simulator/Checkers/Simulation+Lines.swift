// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclineEngine
import SynclinePrimitives

extension SimProcess {
    var keeper: LeaseKeeper? { engine?.context.loops[0].cache.lease.keeper }

    var isCacheIdle: Bool { engine?.context.cache.stripes.allSatisfy { $0.requestor.withLock { $0.isIdle } } ?? true }

    /// Calls `body` with the line from which a read would be answered now, if there is one.
    func withLine(of key: CacheKey, hash: UInt64, _ body: (LineState, CacheVersion, UnsafeRawBufferPointer?) -> Void) {
        // A read would first notice that the machine has paused.
        guard let context = engine?.context, pausesBeforeResume != context.pauses.load(ordering: .relaxed) else {
            return
        }
        let now = localTime
        context.loops[0].cache.stripe(hash).requestor.withLock { requestor in
            guard let slot = key.bytes.withUnsafeBytes({ requestor.hit(hash, $0, now: now) }) else { return }
            let value = requestor.lines.exists(slot) ? requestor.lines.value(slot) : nil
            body(requestor.lines.state(slot), requestor.lines.version(slot), value)
        }
    }

    /// Whether the node may have written the key without the log.
    func mayOwn(_ key: CacheKey) -> Bool {
        guard let context = engine?.context else { return false }
        return context.loops.contains { $0.cache.strays.contains { $0.key == key } }
            || context.cache.stripes.contains { stripe in
                stripe.requestor.withLock { requestor in
                    let isOwned = requestor.lines.find(key).map { requestor.lines.state($0) != .shared } ?? false
                    return isOwned || requestor.isWriting(key)
                }
            }
    }
}

extension Simulation {
    /// Checks every line that a read could be answered from now, on each node by its own clock.
    func checkLines(_ shard: ShardID) {
        for (number, key) in checkers.cache.keys.enumerated() where checkers.slots.layout.shard(of: key.hash) == shard {
            checkers.cache.beginLines()
            for node in nodes {
                node.process?.withLine(of: key.key, hash: key.hash) { state, version, value in
                    let line = CacheModel.Line(
                        node: node.index,
                        state: state,
                        version: version,
                        exists: value != nil,
                        valueHash: value.map(StableHash.bytes) ?? 0
                    )
                    checkers.cache.add(line, number, &violations)
                }
            }
        }
    }

    /// The log says that a member is gone. Its node may be stopped and not know it.
    func cacheMemberRemoved(_ member: CacheMember) {
        guard let process = positions[member.node].flatMap({ nodes[$0].process }) else { return }
        if process.keeper?.own(now: process.localTime) == member { probes.hit(.cacheRemovedEarly) }
        if process.keeper?.member == member { losesLines(process) }
    }

    /// What the node has written without the log, and not written back, is lost or comes back late.
    func losesLines(_ process: SimProcess) {
        for (number, key) in checkers.cache.keys.enumerated() where !key.durability.isLogged && process.mayOwn(key.key)
        {
            checkers.cache.losesOwner(of: number)
        }
        guard let transactions else { return }
        for (number, key) in transactions.keys.enumerated() where !key.durability.isLogged && process.mayOwn(key.key) {
            transactions.order.giveUpOrder(of: number)
        }
    }
}
