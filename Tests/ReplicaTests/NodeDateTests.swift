// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineReplica
import Testing

@Suite("The date by which a node goes")
struct NodeDateTests {
    private let agreed: UInt64 = 1_800_000_000_000
    private let later = Instant.zero + .milliseconds(7_000)

    @Test(
        "a wall clock is corrected only if it is far from the cluster's date",
        arguments: [(3_600_000, -3_600_000), (-5_000, 5_000), (1_000, 0), (-1_000, 0)] as [(Int64, Int64)]
    )
    func corrected(error: Int64, correction: Int64) {
        var date = NodeDate()
        let wall = UInt64(Int64(agreed) + 7_000 + error)
        #expect(date.correction(of: wall, at: later) == 0)
        date.note(agreed: agreed, at: .zero)
        #expect(date.correction(of: wall, at: later) == correction)
    }

    @Test("it follows a step of the cluster's date, but not the small differences between shards")
    func steps() {
        var date = NodeDate()
        date.note(agreed: agreed, at: .zero)
        date.note(agreed: agreed + 7_100, at: later)
        #expect(date.correction(of: agreed, at: later) == 7_000)
        date.note(agreed: agreed + 60_000, at: later)
        #expect(date.correction(of: agreed, at: later) == 60_000)
    }
}
