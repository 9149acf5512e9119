// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("A node's writes on their way to the home")
struct JoinedSetsTests {
    private static func set(bytes: Int = 1, _ expiry: ExpiryChange = .never) -> CacheOperation {
        .set(value: Array(repeating: 7, count: bytes), expiry: expiry, condition: .always, wantsOld: false)
    }

    private func write(
        _ number: Int,
        _ operation: CacheOperation = set(),
        _ change: (inout CacheWrite) -> Void = { _ in }
    )
        -> HomeRequest
    {
        let id = RequestID(origin: 1, number: UInt64(number))
        var write = CacheWrite(id: id, floor: 1, WritePayload(operation), .replicated, held: .nothing)
        change(&write)
        return .write(CacheKey("k\(number)"), write)
    }

    /// Returns how many SETs each message has, after checking that the messages say what the requests said.
    private func joined(_ requests: [HomeRequest]) -> [Int] {
        var effects = RequestorEffects()
        effects.send = requests
        effects.joinSets()
        #expect(effects.send.flatMap { if case .sets(let sets) = $0 { sets.map(\.request) } else { [$0] } } == requests)
        return effects.send.map { if case .sets(let sets) = $0 { sets.count } else { 0 } }
    }

    @Test("only plain SETs that follow each other are joined, and nothing changes its place")
    func order() {
        let others = [
            write(3, .add(1)), write(3, Self.set(.keep)), write(3, Self.set(.after(0))),
            write(3, Self.set(bytes: PlainSet.maxValueBytes + 1)), write(3) { $0.gid = 4 },
            write(3) { $0.held = .shared }, write(3) { $0.durability = .volatile },
            write(3) { $0.data = LineData(value: [1], version: .zero) },
            write(3) { $0.payload = WritePayload(Self.set(), token: 2) },
            write(3) { $0.payload = WritePayload(earlier: [Self.set()], Self.set()) },
            .ack(CacheKey("k"), gid: 1, data: nil, isKept: false),
        ]
        for other in others {
            #expect(joined([write(1), write(2, Self.set(.after(5))), other, other, write(4)]) == [2, 0, 0, 1])
        }
    }

    @Test("a message ends at its limits of SETs and of bytes")
    func limits() {
        #expect(joined((0...CacheCommand.maxBatch).map { write($0) }) == [CacheCommand.maxBatch, 1])
        #expect(joined((1...5).map { write($0, Self.set(bytes: PlainSet.maxValueBytes)) }) == [4, 1])
    }

    @Test("gathered writes reach their own shard's requestor once, and are full at their limits")
    func gathered() {
        func call(bytes: Int) -> CacheCall {
            CacheCall(token: 1, kind: .write(Self.set(bytes: bytes), .replicated, token: 0), deadline: .distantFuture)
        }
        var (gathered, effects) = (GatheredWrites(shards: 2), RequestorEffects())
        var requestor = CacheRequestor(configuration: RequestorConfiguration(origin: 1))
        for number in 0..<GatheredWrites.maxCalls {
            #expect(!gathered.isFull)
            gathered.append(CacheKey("k"), call(bytes: 1), to: ShardID(number < 3 ? 1 : 0))
        }
        #expect(gathered.isFull)
        gathered.handOver(ShardID(0), to: &requestor, now: .zero, into: &effects)
        var counts = [requestor.callCount]
        while let shard = gathered.nextShard() {
            gathered.handOver(shard, to: &requestor, now: .zero, into: &effects)
            counts.append(requestor.callCount)
        }
        #expect(counts == [GatheredWrites.maxCalls - 3, GatheredWrites.maxCalls] && !gathered.isFull)
        gathered.append(CacheKey("k"), call(bytes: GatheredWrites.maxBytes), to: ShardID(0))
        #expect(gathered.isFull)
    }
}
