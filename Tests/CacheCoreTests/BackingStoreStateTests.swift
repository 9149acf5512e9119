// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import Testing

@Suite("The replicated state with another memory behind it")
struct BackingStoreStateTests {
    private let key = CacheKey("k")
    private let silent = LineData(value: [2], version: CacheVersion(index: 10, minor: 1))

    /// The key was written at 10; the backing store has it, the state does not hold it any longer; all was removed at
    /// 20.
    private func cleared() -> CacheState {
        var state = CacheState(isWrittenBack: true)
        let set = CacheOperation.set(value: [1], expiry: .never, condition: .always, wantsOld: false)
        let written = CacheKeyVersion(key, CacheVersion(index: 10))
        apply(.write(key, set, data: nil, token: 0), 10, &state)
        apply(.flushed([written]), 11, &state)
        apply(.released([written]), 12, &state)
        apply(.removeAll(.zero), 20, &state)
        return state
    }

    @discardableResult
    private func apply(_ command: CacheCommand, _ index: UInt64, _ state: inout CacheState) -> CacheResponse {
        var effects = CacheEffects()
        return state.apply(command, index: LogIndex(index), stamp: index, into: &effects)
    }

    @Test("what an owner wrote before everything was removed does not come back when it is saved after it")
    func savedAfterRemoval() {
        var state = cleared()
        let digest = state.digest
        apply(.persist([CacheKeyData(key, silent)]), 21, &state)
        #expect(state.current(key) == nil && state.digest == digest)
    }

    @Test("nor when it comes with a write")
    func writtenAfterRemoval() {
        var state = cleared()
        let append = CacheOperation.append([3])
        #expect(apply(.write(key, append, data: silent, token: 0), 21, &state) == .written(.count(1), .init(index: 21)))
        #expect(state.current(key)?.value == [3])
    }

    @Test("what an owner wrote after it is saved")
    func savedLater() {
        var state = cleared()
        let later = LineData(value: [4], version: CacheVersion(index: 21, minor: 1))
        apply(.persist([CacheKeyData(key, later)]), 22, &state)
        #expect(state.current(key)?.value == [4])
    }

    @Test("a fence that the log does not know of means that its leader may have found the memory emptied")
    func meeting() {
        func mark(_ epoch: UInt64, _ run: String = "a") -> BackingStoreMark {
            BackingStoreMark(epoch: epoch, runID: Array(run.utf8))
        }
        let logged = mark(5)
        #expect(BackingStoreMark().meeting(mark(1), previous: nil, hasServed: false) == .changed)
        func isSame(_ earlier: String, _ later: String) -> Bool {
            BackingStoreMark.isSameData(Array(earlier.utf8), Array(later.utf8))
        }
        // A promoted server forgets after a while that it was a replica.
        #expect(isSame("run:replication", "run") && isSame("run", "run"))
        #expect(!isSame("run", "run:replication") && !isSame("run:one", "run:two") && !isSame("run:one", ""))
        #expect(logged.meeting(mark(6), previous: 5, hasServed: false) == .raised)
        #expect(mark(6).meeting(mark(6), previous: 6, hasServed: true) == .known)
        #expect(logged.meeting(mark(6), previous: 6, hasServed: true) == .raised)
        // Emptied, another process, an older copy, and a leader of term 6 of which the log has nothing.
        #expect(logged.meeting(mark(6), previous: nil, hasServed: false) == .changed)
        #expect(logged.meeting(mark(6, "b"), previous: 5, hasServed: false) == .changed)
        #expect(logged.meeting(mark(6), previous: 4, hasServed: false) == .changed)
        #expect(logged.meeting(mark(7), previous: 6, hasServed: false) == .changed)
        #expect(mark(6).meeting(mark(6), previous: 5, hasServed: true) == .changed)
    }

    @Test("a new fence is noted and nothing written anew; after a change everything is")
    func fenced() {
        var state = cleared()
        let set = CacheOperation.set(value: [1], expiry: .never, condition: .always, wantsOld: false)
        apply(.write(key, set, data: nil, token: 0), 21, &state)
        apply(.flushed([CacheKeyVersion(key, CacheVersion(index: 21))]), 22, &state)
        let mark = BackingStoreMark(epoch: 3, runID: [1])
        apply(.backingStoreFenced(mark), 23, &state)
        #expect(state.backingStore == mark && state.backingStoreChanges == 0 && state.store.dirtyBytes == 0)
        apply(.backingStoreChanged(mark), 24, &state)
        #expect(state.backingStoreChanges == 1 && state.store.dirtyBytes > 0)
    }

    @Test("a run id of any length can be logged and read again")
    func longRunID() throws {
        let command = CacheCommand.backingStoreChanged(
            BackingStoreMark(epoch: 1, runID: Array(repeating: 7, count: 10_000))
        )
        var writer = ByteWriter()
        command.encode(into: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try CacheCommand(decoding: &reader) == command)
    }
}
