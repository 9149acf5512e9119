// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("A miss takes a long value from the reader's own replica")
struct StoredReadTests {
    private var lone = LoneHome()
    private let key = CacheKey("k1")

    /// Returns the home's answer to a reader with this replica.
    private mutating func read(from replica: CacheStore) throws -> CacheNotice {
        let request = replica.naming(.read(key, number: 1), fromBytes: 1_000)
        lone.step { $0.receive(LoneHome.member, request, $1, into: &$2) }
        return try #require(lone.lastNotice)
    }

    private func value(in notice: CacheNotice) -> [UInt8]? {
        if case .data(_, _, _, let data) = notice { data.value } else { nil }
    }

    @Test("the home leaves out what the replica has, unless it is short", arguments: [10, 5_000])
    mutating func current(bytes: Int) throws {
        lone.set(1, .never, bytes: bytes)
        let answer = try read(from: lone.state.store)
        #expect((value(in: answer) == nil) == (bytes == 5_000))
        #expect(value(in: lone.state.store.completing(answer))?.count == bytes)
    }

    @Test("a replica that is behind gets the whole value")
    mutating func behind() throws {
        lone.set(1, .never, bytes: 5_000)
        let replica = lone.state.store
        lone.set(1, .never, bytes: 6_000)
        let answer = try read(from: replica)
        #expect(value(in: answer)?.count == 6_000)
    }

    @Test("a replica that has changed since the question lends no value")
    mutating func ahead() throws {
        lone.set(1, .never, bytes: 5_000)
        let answer = try read(from: lone.state.store)
        lone.set(1, .never, bytes: 6_000)
        #expect(value(in: lone.state.store.completing(answer)) == nil)
    }

    @Test(
        "a logged write earns no line that would carry a long value to another node",
        arguments: [(10, .replicated, true), (5_000, .replicated, false), (5_000, CacheDurability.volatile, true)]
    )
    mutating func renewal(bytes: Int, durability: CacheDurability, getsLine: Bool) throws {
        let other = CacheMember(node: NodeID(2), incarnation: 1)
        lone.lead(beside: [other])
        lone.set(1, .never, bytes: bytes)
        for number: UInt64 in 1...2 {
            let renewal = CacheOperation.expire(.after(Int64(number) * 1_000), condition: .always, wantsValue: false)
            let id = RequestID(origin: 2, number: number)
            let write = CacheWrite(id: id, floor: number, WritePayload(renewal), durability, held: .nothing)
            lone.step { [key] in $0.receive(other, .write(key, write), $1, into: &$2) }
            lone.settle()
        }
        guard case .written(_, 2, let grant, _, _, _, let data) = lone.lastNotice else { throw CancellationError() }
        #expect(grant.state == (getsLine ? .modified : .invalid))
        #expect(data?.value?.count == (getsLine ? bytes : nil))
    }

    @Test("a value that has lapsed at the home is absent")
    mutating func lapsed() throws {
        lone.set(1, .after(10), bytes: 5_000)
        let replica = lone.state.store
        lone.stamp += 20
        lone.tick()
        lone.settle()
        guard case .data(_, _, _, let data) = replica.completing(try read(from: replica)) else {
            throw CancellationError()
        }
        #expect(data.value == nil)
    }
}
