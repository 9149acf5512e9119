// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineAccessCore
import SynclineCacheCore
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("A connection's pipelined scripts and transactions")
struct RiderTests {
    /// The script uses a key that it does not declare, so only the connection can keep the order.
    private static func append(_ text: String, then rest: String = "") -> String {
        "EVAL local\tn=redis.call('append','log',ARGV[1]);\(rest)return(n) 1 \(text) \(text)"
    }

    private func pipeline(_ commands: [String], on talk: CacheTalk) throws -> String {
        talk.cache.holds = true
        var heard = try talk.say(commands.joined(separator: "|"))
        for _ in 0..<8 {
            talk.cache.completeAll()
            talk.world.loop.advanceTime(by: .milliseconds(10))
            heard += try talk.heard()
        }
        return heard
    }

    private func log(_ talk: CacheTalk) -> String {
        String(decoding: talk.cache.entries[CacheKey("log")]?.value ?? [], as: UTF8.self)
    }

    @Test("they share commits in their order, as many as a convoy takes")
    func shared() throws {
        let talk = try CacheTalk()
        let heard = try pipeline(Array(repeating: Self.append("a"), count: 200), on: talk)
        #expect(heard == (1...200).map { ":\($0)/" }.joined() && talk.cache.commits.count == 3)
    }

    @Test(
        "nothing overtakes one that cannot stay in the convoy",
        arguments: [
            append("c", then: "redis.call('dbsize');"), append("c", then: "for\ti=1,50000\tdo\tend;"), "APPEND log c",
            "MULTI|APPEND log c|PING|EXEC", "WATCH log|MULTI|APPEND log c|EXEC", "MULTI|APPEND log c|EXEC",
            "EVALSHA \(String(repeating: "0", count: 40)) 0|" + append("c"),
            append("x", then: "error();") + "|" + append("c"),
            "MULTI|APPEND log x|GET|EXEC|" + append("c"), "MULTI|APPEND log x|DISCARD|" + append("c"),
        ]
    )
    func order(third: String) throws {
        let talk = try CacheTalk()
        let heard = try pipeline(
            [Self.append("a"), Self.append("b"), third, Self.append("d"), Self.append("e")],
            on: talk
        )
        #expect(log(talk) == "abcde" && heard.hasPrefix(":1/:2/") && heard.hasSuffix(":4/:5/"))
    }

    @Test("an EXEC behind a script keeps what the connection has watched")
    func watched() throws {
        let talk = try CacheTalk()
        let heard = try pipeline(["WATCH log", Self.append("a"), "MULTI|APPEND log x|EXEC"], on: talk)
        #expect(log(talk) == "a" && heard.hasSuffix("*-1/"))
    }

    @Test("one that lacks a grant is refused, and the others are carried out")
    func grants() throws {
        let talk = try CacheWorld(principals: Principal("ada", ["read,write cache:log"])).talk(as: "ada")
        let heard = try pipeline(["log a", "log b", "other x", "log c"].map { "MULTI|APPEND \($0)|EXEC" }, on: talk)
        #expect(log(talk) == "abc" && talk.cache.entries.count == 1 && heard.contains("-EXECABORT"))
    }

    @Test("an unknown outcome is told to each, and none runs again")
    func unknown() throws {
        let talk = try CacheTalk()
        talk.cache.commitFailure = .unknown(reason: "no answer")
        let heard = try pipeline(Array(repeating: "MULTI|INCR a|EXEC", count: 3), on: talk)
        #expect(heard.split(separator: "-UNKNOWN").count == 4 && talk.cache.commits.count == 1)
    }

    @Test("a node that stops answers those that have shared a commit")
    func drain() throws {
        let talk = try CacheTalk()
        talk.cache.holds = true
        try talk.say("MULTI|INCR a|EXEC|MULTI|INCR a|EXEC|INCR a")
        talk.channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.drain)
        talk.cache.completeAll()
        #expect(try talk.heard() == "*1/:1/+OK/+QUEUED/*1/:2/" && !talk.isOpen)
    }

    @Test("those that share a commit are not told that they were refused when the login ends meanwhile")
    func revoked() throws {
        let talk = try CacheWorld(principals: Principal("ada", ["read,write cache:a"])).talk(as: "ada")
        talk.cache.holds = true
        try talk.say("MULTI|INCR a|EXEC|MULTI|INCR a|EXEC")
        talk.world.services.authenticator.knowing([])
        talk.cache.completeAll()
        #expect(try talk.heard().hasPrefix("*1/:1/+OK/+QUEUED/*1/:2/"))
    }

    @Test("those that return more values than a home may are read at the node", arguments: [2, 12])
    func returnedValues(count: Int) throws {
        let talk = try CacheTalk()
        _ = try pipeline(Array(repeating: "MULTI|INCR a|GET a|EXEC", count: count), on: talk)
        #expect(talk.cache.calls == (count == 2 ? ["commit a"] : ["turn a", "commit a"]))
    }
}
