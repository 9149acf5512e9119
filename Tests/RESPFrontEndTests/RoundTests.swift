// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineAccessCore
import SynclineCacheCore
import SynclinePrimitives
import SynclineScriptCore
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

/// Each test begins with a commit of `a` under way, which makes it 1. What follows has to wait for it.
@Suite("Rounds")
struct RoundTests {
    private let increment = "return redis.call('incr', KEYS[1])"
    private let limiter = "MULTI|INCR a|EXPIRE a 9|EXEC"
    private let a = CacheKey("a")

    private func occupy(_ talk: CacheTalk) throws -> CacheTalk {
        talk.cache.holds = true
        try talk.say(limiter)
        #expect(talk.cache.held.map(\.text) == ["commit a"])
        return talk
    }

    private func eval(_ script: String, _ world: CacheWorld) throws -> CacheTalk {
        let talk = try CacheTalk(world)
        let answer = try talk.say(words: "EVAL", script, "1", "a")
        #expect(answer == "")
        return talk
    }

    private func heard(_ talks: [CacheTalk]) throws -> [String] { try talks.map { try $0.heard() } }

    @Test("scripts and EXEC share a commit, also with one that comes during the hold, and none is answered before")
    func shared() throws {
        let first = try occupy(CacheTalk())
        let (world, cache) = (first.world, first.cache)
        var talks = try [eval(increment, world), CacheTalk(world)]
        try talks[1].say("MULTI|INCR a|TTL a|EXEC")
        cache.complete()
        talks.append(try eval("return redis.call('incr', KEYS[1]) * redis.call('ttl', KEYS[1])", world))
        cache.complete()
        #expect(cache.calls == ["commit a", "hold a", "commit a"])
        #expect(try heard([first] + talks) == ["*2/:1/:1/", "", "", ""])
        cache.complete()
        #expect(try heard(talks) == [":2/", "*2/:3/:9/", ":36/"])
        #expect(cache.entries[a]?.value == [0x34] && cache.openHolds.isEmpty)
        // The values are older than the last member, so time must not stand still for them.
        #expect(cache.commits.last?.defersExpiry == false)
    }

    @Test("a script's first attempt holds its keys, and what it has only read is confirmed")
    func heldAtOnce() throws {
        let talk = try CacheTalk()
        #expect(try talk.say(words: "EVAL", increment, "1", "a") == ":1/")
        #expect(try talk.say(words: "EVAL", "return redis.call('get', KEYS[1])", "1", "a") == "$1/1/")
        #expect(talk.cache.calls == ["hold a", "commit a", "hold a", "commit a"])
        #expect(talk.cache.commits.map { $0.steps[0].isWrite } == [true, false] && talk.cache.openHolds.isEmpty)
        // Only a commit through a hold is logged whatever it does.
        #expect(talk.cache.commits.map(\.defersExpiry) == [true, false])
    }

    @Test("a check that fails on held values is confirmed, since a deposed home may have given them")
    func failedCheck() throws {
        let talk = try CacheTalk()
        try talk.say("SET a 1")
        talk.cache.beforeCommit = { [cache = talk.cache, a] in if cache.commits.isEmpty { cache.remove(a) } }
        #expect(try talk.say("CACHE.COMMIT IFABSENT a INCREMENT b").hasPrefix("*"))
        #expect(talk.cache.entries[CacheKey("b")]?.value == [0x31])
    }

    @Test("a script that was expected to read begins anew on held keys when it writes")
    func turnsWriter() throws {
        let talk = try CacheTalk()
        let script = "if ARGV[1] then redis.call('incr', KEYS[1]) end return redis.call('get', KEYS[1])"
        try talk.say(words: "EVAL", script, "1", "a")
        talk.cache.calls = []
        #expect(try talk.say(words: "EVAL", script, "1", "a", "write") == "$1/1/")
        #expect(talk.cache.calls.suffix(2) == ["hold a", "commit a"] && talk.cache.commits.count == 2)
    }

    @Test("a script on a key that needs no log takes no hold")
    func unloggedScript() throws {
        let talk = try CacheTalk()
        talk.cache.isOwner = true
        #expect(try talk.say(words: "EVAL", increment, "1", "a") == ":1/")
        #expect(talk.cache.calls == ["snapshot a", "commit a"])
    }

