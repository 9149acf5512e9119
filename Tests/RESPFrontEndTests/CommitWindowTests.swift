// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineLoopSupport
@testable import SynclineRESPFrontEnd

@Suite("The commit window")
struct CommitWindowTests {
    private static let value = String(repeating: "x", count: 300 << 10)

    private let world = CacheWorld(RESPServerConfiguration().relaxed)
    private var window: CommitWindow { world.services.configuration.budget.commits }

    /// Takes tickets of 64 KiB until there are none.
    private func fill() -> [CommitWindow.Ticket] { Array(AnyIterator { window.take(64 << 10) }) }

    private func pass(periods: Int) { for _ in 0..<periods * CommitWindow.ticksPerPeriod { window.tick() } }

    @Test("it is as large as what was committed in the last half second, within its bounds")
    func size() {
        #expect((0..<6).map { _ in fill().count / 16 } == [1, 1, 2, 4, 8, 8])
        pass(periods: 1)
        var tickets = fill()
        tickets.removeLast(96)
        pass(periods: 1)
        #expect(tickets.count == 32 && fill().count == 96 - 32)
        tickets = []
        pass(periods: 2)
        #expect(fill().count == 16)
    }

    @Test("writes that hang stop counting, and a pause ends by itself")
    func stalls() {
        let hanging = fill()
        pass(periods: CommitWindow.countedPeriods - 1)
        #expect(window.take(1) == nil)
        pass(periods: 1)
        window.pause()
        #expect(window.take(1) == nil)
        pass(periods: 1)
        #expect(fill().count == hanging.count)
    }

    @Test(
        "large writes of all connections share it in their order, and small requests pass",
        arguments: ["SET # VALUE", "APPEND # VALUE", "MSET # VALUE"]
    )
    func sharing(command: String) throws {
        world.cache.holds = true
        let talks = try (0..<8).map { _ in try CacheTalk(world) }
        for (number, talk) in talks.enumerated() {
            try talk.say(command.replacing("#", with: "k\(number)").replacing("VALUE", with: Self.value))
        }
        try CacheTalk(world).say("SET small 1")
        #expect(world.cache.held.count == 5 && world.cache.held.last?.text == "write small")
        let handler = try talks[7].channel.pipeline.syncOperations.handler(type: RESPConnectionHandler.self)
        #expect(handler.isPushingBack)
        try talks[4].close()
        world.cache.holds = false
        world.cache.completeAll()
        for number in [0, 1, 2, 3, 5, 6, 7] { #expect(try talks[number].heardLater().count { $0 == "/" } == 1) }
        #expect(try talks[7].say("EXISTS k4 k5 k6 k7") == ":3/" && !handler.isPushingBack)
    }

    @Test("a pipeline of small writes needs one turn, which comes before that of a larger write")
    func smallWrites() throws {
        world.cache.holds = true
        var tickets = fill()
        let (large, small) = (try CacheTalk(world), try CacheTalk(world))
        try large.say("SET large \(Self.value)")
        try small.say((0..<32).map { "APPEND k\($0) \(Self.value.prefix(3 << 10))" }.joined(separator: "|"))
        #expect(world.cache.held.count < 8)
        tickets.removeLast()
        _ = try small.heardLater() + large.heardLater()
        let started = world.cache.held.map(\.text)
        #expect(started == (0..<32).map { "write k\($0)" })
        #expect(tickets.count == 15)
    }

    @Test("a transaction and a script wait for it too", arguments: ["MULTI|SET a VALUE|EXEC", "EVAL return 0 VALUE"])
    func transactions(commands: String) throws {
        var tickets = fill()
        let talk = try CacheTalk(world)
        let early = try talk.say(commands.replacing("VALUE", with: Self.value)) + talk.heardLater()
        #expect(["", "+OK/+QUEUED/"].contains(early))
        tickets.removeAll()
        #expect(try ["*1/+OK/", "$-1/"].contains(talk.heardLater()))
    }
}
