// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineRaftCore
import SynclineWire
import Testing

@testable import SynclineReplica

@Suite("The messages of peer version 12")
struct PulseFormatTests {
    private func expect<Message: ByteCodable & Equatable>(_ message: Message, is bytes: [UInt8]) throws {
        var writer = ByteWriter()
        writer.put(message)
        var reader = ByteReader(bytes)
        #expect(writer.bytes == bytes)
        #expect(try Message(decoding: &reader) == message)
    }

    @Test("a reason for reluctance has a tag of its own")
    func reluctance() throws {
        try expect(RaftMessage.heartbeatReply(.init(term: Term(9), round: 7, reluctance: .full)), is: [12, 9, 7, 4])
    }

    @Test("a pulse keeps its bytes")
    func pulse() throws {
        var pulse = Pulse()
        pulse.ping = 7
        pulse.slowLinks = 3
        pulse.state.served = [ShardID(5)]
        pulse.state.redis = .answering
        try expect(PeerMessage.pulse(pulse), is: [28, 1, 7, 0, 6, 1, 5, 0, 2])
    }
}
