// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
package import SynclineCacheCore
import SynclinePlacementCore
package import SynclinePorts
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// The node's last search for its largest keys, which all who ask share.
struct SizeSearch: Sendable {
    fileprivate var task: Task<LargestKeys, Never>?
    fileprivate var staleAt = Instant.zero
}

extension NodeAdministrator {
    private static let keysPerStep = 2_048
    /// A result is used for this many times as long as its search took, so a dashboard cannot keep the node busy.
    private static let restFactor: UInt64 = 20

    package func largestKeys() async -> (found: LargestKeys, silentNodes: [String]) {
        let members = members(of: context.map)
        let answers: [NodeID: LargestKeys] = await ask(
            members.filter(\.status.isConnected).map { ($0.id, .largestKeys) }
        )
        var found = LargestKeys.vacant
        for answer in members.compactMap({ answers[$0.id] }) { found.add(answer) }
        return (found, members.filter { answers[$0.id] == nil }.map(\.status.name))
    }

    func largestOwnKeys() async -> LargestKeys {
        let began = context.clock.now()
        let task = sizeSearch.withLock { search in
            if let task = search.task, began < search.staleAt { return task }
            let task = Task {
                var found = LargestKeys.vacant
                for shard in context.board.led { found.add(await walk(shard)) }
                let now = context.clock.now()
                let rest = Interval.milliseconds(now.since(began).milliseconds * Self.restFactor)
                sizeSearch.withLock { $0.staleAt = now + rest }
                return found
            }
            search = SizeSearch(task: task, staleAt: .distantFuture)
            return task
        }
        return await task.value
    }

    /// Each step is a task of its own on the shard's loop, so that other work goes on between them.
    private func walk(_ shard: ShardID) async -> LargestKeys {
        let loop = context.loop(ofShard: shard)
        var walk = SizeWalk()
        while !walk.hasEnded {
            let step = loop.loop.submit { [walk] () -> SizeWalk? in
                guard let hosted = loop.trusted(shard) else { return nil }
                var next = walk
                let now = hosted.isLeader ? hosted.replica.cacheStamp(loop.clock.now()) : hosted.replica.state.stamp
                next.advance(in: hosted.replica.state.cache, by: Self.keysPerStep, now: now)
                return next
            }
            guard let next = try? await step.get() else { break }
            walk = next
        }
        return walk.found
    }

    package func askPeers(_ question: [UInt8], completion: @escaping @Sendable ([PeerAnswer]) -> Void) {
        let first = context.loops[0].loop
        let answers = members(of: context.map).filter { !$0.status.isSelf }.map { id, member in
            let promise = first.makePromise(of: [UInt8].self)
            if member.isConnected {
                context.ask(id, .activity(question)) { promise.succeed($0) }
            } else {
                promise.succeed([])
            }
            return promise.futureResult.map { PeerAnswer(node: member.name, payload: $0) }
        }
        EventLoopFuture.whenAllSucceed(answers, on: first).whenSuccess(completion)
    }

    package func awaitPeers(
        _ question: [UInt8],
        among names: Set<String>?,
        completion: @escaping @Sendable ([PeerAnswer]) -> Void
    ) {
        let peers = members(of: context.map).filter { !$0.status.isSelf && names?.contains($0.status.name) != false }
        let answers = peers.map { id, member in
            context.insist(on: .activity(question), at: id).map {
                $0.map { PeerAnswer(node: member.name, payload: $0) }
            }
        }
        EventLoopFuture.whenAllSucceed(answers, on: context.loops[0].loop).whenSuccess {
            completion($0.compactMap(\.self))
        }
    }
}
