// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("Expiries that are named as dates")
struct DateTests {
    private let origin: UInt64 = 1_800_000_000_000
    private let date: Int64 = 1_800_000_060_123

    private func expiry(ofSetAt now: UInt64) -> CacheEffect {
        let set = CacheOperation.set(value: [1], expiry: .at(date), condition: .always, wantsOld: false)
        return set.evaluate(CacheCurrent(value: [0], version: .zero), now: now, origin: origin).effect
    }

    @Test("a key ends at its date, however long its write has waited")
    func end() {
        for now: UInt64 in [0, 3_000, 60_122] {
            let end = expiry(ofSetAt: now).expiresAt
            #expect(!Expiry.hasCome(end, at: 60_122) && Expiry.hasCome(end, at: 60_123))
        }
        #expect(expiry(ofSetAt: 60_123) == .remove)
    }

    @Test("a copy keeps its source's date, whatever day its node takes it for")
    func copied() {
        let left = Expiry.left(until: expiry(ofSetAt: 1_000).expiresAt, at: 20_000)
        let set = CacheOperation.set(
            value: [1],
            expiry: .at(Int64(bitPattern: left)),
            condition: .always,
            wantsOld: false
        )
        let copy = set.evaluate(CacheCurrent(value: nil, version: .zero), now: 20_000, origin: origin + 3_600_000)
        #expect(copy.effect == expiry(ofSetAt: 1_000))
    }

    @Test(
        "the date comes back exactly at a node whose clock differs",
        arguments: [-15_000, -3, 0, 7, 15_000] as [Int64]
    )
    func restored(error: Int64) {
        let left = Expiry.left(until: expiry(ofSetAt: 1_000).expiresAt, at: 20_000)
        #expect(Expiry.date(after: left, from: Int64(origin) + 20_000 + error) == date)
    }
}
