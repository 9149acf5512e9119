// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineAccessCore
import SynclineLockCore
import SynclineReplica
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineLoopSupport
@testable import SynclineServices

@Suite("Rate limits, on a loop whose clock the test moves")
struct RateLimitTests {
    private func world(_ limits: Principal.Limits) throws -> CacheWorld {
        let world = try CacheWorld(principals: Principal("ada", ["all"], limits: limits), Principal("bob", ["all"]))
        world.port.answer = { _ in .lock(.renewed(milliseconds: 5)) }
        return world
    }

    private func gets(_ count: Int) -> String { String(repeating: "GET a|", count: count) }

    @Test("deep pipelines get the rate and a second of burst, without an error", arguments: [1, 8], [false, true])
    func operations(connections: Int, hasHits: Bool) throws {
        let world = try world(.init(operations: 500))
        world.cache.hasHits = hasHits
        let talks = try (0..<connections).map { _ in try world.talk(as: "ada") }
        var answers = try talks.map { try $0.say(gets(3_000)) }.joined()
        #expect(try world.talk(as: "bob").say(gets(1_000)).count == 2_000)
        world.loop.advanceTime(by: .seconds(3))
        answers += try talks.map { try $0.heard() }.joined()
        #expect((1_950...2_050).contains(answers.count / 2) && !answers.contains("-"), "\(answers.count / 2)")
    }

    @Test("answers count as bytes, a command is held for a second at most, and a renewal not at all")
    func bytes() throws {
        let world = try world(.init(bytes: 1_000))
        try world.talk(as: "bob").say("SET a \(String(repeating: "v", count: 20_000))")
        let talk = try world.talk(as: "ada")
        #expect(try talk.say("GET a").count > 20_000)
        #expect(try talk.say("SESSION.RENEW s|PING|GET b") == ":5/+PONG/")
        #expect(try world.talk(as: "ada").say("SESSION.RENEW s|GET b") == ":5/", "A new connection has the same debt.")
        world.loop.advanceTime(by: .seconds(1))
        #expect(try talk.heard() == "_/")
        #expect(try world.talk(as: "bob").say("CLIENT LIST").contains("throttled=1"))
    }

    @Test("a subscriber gets its messages at its rate of bytes and in order", arguments: [1_000, 0])
    func messages(bytes: UInt64) throws {
        let world = try world(.init(operations: 5, bytes: bytes))
        let listener = try world.talk(as: "ada")
        try listener.say("SUBSCRIBE news")
        try world.talk(as: "ada").say(gets(10))
        let numbers = 100..<200
        let padding = String(repeating: "v", count: 64)
        try world.talk(as: "bob").say(numbers.map { "PUBLISH news \(padding)\($0)|" }.joined())
        func heard() throws -> [Int] { try listener.heard().split(separator: padding).compactMap { Int($0.prefix(3)) } }
        world.loop.advanceTime(by: .seconds(3))
        let early = try heard()
        #expect(bytes == 0 ? early.count == 100 : (30...42).contains(early.count))
        world.loop.advanceTime(by: .seconds(10))
        #expect(try early + heard() == Array(numbers))
    }

    @Test("clients without a token share the account of their network")
    func addresses() throws {
        let world = CacheWorld(authenticator: Authenticator(rates: .init(operations: 2)))
        #expect(try CacheTalk(world).say(gets(9)) == "$-1/$-1/$-1/" && CacheTalk(world).say("GET a") == "")
        func network(_ text: String) throws -> UInt64 {
            try ClientAddress(SocketAddress(ipAddress: text, port: 1)).network
        }
        #expect(try network("192.0.2.1") == network("::ffff:192.0.2.1") && network("192.0.2.1") != network("192.0.2.2"))
        #expect(
            try network("2001:db8::1") == network("2001:db8::2") && network("2001:db8::1") != network("2001:db8:0:1::1")
        )
        var table = NetworkTable<UInt64>()
        for number: UInt64 in 0..<100_000 { _ = table.value(for: number % 1_000 == 0 ? 0 : number) { number } }
        let kept = table.value(for: 0) { 1 }
        #expect(table.count <= NetworkTable<UInt64>.capacity && kept == 0)
    }

    @Test("a principal has no more connections than its limit")
    func connections() throws {
        let world = try world(.init(connections: 1))
        let (first, second) = try (world.talk(as: "ada"), CacheTalk(world))
        #expect(try first.say("AUTH ada-2") == "+OK/" && second.say("AUTH ada-1").hasPrefix("-LIMIT"))
        try first.close()
        #expect(try second.say("AUTH ada-1") == "+OK/")
    }

    @Test("a busy connection does not starve a subscription of its principal")
    func subscription() throws {
        let world = try world(.init(operations: 100))
        let port = QueuePort(eventLoop: world.loop)
        let talk = try world.talk(as: "ada", port: port)
        try world.talk(as: "bob", port: port).say("QUEUE.PUBLISH q payload")
        try world.talk(as: "ada").say(gets(1_000))
        #expect(try !talk.say("QUEUE.SUBSCRIBE q").contains("payload"))
        world.loop.advanceTime(by: .seconds(1))
        #expect(try talk.heard().contains("payload"))
    }

    @Test("debt ends at thirty seconds, and an address has 256 places for connections without a login")
    func bounds() throws {
        let bucket = RateBucket(.init(bytes: 1), defaults: .init())
        for _ in 0..<2 { #expect(bucket.charge(bytes: 1 << 30, at: .uptimeNanoseconds(0)) == .seconds(30)) }
        let (anonymous, all) = (AnonymousClients(rates: .init()), Budget(limit: 1_000))
        let seats = (0..<300).map { _ in anonymous.seat(for: ClientAddress(nil), among: all) }
        let other = ClientAddress(try SocketAddress(ipAddress: "192.0.2.1", port: 1))
        #expect(!anonymous.seat(for: other, among: all).isEmpty)
        #expect(seats.filter { !$0.isEmpty }.count == 256)
    }
}
