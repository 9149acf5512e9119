// SPDX-License-Identifier: Apache-2.0
import NIOEmbedded
import SynclineAccessCore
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

    @Test(
        "every kind of request answers as it does one by one",
        arguments: [
            "SET a 1|GET a|GET b|INCR a|APPEND a xyz|STRLEN a|GETRANGE a 1 2|EXISTS a b|GETDEL a",
            "MSET a 1 b 2|MGET a b c|MSETNX b 3 c 4|DEL a c|SET b 5 EX 60|TTL b|PERSIST b",
            "SET a 1|COPY a b|RENAME a c|RENAMENX b c|RENAME none d|MGET a b c|DEL a",
            "HSET h f 1 g 2|HMGET h f x|HLEN h|HGETALL h|TYPE h|INCR h",
            "RPUSH l 1 2 3|LMOVE l m LEFT RIGHT|LPOP l|LRANGE l 0 -1|SADD s 1 2|SADD t 2|SINTERSTORE u s t",
            "PFADD p 1 2|PFADD q 3|PFMERGE r p q|PFCOUNT r|DEL r",
            "SET a 1|PUBLISH news 1|MULTI|INCR a|LPUSH a 1|EXEC",
            "SET a 1|EVAL return{redis.call('incr',KEYS[1]),ARGV[1],{err='no'}} 1 a x",
        ]
    )
    func answers(commands: String) throws {
        let (talk, alone) = (try CacheTalk(), try CacheTalk())
        lead(talk.world)
        let expected = try commands.split(separator: "|").map { try alone.say(String($0)) }.joined()
        #expect(try talk.say(commands) + talk.heardLater() == expected)
        #expect(talk.cache.calls == ["batch"])
    }

    @Test("the leader holds a script to the grants of its caller")
    func grants() throws {
        let world = try CacheWorld(principals: Principal("ada", ["read,write cache:a"]))
        let talk = try world.talk(as: "ada")
        lead(world)
        let heard = try talk.say("EVAL redis.call('set','a',1);redis.call('set','b',1) 1 a") + talk.heardLater()
        #expect(heard.contains("NOPERM") && talk.cache.calls.first == "batch")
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
