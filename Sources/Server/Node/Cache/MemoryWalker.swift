import BackingStore
// SPDX-License-Identifier: Apache-2.0
import CacheCore
import Primitives
import Replica

/// A page of the keys that Redis has of a shard, or their number: of those that the state does not hold.
final class MemoryWalker: Sendable {
    private static let pageCount = 1_000

    private let loop: ShardLoop
    private let shard: ShardID
    private let epoch: UInt64
    private let walk: BackingStoreWalk

    init(_ loop: ShardLoop, _ shard: ShardID, _ epoch: UInt64, _ walk: BackingStoreWalk) {
        self.loop = loop
        self.shard = shard
        self.epoch = epoch
        self.walk = walk
    }

    func begin(_ owner: LoopMemory) {
        switch walk.kind {
        case .count: count(owner, nil, 0)
        case .scan(let number, let count):
            // What stands there from before a FLUSHALL is not named; what has been written since is still held.
            guard owner.state(shard)?.isBackingStoreToClear != true else { return end(owner, .page([], next: 0)) }
            let cursor = owner.walks.cursor(number, of: shard)
            owner.memory.scan(shard, cursor: cursor, count: count) { [self] result in
                loop.later(shard, epoch) { found in
                    switch result {
                    case .success(let page):
                        let next = page.next.map { found.owner.walks.number(of: $0, in: self.shard) } ?? 0
                        self.end(found.owner, .page(page.keys, next: next))
                    case .failure(let error): self.end(found.owner, .failed(reason: "Redis: \(error)"))
                    }
                }
            }
        }
    }

    /// Exact while nothing changes; a key that SCAN names twice is counted twice.
    private func count(_ owner: LoopMemory, _ cursor: MemoryCursor?, _ sum: UInt64) {
        guard let state = owner.state(shard), !state.isBackingStoreToClear else { return end(owner, .count(0)) }
        owner.memory.scan(shard, cursor: cursor, count: Self.pageCount) { [self] result in
            loop.later(shard, epoch) { found in
                switch result {
                case .failure(let error): self.end(found.owner, .failed(reason: "Redis: \(error)"))
                case .success(let page):
                    guard let state = found.owner.state(self.shard) else { return }
                    let sum = sum + UInt64(page.keys.count { !state.holds($0) })
                    if let next = page.next {
                        self.count(found.owner, next, sum)
                    } else {
                        self.end(found.owner, .count(sum))
                    }
                }
            }
        }
    }

    private func end(_ owner: LoopMemory, _ result: BackingStoreWalk.Result) {
        owner.step(shard, .walked(walk, result))
    }
}
