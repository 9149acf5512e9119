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

    private mutating func apply(_ action: CollectionOperation.Action) {
        var effects = CacheEffects()
        index += 1
        let payload = WritePayload(.collection(CollectionOperation(.set, action)))
        _ = state.apply(.write(key, payload), index: LogIndex(index), stamp: 1, into: &effects)
    }

    private var root: UnsafeRawPointer? {
        state.current(key)?.collection?.value.items.root.children.withUnsafeBytes { $0.baseAddress }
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
