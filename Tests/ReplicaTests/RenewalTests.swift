// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import Testing

struct RenewalTests {
    @Test("Answers to renewals are known as such, and no others")
    func answers() {
        let view = CacheView()
        let renewals: [RoutedReply] = [
            .answer(.lock(.renewed(milliseconds: 1))), .answer(.queue(QueueAnswer(.renewed(milliseconds: 1)))),
            .answer(.cache(.lease(.long, view))),
        ]
        let known = renewals.map(\.isRenewal)
        #expect(known == [true, true, true])
        let others: [RoutedReply] = [
            .answer(.cache(.done)), .answer(.unavailable(.notDone, reason: "")), .answer(.busy(reason: "")),
            .notLeader(hint: nil), .interrupted,
        ]
        let mistaken = others.filter(\.isRenewal)
        #expect(mistaken.isEmpty)
    }
}
