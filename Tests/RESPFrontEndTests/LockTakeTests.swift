// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineLockCore
import SynclinePrimitives
import SynclineReplica
import Testing

@testable import SynclineFrontEndSupport

@Suite("LOCK.TAKE")
struct LockTakeTests {
    private static let opened = Response.lock(.sessionOpened(SessionID("s"), ttlMilliseconds: 3_000))
    private static let granted = Response.lock(.granted(tokens: [7], holds: 1))
    private static let renewed = Response.lock(.renewed(milliseconds: 3_000))
    private static let noSession = Response.lock(.refused(.noSession(SessionID("s"))))
    private static let unknown = Response.unavailable(.unknown, reason: "silence")

    private func take(answering answers: [Response], wait: String = "FOREVER") throws -> Conversation {
        let talk = try Conversation {
            if case .lock(.closeSession) = $0 { .lock(.sessionClosed(locksReleased: 0)) } else { nil }
        }
        #expect(try talk.command("LOCK.TAKE", "a", "TTL", "3000", "WAIT", wait) == "")
        for (index, answer) in answers.enumerated() {
            talk.port.complete(index, answer)
            talk.channel.embeddedEventLoop.advanceTime(by: .milliseconds(2))
        }
        return talk
    }

    /// Lets time pass first, so that a renewal that goes on shows.
    private func steps(_ talk: Conversation) -> String {
        talk.advance(seconds: 5)
        let words: [String] = talk.port.requests.map {
            switch $0 {
            case .lock(.openSession): "open"
            case .lock(.acquire): "acquire"
            case .lock(.closeSession): "close"
            case .renew: "renew"
            default: "\($0)"
            }
        }
        return words.joined(separator: " ")
    }

    @Test("a wait is renewed every third of the TTL, and once more before its answer")
    func renewals() throws {
        let talk = try take(answering: [Self.opened])
        talk.advance(seconds: 2)
        talk.port.complete(1, Self.granted)
        #expect(try talk.received() == "")
        try #require(steps(talk) == "open acquire renew renew renew")
        talk.port.complete(4, Self.renewed)
        #expect(try talk.received().hasPrefix("*2\r\n:7\r\n$26\r\n"))
        #expect(try steps(take(answering: [Self.opened, Self.granted], wait: "0")) == "open acquire")
    }

    @Test("each failure has its answer, and closes a session that may be open")
    func failures() throws {
        let cases: [([Response], String, String)] = [
            ([.busy(reason: "full")], "-BUSY", "open acquire"),
            ([Self.unknown], "-UNKNOWN", "open acquire close"),
            ([Self.opened, .busy(reason: "full")], "-BUSY", "open acquire close"),
            ([Self.opened, .lock(.refused(.limit("locks")))], "-LIMIT", "open acquire close"),
            ([Self.opened, .lock(.notAcquired(holders: []))], "$-1", "open acquire close"),
            ([Self.opened, Self.noSession, Self.noSession], "-SESSIONENDED", "open acquire acquire close"),
            ([Self.opened, Self.unknown], "-UNKNOWN", "open acquire close"),
            ([Self.opened, Self.granted, Self.unknown], "-SESSIONENDED", "open acquire renew close"),
        ]
        for (answers, reply, expected) in cases {
            let talk = try take(answering: answers)
            #expect(try talk.received().utf8.starts(with: reply.utf8), "\(answers)")
            #expect(steps(talk) == expected)
        }
    }

    @Test("a client that leaves at any step leaves no session", arguments: 0..<3)
    func leaving(step: Int) throws {
        let answers = [Self.opened, Self.granted, Self.renewed]
        let talk = try take(answering: Array(answers.prefix(step)))
        try talk.channel.close().wait()
        #expect(!talk.isOpen)
        talk.port.complete(step, answers[step])
        #expect(steps(talk) == ["open acquire close", "open acquire close", "open acquire renew close"][step])
    }

    @Test("the acquire leaves with the opening, and a free lock needs no renewal", arguments: [[0, 1], [1, 0]])
    func oneCommit(order: [Int]) throws {
        let talk = try take(answering: [])
        try #require(talk.port.requests.count == 2)
        for place in order { talk.port.complete(place, [Self.opened, Self.granted][place]) }
        #expect(try talk.received().hasPrefix("*2\r\n:7\r\n") && steps(talk) == "open acquire")
    }

    @Test("a grant that has waited for the opening's answer is renewed, since its session may have ended")
    func lateOpening() throws {
        let talk = try take(answering: [], wait: "0")
        talk.port.complete(1, Self.granted)
        talk.advance(seconds: 4)
        talk.port.complete(0, Self.opened)
        try #require(steps(talk) == "open acquire renew")
        talk.port.complete(2, Self.noSession)
        #expect(try talk.received().hasPrefix("-SESSIONENDED"))
    }
}
