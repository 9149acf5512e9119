// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOEmbedded
import Synchronization
import SynclineAccessCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineReplica
import SynclineTelemetry
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("Runs of publishes and acks on a RESP connection")
struct QueueRunTests {
    /// Sends commands that are separated by `|` in one piece, and returns what came back.
    @discardableResult
    private func send(_ line: String, _ talk: QueueTalk) throws -> [RESPValue] {
        var writer = RESPWriter()
        for command in line.split(separator: "|") { writer.command(command.split(separator: " ").map { String($0) }) }
        try talk.channel.writeInbound(writer.buffer)
        return try talk.read()
    }

    private func publishes(_ count: Int, to queue: String = "q", body: String = "m") -> String {
        String(repeating: "QUEUE.PUBLISH \(queue) \(body)|", count: count)
    }

    /// The number of messages or receipts in each request that has any.
    private func sizes(_ port: QueuePort) -> [Int] {
        port.commands { _ in true }.compactMap { command -> Int? in
            switch command {
            case .publish(let publish): publish.messages.count
            case .settle(let settle): settle.receipts.count
            default: nil
            }
        }
    }

    /// An error's code, a number, or `id`.
    private func kinds(_ replies: [RESPValue]) -> [String] {
        replies.map { reply -> String in
            if case .error(let text) = reply { return String(text.prefix { $0 != " " }) }
            if case .integer(let number) = reply { return "\(number)" }
            return reply.string.flatMap { QueueMessageID($0) } == nil ? reply.string ?? "?" : "id"
        }
    }

    @Test("plain publishes that are read together are one request, and one slow operation, but each is answered")
    func together() throws {
        var configuration = RESPServerConfiguration()
        let log = SlowLog(threshold: .zero, capacity: 99, logger: Logger(label: "test"), counter: Counter("", ""))
        configuration.slowLog = log
        let talk = try QueueTalk(configuration)
        let replies = try send("queue.publish q a|queue.publish q b|QUEUE.PUBLISH q c KEY k|" + publishes(3), talk)
        let ids = replies.compactMap { $0.string.flatMap { MessageID($0) } }
        #expect(ids.count == 6 && ids == ids.sorted() && sizes(talk.port) == [2, 1, 3])
        #expect(talk.observer.counts.withLock { $0.finished.count } == 6 && log.count == 3)
        let bodies = try talk.ask("QUEUE.RECEIVE", "q", "COUNT", "9").elements?.compactMap { $0["body"]?.string }
        #expect(bodies == ["a", "b", "c", "m", "m", "m"])
    }

    @Test("a full queue takes some and refuses others, and a failure of the whole is told to each")
    func refusals() throws {
        let talk = try QueueTalk()
        _ = try talk.ask("QUEUE.DECLARE", "q", "MAXBYTES", "4")
        let replies = try send(
            "QUEUE.PUBLISH q abc|QUEUE.PUBLISH q de|QUEUE.PUBLISH q f|" + publishes(2, to: "a#1"),
            talk
        )
        #expect(kinds(replies) == ["id", "FULL", "id", "ERR", "ERR"])
        talk.port.override = { _, _ in .unavailable(.unknown, reason: "no answer") }
        #expect(try kinds(send(publishes(2) + "PING", talk)) == ["UNKNOWN", "UNKNOWN", "PONG"])
        #expect(talk.observer.counts.withLock { $0.errors.count } == 5)
    }

    @Test("publishes take a queue's lanes in turn, also when their run has guessed that there is one")
    func lanes() throws {
        let talk = try QueueTalk()
        var settings = QueueSettings()
        settings.lanes = 2
        QueueService(port: talk.port).perform(.declare("q", settings), timeout: nil) { _ in }
        for round in UInt64(1)...2 {
            #expect(try kinds(send(publishes(4), talk)) == ["id", "id", "id", "id"])
            #expect(talk.port.view("q")?.depth.ready == 2 * round && talk.port.view("q#1")?.depth.ready == 2 * round)
        }
    }

    @Test("acks that are read together are one request, and each has the outcome of its receipt")
    func acks() throws {
        let talk = try QueueTalk()
        try send(publishes(3), talk)
        let all = try talk.ask("QUEUE.RECEIVE", "q", "COUNT", "3").elements?.compactMap { $0["receipt"]?.string } ?? []
        try #require(all.count == 3)
        _ = try talk.ask("QUEUE.NACK", "q", all[1])
        talk.port.forgetSubmitted()
        let line = [all[0], all[0], all[1], "nonsense", all[2]].map { "QUEUE.ACK q \($0)" }.joined(separator: "|")
        #expect(try kinds(send(line, talk)) == ["1", "0", "STALE", "ERR", "1"])
        #expect(sizes(talk.port) == [3, 1])
    }

    @Test("a run has bounds, and its commands count against the depth of the pipeline")
    func bounds() throws {
        let shallow = try QueueTalk(RESPServerConfiguration(pipelineDepth: 5))
        shallow.port.isHolding = true
        #expect(try send(publishes(7), shallow).isEmpty && sizes(shallow.port) == [5])
        shallow.port.release()
        #expect(try shallow.read().count == 7)
        let deep = try QueueTalk(RESPServerConfiguration(pipelineDepth: 5_000))
        try send(publishes(RESPConnectionHandler.runCommands + 1), deep)
        try send(publishes(3, body: String(repeating: "x", count: RESPConnectionHandler.runBytes / 3)), deep)
        #expect(sizes(deep.port) == [RESPConnectionHandler.runCommands, 1, 2, 1])
    }

    @Test("CLIENT REPLY SKIP silences one command, and a transaction takes no run")
    func modes() throws {
        let talk = try QueueTalk()
        #expect(try kinds(send("CLIENT REPLY SKIP|" + publishes(3), talk)) == ["id", "id"])
        let cache = try CacheTalk()
        try cache.say("MULTI")
        #expect(try cache.say(publishes(2)).hasPrefix("-ERR") && cache.world.port.submitted.isEmpty)
    }

    @Test("each command needs its grant and takes from the rate")
    func access() throws {
        let limits = Principal.Limits(operations: 1_000)
        let world = try CacheWorld(principals: Principal("ada", ["write queue:q"], limits: limits))
        let port = QueuePort(eventLoop: world.loop)
        let talk = try world.talk(as: "ada", port: port)
        let refused = try talk.say(publishes(3, to: "other")).split(separator: "/")
        #expect(refused.count == 3 && refused.allSatisfy { $0.hasPrefix("-NOPERM") } && port.submitted.isEmpty)
        try talk.say(publishes(2_000))
        let stored = try #require(port.view("q")?.depth.ready)
        #expect((990...1_020).contains(stored) && port.submitted.count < 300)
    }

    @Test("publishes to different queues are in flight together, and only a guess holds up its own queue")
    func queues() throws {
        let talk = try QueueTalk()
        let round = ["a", "b", "c"].map { publishes(1, to: $0) }.joined()
        talk.port.isHolding = true
        try send(round + round, talk)
        #expect(talk.port.heldCount == 3)
        talk.port.release()
        #expect(try talk.read().count == 6)
        talk.port.isHolding = true
        try send(round + round + "QUEUE.PUBLISH d m KEY k|QUEUE.RECEIVE a", talk)
        #expect(talk.port.heldCount == 7, "The receive waits for the publishes before it.")
        talk.port.release()
        #expect(try talk.read().count == 8)
    }
}
