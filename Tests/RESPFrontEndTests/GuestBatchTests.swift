// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineAccessCore
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore
@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineRedisCommands
@testable import SynclineServices

@Suite("Batches that travel to the leader of another node")
struct GuestBatchTests {
    /// The leader's changes are not stored, so each pipeline has to be one batch.
    private func lead(_ world: CacheWorld, before early: [BatchResult] = []) {
        let services = world.services
        let shared = services.scripts.loop(world.loop, services.configuration.budget)
        let runner = GuestBatches(on: world.loop, services.authenticator) {
            ScriptHost(services.scripts, loop: shared, accessContext: $0, context: services)
        }.runner
        world.cache.leader = { [unowned cache = world.cache] batch in
            early + [runner(batch.encoded(), cache).map { .ran($0.answer) } ?? .declined]
        }
    }

    @Test("pipelined reads that lose their lines go as one batch", arguments: ["GET", "STRLEN"])
    func lostLines(command: String) throws {
        let talk = try CacheTalk()
        lead(talk.world)
        talk.cache.holds = true
        var heard = try talk.say((0..<100).map { "\(command) k\($0)" }.joined(separator: "|"))
        for _ in 0..<3 {
            for _ in talk.cache.held { talk.cache.complete() }
            heard += try talk.heardLater()
        }
        #expect(heard == String(repeating: command == "GET" ? "$-1/" : ":0/", count: 100))
        #expect(talk.cache.calls.count { $0 == "batch" } == 1)
    }

    @Test(
        "every kind of request answers as it does one by one",
        arguments: [
            "SET a 1|GET a|GET b|INCR a|APPEND a xyz|STRLEN a|GETRANGE a 1 2|EXISTS a b|GETDEL a",
            "MSET a 1 b 2|MGET a b c|MSETNX b 3 c 4|DEL a c|SET b 5 EX 60|TTL b|PERSIST b",
            "SET a 1|COPY a b|RENAME a c|RENAMENX b c|RENAME none d|MGET a b c|DEL a",
            "HSET h f 1 g 2|HMGET h f x|HLEN h|HGETALL h|TYPE h|INCR h",
            "RPUSH l 1 2 3|LMOVE l m LEFT RIGHT|LPOP l|LRANGE l 0 -1|SADD s 1 2|SADD t 2|SINTERSTORE u s t",
            "SET a foobar|BITCOUNT a|BITCOUNT a 5 -9 BIT|BITPOS a 0 1|BITPOS b 1|RPUSH l 1|BITCOUNT l|DEL a",
            "PFADD p 1 2|PFADD q 3|PFMERGE r p q|PFCOUNT r|DEL r",
            "SET a 1|PUBLISH news 1|MULTI|INCR a|LPUSH a 1|EXEC",
            "MULTI|SET a 1|KEYS *|DBSIZE|SCAN 0 MATCH a TYPE string|DEL a|KEYS a|EXEC",
            "SET a 1|EVAL return{redis.call('incr',KEYS[1]),ARGV[1],{err='no'}} 1 a x",
        ]
    )
    func answers(commands: String) throws {
        let (talk, alone) = (try CacheTalk(), try CacheTalk())
        lead(talk.world)
        let expected = try commands.split(separator: "|").map { try alone.say(String($0)) + alone.heardLater() }
            .joined()
        #expect(try talk.say(commands) + talk.heardLater() == expected)
        #expect(talk.cache.calls == ["batch"])
    }

