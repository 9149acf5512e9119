// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import Testing

@Suite("When something happened")
struct CalendarTests {
    private let evening: UInt64 = 1_700_000_000_000
    private let night: UInt64 = 8 * 3_600_000

    private func publish(_ solo: inout SoloReplica) throws {
        _ = try solo.queue(.publish(Publish(queue: "q", messages: [PublishMessage(body: [1])])))
    }

    @Test("a message keeps its date when the wall clock is set forward by a night")
    func dates() throws {
        var solo = try SoloReplica()
        solo.step(.date(evening))
        solo.pass(milliseconds: 10)
        try publish(&solo)
        solo.pass(milliseconds: 1)
        solo.step(.date(evening + night))
        solo.pass(milliseconds: 10)
        try publish(&solo)
        let answer = try solo.queue(.receive(Receive(queue: "q", count: 2)))
        guard case .received(let deliveries) = answer.response else { throw SoloReplica.UnexpectedReply() }
        let dates = try deliveries.map { try #require(answer.calendar.date(of: $0.published)) }
        #expect(dates.count == 2 && dates[0] < evening + 1_000 && dates[0] >= evening)
        #expect(dates[1] >= evening + night && dates[1] < evening + night + 1_000)

        let bytes = solo.replica.state.encoded()
        let restored = try ShardState(decoding: bytes, shard: .system, limits: ShardLimits())
        #expect(restored.calendar == solo.replica.state.calendar && restored.encoded() == bytes)
        var writer = ByteWriter()
        Response.queue(answer).encode(into: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try Response(decoding: &reader) == .queue(answer) && reader.isAtEnd)
    }

    @Test(
        "clocks that come back from the past age nothing, and later outages count again",
        arguments: [
            ([5], 5), ([-720, 0], 0), ([-720, -24], 0), ([-720, -700, 0], 0), ([-720, 0, -720, 0], 0),
            ([-720, 48], 0), ([-720, 1, 3], 2),
        ] as [([Int], UInt64)]
    )
    func stepBack(hoursAtStarts: [Int], aged: UInt64) throws {
        var solo = try SoloReplica(date: evening)
        var logged: UInt64 = 0
        for hours in hoursAtStarts {
            solo = try SoloReplica(after: solo.replica, date: UInt64(Int(evening) + hours * 3_600_000))
            #expect(!solo.timeNotices.isEmpty)
            for case .outage(let length) in solo.timeNotices { logged += length }
        }
        for milliseconds in [solo.replica.state.stamp, logged] { #expect((milliseconds + 5_000) / 60_000 == aged * 60) }
    }

    @Test("a small step back is taken off the next outage")
    func smallStep() throws {
        var solo = try SoloReplica(date: evening)
        solo = try SoloReplica(after: solo.replica, date: evening - 30_000)
        solo = try SoloReplica(after: solo.replica, date: evening + 100_000)
        #expect((99_000...101_000).contains(solo.replica.state.stamp))
    }

    @Test("a step back is forgotten after 90 days", arguments: [(89, 0), (91, 1)] as [(UInt64, UInt64)])
    func forgotten(days: UInt64, nights: UInt64) throws {
        var solo = try SoloReplica(date: evening + night)
        solo = try SoloReplica(after: solo.replica, date: evening)
        let served = days * 86_400_000
        solo.pass(milliseconds: served)
        try publish(&solo)
        solo = try SoloReplica(after: solo.replica, date: evening + served + night + 5_000)
        #expect((solo.replica.state.stamp - served) / night == nights)
    }

    @Test("a clock that runs on adds nothing to the log")
    func quiet() throws {
        var solo = try SoloReplica()
        for step in 0..<100 {
            solo.step(.date(evening + UInt64(step) * 10))
            solo.pass(milliseconds: 10)
        }
        let applied = solo.replica.state.applied
        for step in 100..<200 {
            solo.step(.date(evening + UInt64(step) * 10))
            solo.pass(milliseconds: 10)
        }
        #expect(solo.replica.state.applied == applied)
    }

    @Test("of many changes the small ones are forgotten first")
    func limit() {
        var calendar = ClusterCalendar()
        #expect(calendar.date(of: 5) == nil)
        calendar.note(date: evening, at: 1_000)
        calendar.note(date: evening + night, at: 2_000)
        for step in 1...1_000 {
            calendar.note(date: evening + night + UInt64(step) * 1_150, at: 2_000 + UInt64(step) * 1_000)
        }
        #expect(calendar.date(of: 500) == evening - 500 && calendar.date(of: 1_500) == evening + 500)
        #expect(calendar.date(of: 2_000) == evening + 1_000, "it came before the mark of that stamp")
        #expect(calendar.date(of: 1_002_500) == evening + night + 1_000 * 1_150 + 500)
    }
}