    @Test("a script that fails, or lacks a grant, changes nothing and costs the others nothing")
    func ownErrors() throws {
        let world = try CacheWorld(
            principals: Principal("ada", ["read,write cache:a*"]),
            Principal("bob", ["read cache:a*"])
        )
        let first = try occupy(world.talk(as: "ada"))
        let talks = try ["ada", "bob", "ada"].map { try world.talk(as: $0) }
        for (talk, script) in zip(talks, ["redis.call('incr', 'a') error('no')", increment, increment]) {
            try talk.say(words: "EVAL", script, "1", "a")
        }
        first.cache.completeAll()
        let answers = try heard(talks)
        #expect(answers[0].hasPrefix("-ERR") && answers[1].hasPrefix("-NOPERM") && answers[2] == ":2/")
        #expect(first.cache.calls == ["commit a", "hold a", "commit a"])
    }

    @Test("a watched key that an earlier member has changed gives nil")
    func watched() throws {
        let first = try occupy(CacheTalk())
        let talks = try [CacheTalk(first.world), CacheTalk(first.world)]
        for talk in talks {
            try talk.say("WATCH a")
            first.cache.complete(1)
            try talk.say(limiter)
        }
        first.cache.completeAll()
        #expect(try heard(talks) == ["*2/:2/:1/", "*-1/"])
        #expect(first.cache.calls.suffix(2) == ["hold a", "commit a"])
    }

    @Test("a key is not created and removed in one commit, which its watchers would miss")
    func createdAndRemoved() throws {
        let first = try occupy(CacheTalk())
        first.cache.remove(a)
        let talks = try [increment, "return redis.call('del', KEYS[1])"].map { try eval($0, first.world) }
        first.cache.completeAll()
        #expect(try heard(talks) == [":1/", ":1/"])
        #expect(first.cache.commits.count == 3 && first.cache.entries.isEmpty)
    }

    @Test("an unknown outcome is told to all, and nobody runs again")
    func unknown() throws {
        let first = try occupy(CacheTalk())
        let talks = try [increment, increment].map { try eval($0, first.world) }
        first.cache.commitFailure = .unknown(reason: "no answer")
        first.cache.completeAll()
        let answers = try heard(talks)
        #expect(answers.allSatisfy { $0.hasPrefix("-UNKNOWN") } && first.cache.commits.count == 2)
    }

    @Test("after a refusal each member runs alone, and gets its own answer")
    func refused() throws {
        let first = try occupy(CacheTalk())
        let talks = try [increment, "return redis.call('get', KEYS[1])"].map { try eval($0, first.world) }
        first.cache.beforeCommit = { [cache = first.cache] in
            cache.commitRefusal = cache.commits.count < 3 ? .outOfMemory : nil
        }
        first.cache.completeAll()
        let answers = try heard(talks)
        #expect(answers[0].hasPrefix("-OOM") && answers[1] == "$1/1/" && first.cache.openHolds.isEmpty)
    }

    @Test("after a conflict the members run again together")
    func conflict() throws {
        let first = try occupy(CacheTalk())
        let cache = first.cache
        let talks = try [increment, increment].map { try eval($0, first.world) }
        cache.complete()
        cache.store(a, [0x35])
        cache.completeAll()
        #expect(try heard(talks) == [":6/", ":7/"])
        #expect(cache.calls == ["commit a", "hold a", "commit a", "hold a", "commit a"])
    }

    @Test("when a shard does not answer the hold, each member waits for its keys without holding any")
    func failedHold() throws {
        let first = try occupy(CacheTalk())
        let cache = first.cache
        let talks = try [CacheTalk(first.world), CacheTalk(first.world)]
        for (talk, key) in zip(talks, ["b", "c"]) { try talk.say(words: "EVAL", increment, "2", "a", key) }
        cache.holdFailure = .unavailable(reason: "no leader")
        cache.complete()
        cache.holdFailure = nil
        cache.complete()
        #expect(cache.held.map(\.text) == ["snapshot a b", "snapshot a c"])
        cache.completeAll()
        #expect(try heard(talks) == [":2/", ":3/"])
    }

    @Test("those for whom a round has no room take the next")
    func full() throws {
        let first = try occupy(CacheTalk())
        var talks = try [CacheTalk(first.world)]
        first.cache.store(CacheKey("large"), Array(repeating: 0, count: RoundLimits.bytes))
        try talks[0].say(words: "EVAL", "redis.call('append', KEYS[2], 'x') \(increment)", "2", "a", "large")
        talks += try [increment, increment].map { try eval($0, first.world) }
        first.cache.completeAll()
        #expect(try heard(talks) == [":2/", ":3/", ":4/"])
        #expect(first.cache.calls == ["commit a", "hold a large", "commit a large", "hold a", "commit a"])
    }

