// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclinePorts

@Suite("Events of leadership")
struct LeadershipEventTests {
    @Test(
        "another leader or a leader's new term is one event, and a campaign without a winner is none",
        arguments: [
            ("a", "a", 0, 0), ("a", "b", 1, 1), ("a", nil, 0, 1), ("a", "a", 2, 1),
            (nil, nil, 1, 0),
        ] as [(String?, String?, UInt64, Int)]
    )
    func changes(before: String?, after: String?, terms: UInt64, events: Int) async {
        var old = await FakeAdministration().status()
        old.shards[0].leader = before
        var new = old
        new.shards[0].leader = after
        new.shards[0].term += terms
        let frames = EventStream.changes(from: old, to: new)
        #expect(frames.count == events && frames.allSatisfy { $0.hasPrefix("event: leadership\n") })
    }
}
