// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("A home's copies of collections")
struct DraftCopyTests {
    private static let pop = CollectionOperation(.list, .remove(Selection(limit: 1), returnsMembers: false))
    private var copies = DraftCopies()
    private var stored = CacheCollection(CollectionValue(.list))

    init() {
        let elements = Array(repeating: [UInt8](repeating: 0, count: 1 << 10), count: 3_000)
        let push = CollectionOperation(.list, .push(elements, atHead: false, creates: true))
        for edit in push.evaluate(on: nil).edits { _ = stored.apply(edit) }
    }

    private mutating func ask(
        _ operation: CollectionOperation = pop,
        after earlier: HomeFinding? = nil,
        skipping skipped: Int = 0,
        term: UInt64 = 1
    ) -> HomeFinding? {
        var question = Consultation(CacheKey("k"), at: .zero, operation: operation, copy: earlier?.copy)
        question.skipped = skipped
        return copies.answer(question, stored: stored, term: term, now: .zero)
    }

    @Test("a question can be repeated, and a copy of another term or past its time is gone")
    mutating func repeated() {
        let first = ask()
        let counts = [first, ask(after: first), ask(after: first), ask(after: first, term: 2)].map {
            $0?.collection?.count
        }
        #expect(counts == [2_999, 2_998, 2_998, nil])
        copies.expire(now: .zero + DraftCopies.lifetime)
        let late = ask(after: first)
        #expect(late == nil && copies.bytes == 0)
    }

    @Test("the oldest copies make room for new ones")
    mutating func bounded() {
        let first = ask()
        for _ in 0..<DraftCopies.maxBytes / DraftCopies.pathBytes { _ = ask() }
        let late = ask(after: first)
        #expect(late == nil && copies.bytes <= DraftCopies.maxBytes)
    }

    @Test("a long answer comes in pages")
    mutating func pages() {
        var counts: [Int] = []
        var page: HomeFinding?
        repeat {
            page = ask(CollectionOperation(.list, .read(Selection())), after: page, skipping: counts.reduce(0, +))
            if case .members(let members) = page?.answer { counts.append(members.count) }
        } while page?.hasMore == true
        #expect(counts.count == 2 && counts.reduce(0, +) == 3_000)
    }
}