    @Test("a script that cannot peek at a further key takes the next round, which holds that too")
    func undeclared() throws {
        let first = try occupy(CacheTalk())
        first.cache.peeked[CacheKey("b")] = .some(nil)
        let scripts = ["redis.call('incr', 'a') return redis.call('incr', 'b')", increment]
        let talks = try scripts.map { try eval($0, first.world) }
        first.cache.completeAll()
        #expect(try heard(talks) == [":1/", ":2/"])
        #expect(first.cache.calls == ["commit a", "hold a", "peek b", "commit a", "hold a b", "commit a b"])
        #expect(first.cache.entries[a]?.value == [0x33])
    }

    @Test(
        "a script that is long or lists keys leaves the round without a trace",
        arguments: ["for i = 1, 100000 do end", "redis.call('dbsize')"]
    )
    func leaves(rest: String) throws {
        let first = try occupy(CacheTalk())
        let scripts = ["local n = redis.call('incr', 'a') \(rest) return n", increment]
        let talks = try scripts.map { try eval($0, first.world) }
        for _ in 0..<40 {
            first.cache.completeAll()
            first.world.loop.advanceTime(by: .milliseconds(10))
        }
        #expect(try heard(talks) == [":3/", ":2/"])
    }

    @Test("a transaction locks one prefix for all its listings, and its commit confirms that")
    func prefixes() throws {
        let talk = try CacheTalk()
        let heard = try talk.say("MULTI|KEYS job:1:*|KEYS job:1:a*|KEYS job:2:*|EXEC") + talk.heardLater()
        #expect(heard.hasSuffix("*3/*0/*0/*0/"))
        let locked = ["job:1:*", "job:*"].map { KeyPrefix(KeyPattern(Array($0.utf8)), in: .zero) }
        #expect(talk.cache.lockedPrefixes == locked && talk.cache.openHolds.isEmpty)
        #expect(talk.cache.commits.map { $0.prefix != nil } == [true])
    }

    @Test("a listing locks only what its caller may read")
    func grantedPrefix() throws {
        let world = try CacheWorld(
            principals: Principal("ada", ["read cache:ada:a*", "read cache:ada:b", "write cache:*"])
        )
        let talk = try world.talk(as: "ada")
        #expect(try (talk.say("MULTI|KEYS *|EXEC") + talk.heardLater()).hasSuffix("*1/*0/"))
        #expect(talk.cache.lockedPrefixes == [KeyPrefix(KeyPattern(Array("ada:*".utf8)), in: .zero)])
    }

    @Test("a round takes no further member after so many steps")
    func manySteps() throws {
        let first = try occupy(CacheTalk())
        let talks = try (0..<40).map { _ in try eval("for i = 1, 10000 do end \(increment)", first.world) }
        for _ in 0..<10 {
            first.cache.completeAll()
            first.world.loop.advanceTime(by: .milliseconds(10))
        }
        #expect(try heard(talks) == (2...41).map { ":\($0)/" })
        #expect((3...6).contains(first.cache.commits.count))
    }

    @Test("a member that turns out to wait for Redis leaves alone")
    func burdensome() throws {
        let talk = try CacheTalk()
        talk.cache.throughKeys = [CacheKey("b")]
        let first = try occupy(talk)
        let scripts = [increment, "redis.call('set', 'b', 'x') \(increment)", increment]
        let talks = try scripts.map { try eval($0, first.world) }
        first.cache.completeAll()
        #expect(try heard(talks) == [":2/", ":4/", ":3/"])
        #expect(first.cache.calls.count { $0 == "commit a" } == 2)
    }

    @Test("a commit that waits for Redis keeps nobody from its other keys")
    func through() throws {
        let first = try CacheTalk()
        (first.cache.throughKeys, first.cache.holds) = ([CacheKey("b")], true)
        try first.say("MULTI|INCR a|INCR b|EXEC")
        try CacheTalk(first.world).say(limiter)
        #expect(first.cache.held.map(\.text) == ["commit a b", "commit a"])
    }

