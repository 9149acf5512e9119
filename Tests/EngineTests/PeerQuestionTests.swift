// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineReplica
import SynclineWire
import Testing

@testable import SynclineEngine
@testable import SynclinePorts

@Suite("Questions between nodes")
struct PeerQuestionTests {
    @Test("their bytes stay as they are")
    func pinned() {
        let samples: [(PeerQuestion, [UInt8])] = [
            (.report, [1]), (.echo, [7]), (.findLocks(.vacant, [ShardID(7)]), [2, 0, 0, 0, 1] + ShardID(7).payload),
            (.drain(true), [3, 1]), (.leads, [5]),
            (.assignLeader(ShardID(7), NodeID(9)), [4] + ShardID(7).payload + NodeID(9).payload),
        ]
        for (question, bytes) in samples {
            #expect(question.payload == bytes && PeerQuestion(payload: bytes)?.payload == bytes)
        }
        #expect(PeerMessage(payload: [18, 5, 1, 9]) == .question(ticket: 5, [9]))
        #expect(PeerMessage(payload: [19, 5, 1, 9]) == .answer(ticket: 5, [9]))
    }

    @Test("a later version may append to a report, and an unknown question or an empty answer is no value")
    func otherVersions() {
        #expect(NodeReport(payload: NodeReport.vacant.payload + [1, 2]) != nil)
        #expect(NodeReport(payload: []) == nil && PeerQuestion(payload: [200]) == nil)
    }
}
