// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore
@testable import SynclineCollectionCore

@Suite("A replica's collections")
struct CollectionStateTests {
    private let key = CacheKey("k")
    private var state = CacheState(isWrittenBack: false)
    private var index: UInt64 = 0

    @discardableResult
    private mutating func apply(_ action: CollectionOperation.Action, at stamp: UInt64 = 1) -> CacheEffects {
        write(.collection(CollectionOperation(.set, action)), at: stamp)
    }

    private mutating func write(_ operation: CacheOperation, at stamp: UInt64) -> CacheEffects {
        var effects = CacheEffects()
        index += 1
        _ = state.apply(.write(key, WritePayload(operation)), index: LogIndex(index), stamp: stamp, into: &effects)
        return effects
    }

    private var root: UnsafeRawPointer? {
        state.current(key)?.collection?.value.items.root.children.withUnsafeBytes { $0.baseAddress }
    }

    @Test("a large collection that is emptied or has expired leaves for another thread", arguments: [false, true])
    mutating func discarded(hasExpired: Bool) {
        apply(.put([Member(name: Array(repeating: 0, count: 2 << 20))], replaces: false))
        _ = write(.expire(.after(5), condition: .always, wantsValue: false), at: 1)
        let effects =
            hasExpired
            ? apply(.put([Member(name: [1])], replaces: false), at: 9) : apply(.sample(count: .max, .removing, seed: 0))
        #expect(effects.discarded.contains { ($0 as? CacheCollection)?.carriedBytes ?? 0 > 2 << 20 })
    }

    @Test("a write copies no path of a tree unless a snapshot shares that")
    mutating func inPlace() {
        let names = (0..<600).map { Array(String($0).utf8) }
        apply(.put(names.map { Member(name: $0) }, replaces: false))
        let before = root
        apply(.delete([names[0]]))
        #expect(root == before)
        let snapshot = state
        // The second time changes nothing.
        for _ in 0..<2 { apply(.delete([names[1]])) }
        #expect([snapshot, state].map { $0.current(key)?.collection?.value.count } == [599, 598])
        apply(.delete(names))
        #expect(state.store.bytes == 0 && !state.store.hasCollections)
    }
}
