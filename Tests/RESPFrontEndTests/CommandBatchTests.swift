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

@Suite("The commits that a connection's pipelined commands share")
struct CommandBatchTests {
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

    @Test("they share commits in their order, as many as a batch takes")
    func shared() throws {
        let talk = try CacheTalk()
        let heard = try pipeline(Array(repeating: Self.append("a"), count: 200), on: talk)
        #expect(heard == (1...200).map { ":\($0)/" }.joined())
        #expect(talk.cache.commits.count { $0.steps.contains(where: \.isWrite) } == 1)
    }

    @Test(
        "nothing overtakes one that cannot join the batch",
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
        try talk.say("MULTI|INCR a|EXEC|MULTI|INCR a|EXEC|GET a")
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

    // MARK: Plain commands

    @Test("no command starts beside one on another key", arguments: ["GET counter", "LPOP jobs", "HGET user name"])
    func overtaking(second: String) throws {
        let talk = try CacheTalk()
        talk.cache.holds = true
        try talk.say("SET lock 1 NX|" + second)
        #expect(talk.cache.calls.count == 1 && talk.cache.calls[0].hasPrefix("write"))
        talk.cache.complete()
        talk.world.loop.run()
        #expect(talk.cache.calls.count == 2)
    }

    @Test("reads that miss are fetched side by side, and answered in their order", arguments: ["GET", "STRLEN"])
    func prefetch(command: String) throws {
        let talk = try CacheTalk()
        talk.cache.holds = true
        try talk.say(words: command, "a")
        for key in ["b", "c"] { try talk.say(words: command, key) }
        #expect(talk.cache.held.map(\.text).prefix(2) == ["read a", "read b"])
        talk.cache.complete(1)
        talk.cache.store(CacheKey("b"), [49])
        talk.cache.hasHits = true
        talk.cache.completeAll()
        #expect(try talk.heard() == (command == "GET" ? "$-1/$1/1/$-1/" : ":0/:1/:0/"))
    }

    @Test("a long pipeline of misses fetches each line once, a window at a time", arguments: ["GET", "STRLEN"])
    func longPrefetch(command: String) throws {
        let talk = try CacheTalk()
        talk.cache.holds = true
        talk.cache.lines = []
        var heard = try talk.say((0..<3_000).map { "\(command) k\($0)" }.joined(separator: "|"))
        var windows: [Int] = []
        while !talk.cache.held.isEmpty {
            windows.append(talk.cache.held.count)
            for _ in talk.cache.held { talk.cache.complete() }
            talk.world.loop.advanceTime(by: .milliseconds(1))
            heard += try talk.heard()
        }
        #expect(heard == String(repeating: command == "GET" ? "$-1/" : ":0/", count: 3_000))
        #expect(windows.reduce(0, +) == 3_000 && windows.count <= 6 && windows.allSatisfy { $0 <= 1_025 }, "\(windows)")
    }

    /// Returns the number of times that the commands wait for a commit, and their answers.
    private func rounds(of commands: String, on talk: CacheTalk) throws -> (count: Int, heard: String) {
        talk.cache.holds = true
        var heard = try talk.say(commands)
        var count = 0
        while case let held = talk.cache.held.map(\.text), !held.isEmpty {
            if held.contains(where: { $0.hasPrefix("write") || $0.hasPrefix("commit") }) { count += 1 }
            for _ in held { talk.cache.complete() }
            talk.world.loop.advanceTime(by: .milliseconds(1))
            heard += try talk.heard()
        }
        return (count, heard)
    }

    @Test(
        "plain commands share commits, and answer as they do one by one",
        arguments: [
            "RPUSH list% a", "HSET user% name %|SADD users %", "SET key% %|GET key%", "SET result% 1|PUBLISH done %",
            "LPUSH from % %|LMOVE from to LEFT RIGHT", "SET text% a|INCR text%|RPUSH text% b|RPUSH list %|LLEN list",
            "ZADD set% 1 a|EXPIRE set% 60|TTL set%", "MSET a % b %|MGET a b", "RPUSH list% a|MULTI|INCR n|EXEC",
        ],
        [false, true]
    )
    func plain(pattern: String, isStrict: Bool) throws {
        let commands = Self.repeated(pattern, times: 40)
        var configuration = RESPServerConfiguration()
        configuration.pipelineOrder = isStrict ? .strict : .redis
        let talk = try CacheTalk(CacheWorld(configuration))
        let (count, heard) = try rounds(of: commands, on: talk)
        let alone = try CacheTalk()
        #expect(try heard == commands.split(separator: "|").map { try alone.say(String($0)) }.joined())
        #expect(talk.cache.entries.mapValues(\.value) == alone.cache.entries.mapValues(\.value))
        #expect(count == 1)
    }

    @Test(
        "what would lose a guarantee goes its own way",
        arguments: [
            ("RPUSH a% 1|LPOP b%", 20), ("RPUSH a% 1|SET b% 1 LOCK l TOKEN 1", 20),
            ("RPUSH a% 1|SET b% 1 DURABILITY local", 20),
        ]
    )
    func ownWay(pattern: String, times: Int) throws {
        let talk = try CacheTalk()
        let heard = try rounds(of: Self.repeated(pattern, times: times), on: talk).heard
        #expect(heard.split(separator: "/").count { $0 == ":1" } == times && talk.cache.commits.isEmpty)
    }

    private static func repeated(_ pattern: String, times: Int) -> String {
        (0..<times).map { pattern.replacing("%", with: "\($0)") }.joined(separator: "|")
    }

    private static let pushes = repeated("RPUSH list% a", times: 20)

    @Test("keys whose writes need no log stay out of batches")
    func unlogged() throws {
        let talk = try CacheTalk()
        talk.cache.isOwner = true
        #expect(
            try rounds(of: Self.repeated("INCR n%", times: 20), on: talk) == (1, String(repeating: ":1/", count: 20))
        )
        #expect(talk.cache.commits.isEmpty)
    }

    @Test("after a refused commit each plain command gets its own answer, without another batch")
    func refused() throws {
        let talk = try CacheTalk()
        talk.cache.commitRefusal = .outOfMemory
        talk.cache.refusals[CacheKey("list5")] = .outOfMemory
        let answers = try rounds(of: Self.pushes, on: talk).heard.split(separator: "/").map { $0.prefix(4) }
        #expect(answers == (0..<20).map { $0 == 5 ? "-OOM" : ":1" } && talk.cache.commits.count == 1)
    }

    @Test("a plain command that lacks a grant is refused, and the others are carried out")
    func plainGrants() throws {
        let talk = try CacheWorld(principals: Principal("ada", ["read,write cache:list*"])).talk(as: "ada")
        let heard = try rounds(of: Self.pushes.replacing("list5", with: "other"), on: talk).heard
        #expect(heard.split(separator: "/").map { $0.prefix(7) } == (0..<20).map { $0 == 5 ? "-NOPERM" : ":1" })
        #expect(talk.cache.entries.count == 19)
    }

    @Test("after an unknown commit the writes are unknown and the reads have failed, and none runs again")
    func plainUnknown() throws {
        let talk = try CacheTalk()
        talk.cache.commitFailure = .unknown(reason: "no answer")
        let heard = try rounds(of: "RPUSH a 1|RPUSH b 1|LLEN b|" + Self.pushes, on: talk).heard
        let codes = heard.split(separator: "/").map { $0.prefix { $0 != " " } }
        #expect(codes == ["-UNKNOWN", "-UNKNOWN", "-UNAVAILABLE"] + Array(repeating: "-UNKNOWN", count: 20))
        #expect(talk.cache.commits.count == 1)
    }
}
