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

    @Test("the account of memory leaves out what a stream's compression saves")
    mutating func compressedStream() throws {
        let append = CollectionOperation.Action.append(
            fields: [1, 7, 1, 7],
            id: .next(now: 1),
            trims: nil,
            creates: true
        )
        let deletion = CollectionOperation.Action.delete([StreamID(time: 1, sequence: 400).bytes])
        var saved = 0
        for action in Array(repeating: append, count: 600) + [deletion, deletion] {
            _ = write(.collection(CollectionOperation(.stream, action)), at: 1)
            saved = try #require(state.current(key)?.collection?.savedBytes)
            try #require(state.store.memoryBytes == state.store.bytes - saved)
        }
        var writer = ByteWriter()
        state.encode(into: &writer)
        var reader = ByteReader(writer.bytes)
        let loaded = try CacheState(decoding: &reader).store
        #expect(loaded.bytes - loaded.memoryBytes >= saved, "a snapshot's stream is compressed as it loads")
        _ = write(.delete, at: 1)
        #expect(saved > 2_000 && state.store.memoryBytes == 0)
    }

    @Test("a write that passes the home's probe is refused whole for a later member")
    mutating func refusedAfterProbe() throws {
        apply(.put([Member(name: [1])], replaces: false))
        let before = try #require(state.current(key))
        let long = Member(name: Array(repeating: 0, count: CollectionLimits().memberBytes + 1))
        let operation = CacheOperation.collection(.init(.set, .put([Member(name: [2]), long], replaces: false)))
        #expect(operation.probe(before, now: 1).effect != .none)
        #expect(operation.evaluate(before, now: 1).answer == .collection(.refused(.memberTooLong), isChange: false))
        _ = write(operation, at: 1)
        #expect(state.current(key)?.collection == before.collection && state.current(key)?.version == before.version)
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
