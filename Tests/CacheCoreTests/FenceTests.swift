// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("Fences of keys")
struct FenceTests {
    private var state = CacheState(isWrittenBack: false)
    private var index: UInt64 = 0

    private mutating func write(_ name: String, token: UInt64, losses: UInt64) -> CacheAnswer? {
        let set = CacheOperation.set(value: [1], expiry: .never, condition: .always, wantsOld: false)
        let payload = WritePayload(set, token: token, witness: FenceWitness(shard: .system, losses: losses))
        var effects = CacheEffects()
        index += 1
        let response = state.apply(.write(CacheKey(name), payload), index: LogIndex(index), stamp: 1, into: &effects)
        return if case .written(let answer, _, _) = response { answer } else { nil }
    }

    @Test("a stale holder's write is not taken although the key's fence is forgotten")
    mutating func forgotten() {
        state.follow(.newest)
        let before = [write("a", token: 6, losses: 1), write("a", token: 5, losses: 1)]
        #expect(before == [.done, .refused(.fenced)])
        for number in 0..<CacheState.maxFences { _ = state.raiseFence(CacheKey("b\(number)"), 7) }
        #expect(state.fence(of: CacheKey("a")) == nil && state.fences.count < CacheState.maxFences)
        let after = [write("a", token: 5, losses: 1), write("a", token: 6, losses: 2)]
        #expect(after == [.fenceUnknown(losses: 2), .done])
    }
}