    @Test("a member whose time is up while it waits has done nothing")
    func late() throws {
        let first = try occupy(CacheTalk())
        let talk = try eval(increment, first.world)
        let timeout = first.world.services.configuration.requestTimeout
        first.world.loop.advanceTime(by: .nanoseconds(Int64(timeout.nanoseconds)))
        #expect(try talk.heard().hasPrefix("-UNAVAILABLE"))
        first.cache.completeAll()
        #expect(first.cache.calls == ["commit a"])
    }

    @Test(
        "reads and what needs versions wait for no round",
        arguments: [
            "EVAL_RO return(redis.call('get',KEYS[1])) 1 a", "MULTI|GET a|TTL a|EXEC", "CACHE.COMMIT INCREMENT a GET a",
            "CLIENT TRACKING ON NOLOOP|MULTI|INCR a|EXPIRE a 9|EXEC",
        ]
    )
    func outside(commands: String) throws {
        let first = try occupy(CacheTalk())
        let talk = try CacheTalk(first.world, protocol: 3)
        try talk.say(commands)
        #expect(first.cache.held.count == 2)
    }

    @Test("EXEC on a counter that needs no log waits for no round")
    func unlogged() throws {
        let first = try occupy(CacheTalk())
        first.cache.isOwner = true
        let talk = try CacheTalk(first.world)
        try talk.say(limiter)
        #expect(first.cache.held.map(\.text) == ["commit a", "commit a"])
    }

    @Test("a client that keeps copies is told if a later member has changed what it read")
    func tracking() throws {
        let first = try occupy(CacheTalk())
        let reader = try CacheTalk(first.world, protocol: 3)
        try reader.say("CLIENT TRACKING ON")
        try reader.say(words: "EVAL", "return redis.call('get', KEYS[1])", "1", "a")
        let writer = try eval(increment, first.world)
        first.cache.completeAll()
        #expect(try heard([reader, writer]) == ["$1/1/>2/$10/invalidate/*1/$1/a/", ":2/"])
    }

    private let takeJob = "return redis.call('append', 'j' .. redis.call('incr', KEYS[1]), 'x')"

    @Test("members peek at further keys and stay, and an old peek costs only a conflict", arguments: [false, true])
    func peeks(isOld: Bool) throws {
        let first = try occupy(CacheTalk())
        first.cache.store(CacheKey("j3"), [1, 2])
        if isOld { first.cache.peeked[CacheKey("j3")] = LineData(value: nil, version: .zero) }
        let talks = try [takeJob, takeJob].map { try eval($0, first.world) }
        first.cache.completeAll()
        #expect(try heard(talks) == [":1/", ":3/"])
        let again = isOld ? ["hold a j2 j3", "commit a j2 j3"] : []
        #expect(first.cache.calls == ["commit a", "hold a", "peek j2", "peek j3", "commit a j2 j3"] + again)
    }