    @Test("messages leave from the shard's loop, whichever client's loop gets to its answer first")
    func messages() throws {
        let world = CacheWorld()
        let (services, budget) = (world.services, world.services.configuration.budget)
        let listener = try CacheTalk(world)
        try listener.say("SUBSCRIBE news")
        lead(world)
        let cache = NIOLoopBound(world.cache, eventLoop: world.loop)
        var ports = CachePorts(world.cache)
        ports.router = TransactionRouter(shardLoops: [world.loop]) { _ in CachePorts(cache.value) }
        let loops = [EmbeddedEventLoop(), EmbeddedEventLoop()]
        var answered: [String] = []
        for (loop, text) in zip(loops, ["1", "2"]) {
            let (shared, access) = (services.scripts.loop(loop, budget), AccessContext(services.authenticator))
            let message = ChannelMessage(channel: Array("news".utf8), payload: Array(text.utf8))
            CacheService(ports, timeout: .milliseconds(5_000), loop: loop, budget: budget).run(
                RequestTransaction(requests: [.write(CacheKey("a"), .add(1), .init()), .publish(message)]),
                ScriptHost(services.scripts, loop: shared, accessContext: access, context: services)
            ) { _ in answered.append(text) }
        }
        #expect(world.cache.calls.isEmpty)
        world.loop.run()
        for loop in loops.reversed() { loop.run() }
        #expect(answered == ["2", "1"])
        #expect(try listener.heardLater() == "*3/$7/message/$4/news/$1/1/*3/$7/message/$4/news/$1/2/")
    }

    @Test("the leader holds a script to the grants of its caller")
    func grants() throws {
        let world = try CacheWorld(principals: Principal("ada", ["read,write cache:a"]))
        let talk = try world.talk(as: "ada")
        lead(world)
        let heard = try talk.say("EVAL redis.call('set','a',1);redis.call('set','b',1) 1 a") + talk.heardLater()
        #expect(heard.contains("NOPERM") && talk.cache.calls.first == "batch")
    }

    @Test("a listing shows the caller's keys as they are at its place, at the leader or not", arguments: [true, false])
    func listings(atLeader: Bool) throws {
        let world = try CacheWorld(
            principals: Principal("ada", ["read,write cache:a*", "write cache:b", "read node:*"])
        )
        let talk = try world.talk(as: "ada")
        try talk.say("SET a1 1|SET a2 1|SET b 1")
        if atLeader { lead(world) }
        _ = try talk.say("MULTI|KEYS *|DEL a1|SET a2 2|SET a3 3|SET a4 4|KEYS *|SCAN 0|DBSIZE|DEL a2 a3 a4|DBSIZE")
        let names = "*3/$2/a2/$2/a3/$2/a4/"
        let expected = "*10/*2/$2/a1/$2/a2/:1/+OK/+OK/+OK/\(names)*2/$1/0/\(names):4/:3/:1/"
        #expect(try talk.say("EXEC") + talk.heardLater() == expected)
        #expect(talk.cache.calls.contains("count") != atLeader)
    }

    @Test(
        "a pop of several keys chooses its key at the leader",
        arguments: [("LMPOP 2 a b LEFT", "*2/$1/a/*1/$1/1/"), ("BLPOP a b 0", "*2/$1/a/$1/1/")]
    )
    func pops(command: String, reply: String) throws {
        let talk = try CacheTalk()
        let other = try CacheTalk(talk.world)
        try talk.say("RPUSH b 2")
        lead(talk.world)
        let leader = talk.cache.leader
        talk.cache.leader = { batch in
            _ = try? other.say("RPUSH a 1")
            return leader?(batch) ?? []
        }
        #expect(try talk.say(command) + talk.heardLater() == reply)
    }

    @Test("what pops have taken is put back if their outcome comes after the client was told that it is unknown")
    func latePops() throws {
        let talk = try CacheTalk()
        try talk.say("RPUSH jobs a b c")
        lead(talk.world, before: [.failed(.unknown(reason: "no answer"))])
        let heard = try talk.say("SET x 1|LPOP jobs|LPOP jobs") + talk.heardLater()
        #expect(heard.split(separator: "/").map { $0.prefix(8) } == Array(repeating: "-UNKNOWN", count: 3))
        talk.cache.leader = nil
        #expect(try talk.say("LRANGE jobs 0 2") == "*3/$1/a/$1/b/$1/a/")
    }
}
