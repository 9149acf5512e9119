// SPDX-License-Identifier: Apache-2.0
import Synchronization
import Testing

@testable import SynclinePrimitives

private struct Number: SlotRecord, FieldList {
    static let vacant = Number(value: 0)
    var value: UInt64
    var isVacant: Bool { value == 0 }

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) { try coder.field(&value) }
}

@Suite("Tables that grow and shrink in steps")
struct GrowingTableTests {
    private static let many = 30_000
    private var random = SeededRandom(seed: 1)

    /// Fills and empties a table, and checks the memory that it reports along the way.
    private func checkSteps<Table>(
        _ empty: Table,
        bytes: (Table) -> Int,
        insert: (inout Table, Int) -> Void,
        remove: (inout Table, Int) -> Void
    ) {
        var table = empty
        var sizes: [Int] = []
        for number in 0..<Self.many {
            insert(&table, number)
            if number > Self.many / 3, number % 100 == 0 { sizes.append(bytes(table)) }
        }
        #expect(zip(sizes, sizes.dropFirst()).allSatisfy { $1 - $0 < $0 / 8 })
        let full = bytes(table)
        for number in 0..<Self.many - 1 { remove(&table, number) }
        #expect(bytes(table) < full / 20)
    }

    @Test("a paged array keeps its elements, and a copy keeps its own")
    func pagedArray() {
        checkSteps(
            PagedArray<Int>(),
            bytes: \.memoryBytes,
            insert: { $0.append($1) },
            remove: { array, number in
                let last = array.removeLast()
                #expect(last == Self.many - 1 - number)
            }
        )
        var array = PagedArray<Int>()
        for number in 0..<600 { array.append(number) }
        let copy = array
        array[300] = -1
        #expect(copy.elementsEqual(0..<600) && array[300] == -1)
    }

    @Test("a lookup table finds its entries while it is cut into parts and joined again")
    func lookupTable() {
        checkSteps(
            LookupTable<Int, Int>(),
            bytes: \.memoryBytes,
            insert: { $0[$1, default: 1] += $1 },
            remove: { table, number in
                let removed = table.removeValue(forKey: number)
                #expect(
                    removed == number + 1 && table[number + 1] == number + 2 && table.count == Self.many - 1 - number
                )
            }
        )
    }

    @Test("so does an index of slots")
    func slotIndex() {
        func hash(_ number: Int) -> UInt32 { UInt32(truncatingIfNeeded: StableHash.mix(UInt64(number))) }
        checkSteps(
            SlotIndex(),
            bytes: \.memoryBytes,
            insert: { $0.insert(hash($1), Slot($1)) },
            remove: { index, number in
                #expect(index.find(hash(number)) { $0 == number } != nil)
                for _ in 0..<2 { index.remove(hash(number), Slot(number)) }
                #expect(index.count == Self.many - 1 - number)
            }
        )
    }

    @Test("slots give back their pages although the last record stays")
    func slots() {
        var table = Slots<Number>()
        table.reuseLowestFirst()
        checkSteps(
            table,
            bytes: \.memoryBytes,
            insert: { table, _ in _ = table.insert(Number(value: 1)) },
            remove: { $0.remove(Slot($1)) }
        )
    }

    @Test("slots are reused in the order of the rules, also after a snapshot", arguments: [0, 3, 8])
    mutating func reuse(firstRoundOfNewRules: Int) throws {
        var table = Slots<Number>()
        var live: [Slot] = []
        var vacant: [Slot] = []
        for round in 0..<8 {
            if round >= firstRoundOfNewRules {
                table.reuseLowestFirst()
                vacant.sort(by: >)
            }
            for _ in 0..<random.below(3_000) {
                let expected = vacant.popLast() ?? Slot(live.count)
                live.append(table.insert(Number(value: UInt64(expected) + 1)))
                try #require(live.last == expected)
            }
            while live.count > round {
                vacant.append(live.remove(at: Int(random.below(UInt64(live.count)))))
                table.remove(vacant[vacant.count - 1])
            }
            var writer = ByteWriter()
            writer.table(table)
            var reader = ByteReader(writer.bytes)
            if round % 2 == 0 { table = try reader.table("numbers") }
            #expect(
                (0..<table.end).filter(table.contains) == live.sorted() && live.allSatisfy { table[$0].value == $0 + 1 }
            )
        }
    }

    @Test("ended leases leave the heap, and the others still run out in their order")
    func leases() {
        var table = LeaseTable<UInt64>()
        for key in 1...5_000 as ClosedRange<UInt64> {
            table.grant(key, began: LogIndex(key), milliseconds: 9_000 - key, now: .zero)
        }
        for key in 1...5_000 as ClosedRange<UInt64> where key % 1_000 != 0 { table.end(key) }
        #expect(table.heapCount < 100)
        let due = (0..<6).map { _ in table.popDue(.zero + .milliseconds(9_000))?.key }
        #expect(due == [5_000, 4_000, 3_000, 2_000, 1_000, nil])
    }

    @Test("a streamed table has the same bytes, in short pieces")
    func streaming() {
        var table = Slots<Number>()
        for _ in 0..<Self.many { _ = table.insert(Number(value: .max)) }
        var whole = ByteWriter()
        whole.table(table)
        let taken = Mutex<[[UInt8]]>([])
        ByteWriter.stream(to: ByteSink { piece in taken.withLock { $0.append(piece) } }) { $0.table(table) }
        let pieces = taken.withLock { $0 }
        #expect(pieces.flatMap { $0 } == whole.bytes && pieces.allSatisfy { $0.count < whole.count / 4 })
    }
}