    @Test("a script that has peeked and then fails has its conditions confirmed")
    func failsAfterPeek() throws {
        let talk = try CacheTalk()
        try talk.say("SET b 1")
        talk.cache.peeked[CacheKey("b")] = LineData(value: nil, version: .zero)
        #expect(
            try talk.say(words: "EVAL", "redis.call('incr', 'a') return redis.call('get', 'b') + 1", "1", "a") == ":2/"
        )
    }

    @Test("a member whose peek gets no answer goes alone, and the others commit")
    func silentShard() throws {
        let first = try occupy(CacheTalk())
        first.cache.peeked[CacheKey("j2")] = .some(nil)
        let talks = try [takeJob, increment].map { try eval($0, first.world) }
        for _ in 0..<2 { first.cache.complete() }
        first.world.loop.advanceTime(by: .seconds(2))
        first.cache.complete()
        #expect(first.cache.held.map(\.text) == ["snapshot a j2", "hold a"])
        for _ in 0..<2 { first.cache.complete(1) }
        #expect(try heard(talks) == ["", ":2/"])
        first.cache.completeAll()
        #expect(try heard(talks) == [":1/", ""])
    }

    @Test("a script that has written a busy key without declaring it joins that key's round instead of committing")
    func busyUndeclaredKey() throws {
        let first = try occupy(CacheTalk())
        let talks = try [CacheTalk(first.world), CacheTalk(first.world)]
        for talk in talks {
            try talk.say("EVAL return(redis.call('incr','a')) 0")
            first.cache.complete(1)
        }
        first.cache.completeAll()
        #expect(try heard(talks) == [":2/", ":3/"])
        #expect(first.cache.calls == ["commit a", "snapshot a", "snapshot a", "hold a", "commit a"])
    }

    @Test("what the homes can answer is joined without a read, but a removal waits for the creation's commit")
    func forwarded() throws {
        let first = try occupy(CacheTalk())
        let talks = try ["APPEND a 1|SET b 1", "GET a|INCR a", "INCR a|DEL b"].map { commands in
            let talk = try CacheTalk(first.world)
            try talk.say("MULTI|\(commands)|EXEC")
            return talk
        }
        first.cache.completeAll()
        #expect(try heard(talks) == ["*2/:2/+OK/", "*2/$2/11/:12/", "*2/:13/:1/"])
        #expect(first.cache.calls == ["commit a", "commit a b", "commit a b"])
    }

    @Test("a watcher does not join values from before its EXEC, since its key may have come and gone")
    func lateWatcher() throws {
        let first = try occupy(CacheTalk())
        let cache = first.cache
        let watcher = try CacheTalk(first.world)
        try watcher.say("WATCH a")
        cache.complete(1)
        let reader = try eval("return redis.call('get', 'b')", first.world)
        for _ in 0..<2 { cache.complete() }
        try watcher.say(limiter)
        cache.completeAll()
        #expect(try heard([reader, watcher]) == ["$-1/", "*2/:2/:1/"])
        #expect(cache.calls.count { $0 == "hold a" } == 2)
    }

    @Test("joined transactions keep their own messages, and pipelines join too")
    func forwardedMessages() throws {
        let first = try occupy(CacheTalk())
        let listener = try CacheTalk(first.world)
        try listener.say("SUBSCRIBE c")
        let talks = try ["MULTI|INCR a|PUBLISH c x|EXEC", "INCR a|INCR b", "MULTI|PUBLISH c y|INCR a|EXEC"].map {
            let talk = try CacheTalk(first.world)
            try talk.say($0)
            return talk
        }
        first.cache.completeAll()
        #expect(try heard(talks).map { String($0.suffix(6)) } == [":2/:1/", ":3/:1/", ":1/:4/"])
        #expect(try listener.heard() == "*3/$7/message/$1/c/$1/x/*3/$7/message/$1/c/$1/y/")
        #expect(first.cache.calls == ["commit a", "commit a b"])
    }

    @Test(
        "a pop of several keys takes from the first that has a member at its commit",
        arguments: ["LMPOP 2 urgent jobs LEFT", "BLPOP urgent jobs 0"]
    )
    func popOfSeveralKeys(pop: String) throws {
        let talk = try CacheTalk()
        let producer = try CacheTalk(talk.world)
        try producer.say("RPUSH jobs ordinary")
        talk.cache.holds = true
        try talk.say(pop)
        while try #require(talk.cache.held.first).text != "hold urgent jobs" { talk.cache.complete() }
        try producer.say("RPUSH urgent first")
        talk.cache.completeAll()
        let answer = try talk.heard()
        #expect(answer.contains("/urgent/") && answer.hasSuffix("/first/"))
    }

    @Test("what pops of several keys have taken is put back in its order if their commit is answered too late")
    func latePops() throws {
        let talk = try CacheTalk()
        try talk.say("RPUSH jobs 1 2 3")
        talk.cache.holds = true
        talk.cache.arePopsLate = true
        let talks = try [talk, CacheTalk(talk.world)]
        for one in talks { try one.say("LMPOP 2 urgent jobs LEFT") }
        talk.cache.completeAll()
        #expect(try heard(talks).allSatisfy { $0.hasPrefix("-UNKNOWN") } && talk.cache.commits.count == 1)
        talk.cache.holds = false
        #expect(try talk.say("LRANGE jobs 0 -1") == "*3/$1/1/$1/2/$1/3/")
    }

    @Test("nobody waits for long behind a script that has not ended")
    func endless() throws {
        let talk = try CacheTalk()
        talk.cache.isOwner = true
        try talk.say(words: "EVAL", "while true do end", "1", "a")
        let other = try eval(increment, talk.world)
        for _ in 0..<2 * RoundLimits.steps / ScriptLimits.stepsPerSlice {
            talk.world.loop.advanceTime(by: LoopTurns.rest)
        }
        #expect(try heard([talk, other]) == ["", ":1/"])
        #expect(try other.say("SCRIPT KILL") == "+OK/")
        #expect(try talk.heardLater().hasPrefix("-ERR"))
    }
}
