// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// Each flush in a shard's log needs a call that is open or has no outcome, and each call explains only one,
/// unless keys have moved since its first.
struct FlushRule {
    private struct Flush {
        let call: RedisCall
        let databases: DatabaseSet
        var shards: [Int] = []
        var layout: KeyLayout?
    }

    private var flushes: [Flush] = []

    mutating func noteBegin(of call: RedisCall) {
        switch call.batches[0].steps[0].command.request {
        case .removeAll: flushes.append(Flush(call: call, databases: .all))
        case .clear(let databases): flushes.append(Flush(call: call, databases: databases))
        default: break
        }
    }

    mutating func noteEnd(of call: RedisCall) {
        if CallOutcome(of: call.results[0]) != .unknown { flushes.removeAll { $0.call === call } }
    }

    mutating func noteEntry(
        clearing databases: DatabaseSet,
        in shard: Int,
        after layout: KeyLayout,
        _ violations: inout ViolationLog
    ) {
        let suited = flushes.indices.filter { flushes[$0].databases == databases }
        let first = suited.first { !flushes[$0].shards.contains(shard) }
        guard let place = first ?? suited.first(where: { flushes[$0].layout != layout }) else {
            return violations.report(
                .exactlyOnce,
                "shard \(shard) flushes \(databases.members.map(\.number)), and no call explains it"
            )
        }
        flushes[place].shards.append(shard)
        flushes[place].layout = flushes[place].layout ?? layout
    }
}
