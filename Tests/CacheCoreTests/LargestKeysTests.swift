// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("The largest keys")
struct LargestKeysTests {
    private func walk(_ state: CacheState, now: UInt64) -> (found: LargestKeys, steps: Int) {
        var walk = SizeWalk()
        var steps = 0
        while !walk.hasEnded {
            walk.advance(in: state, by: 50, now: now)
            steps += 1
        }
        return (walk.found, steps)
    }

    @Test("a walk in short steps keeps the biggest of all databases, and none that has lapsed")
    func biggest() {
        var state = CacheState(isWrittenBack: false)
        func key(_ number: Int) -> CacheKey { CacheKey("k\(1_000 + number)", in: number % 3 + 1) }
        for number in 0..<500 {
            let effect = CacheEffect.store([UInt8](repeating: 0, count: number), expiresAt: number == 499 ? 5 : 0)
            state.store.apply(effect, to: key(number), hash: key(number).hash, at: CacheVersion(index: 1))
        }
        let (found, steps) = walk(state, now: 5)
        #expect(found.big.map(\.key) == (399...498).reversed().map(key) && found.long.isEmpty && steps >= 10)
        var merged = found
        merged.add(walk(state, now: 4).found)
        #expect(merged.big.map(\.key) == (400...499).reversed().map(key))
    }
}
