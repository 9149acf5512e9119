// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCacheCore
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("Runs of SETs and hits")
struct PlainRunTests {
    @Test("a pipeline has a bounded part of its writes under way", arguments: ["SET", "APPEND", "MSET"])
    func bytesInFlight(command: String) throws {
        let talk = try CacheTalk(CacheWorld(RESPServerConfiguration().relaxed))
        talk.cache.holds = true
        for key in 0..<12 { try talk.say(words: command, "k\(key)", String(repeating: "x", count: 300 << 10)) }
        #expect(talk.cache.held.count == 4)
        talk.cache.holds = false
        talk.cache.completeAll()
        #expect(try talk.heardLater().split(separator: "/").count == 12)
    }

    @Test("each command has its own outcome, and is answered as soon as those before it are")
    func outcomes() throws {
        let talk = try CacheTalk(CacheWorld(RESPServerConfiguration().relaxed))
        try talk.say("SET h 7")
        talk.cache.hasHits = true
        talk.cache.holds = true
        talk.cache.refusals[CacheKey("b")] = .outOfMemory
        #expect(try talk.say("SET a 1|GET h|SET b 2|GET none|SET c 3|GET c") == "")
        #expect(talk.cache.held.map(\.text) == ["write a", "write b", "write c"] && talk.cache.hits == 2)
        talk.cache.complete()
        #expect(try talk.heard() == "+OK/$1/7/")
        talk.cache.complete(1)
        #expect(try talk.heard() == "" && talk.cache.held.map(\.text) == ["write b", "read c"])
        talk.cache.completeAll()
        let rest = try talk.heard()
        #expect(rest.hasPrefix("-OOM") && rest.hasSuffix("/$-1/+OK/$1/3/"))
    }

    @Test(
        "an expiry is read as the parser reads it",
        arguments: ["9", "999999999999", "9999999999999999", "0", "-1", "09", "+9", "9x", "\"\""]
    )
    func expiries(number: String) throws {
        let commands = "SET a 1 ex \(number)|SET b 1 PX \(number)|seTEX c \(number) v|PTTL a|PTTL b|PTTL c|GET c"
        #expect(try "+OK/" + CacheTalk().say(commands) == CacheTalk().say("CLIENT NO-TOUCH ON|" + commands))
    }

    @Test("a caller with a token gets no hit and no write beyond its grants")
    func grants() throws {
        let talk = try CacheWorld(principals: Principal("ada", ["read,write cache:a*"])).talk(as: "ada")
        talk.cache.hasHits = true
        talk.cache.holds = true
        try talk.say("SET a 1|SET b 1 EX 9|SET a2 1|GET b")
        talk.cache.completeAll()
        let heard = try talk.heard() + talk.say("MGET a b")
        #expect(heard.split(separator: "/").map { $0.prefix(3) } == ["+OK", "-NO", "+OK", "-NO", "-NO"])
        #expect(talk.cache.calls == ["write a", "write a2"])
    }

    @Test("MGET is answered from the lines, unless one changes meanwhile")
    func mget() throws {
        let talk = try CacheTalk()
        let cache = talk.cache
        cache.hasHits = true
        cache.store(CacheKey("a"), [49])
        #expect(try talk.say("MGET a b") == "*2/$1/1/$-1/" && cache.calls.isEmpty)
        cache.beforeStamp = { [unowned cache] in cache.store(CacheKey("b"), [50]) }
        #expect(try talk.say("MGET a b") == "*2/$1/1/$1/2/" && cache.calls == ["snapshot a b"])
    }

    @Test("so are EXISTS and TOUCH, however long the values are", arguments: ["EXISTS", "TOUCH"])
    func exists(command: String) throws {
        let talk = try CacheTalk()
        let cache = talk.cache
        cache.hasHits = true
        cache.store(CacheKey("a"), Array(repeating: 49, count: 1 << 20))
        #expect(try talk.say("\(command) a b a") == ":2/" && cache.calls.isEmpty)
        cache.beforeStamp = { [unowned cache] in cache.store(CacheKey("b"), [50]) }
        #expect(try talk.say("\(command) a b a") == ":3/" && cache.calls == ["snapshot a b a"])
    }

    @Test("a script that has only read runs on the lines, until one changes meanwhile or it writes")
    func scripts() throws {
        let talk = try CacheTalk()
        let cache = talk.cache
        let script = "if ARGV[1] == 'w' then redis.call('incr', 'a') end return redis.call('mget', KEYS[1], 'b')"
        func run(_ argument: String) throws -> (answer: String, calls: Int) {
            cache.calls = []
            return (try talk.say(words: "EVAL", script, "1", "a", argument), cache.calls.count)
        }
        cache.hasHits = true
        #expect(try run("r").calls > 0 && run("r") == ("*2/$-1/$-1/", 0))
        cache.beforeStamp = { [unowned cache] in cache.store(CacheKey("a"), [50]) }
        #expect(try run("r").answer == "*2/$1/2/$-1/")
        cache.beforeStamp = {}
        #expect(try run("w").answer == "*2/$1/3/$-1/" && cache.entries[CacheKey("a")]?.value == [51])
        #expect(try run("r").calls > 0)
    }

    @Test("a caller without a grant of the cache has no script compiled")
    func scriptWithoutGrant() throws {
        let world = try CacheWorld(principals: Principal("ada", ["read cache:a"]), Principal("bob", ["read queue:q"]))
        #expect(try world.talk(as: "ada").say("EVAL return(1) 0") == ":1/")
        #expect(try world.talk(as: "bob").say("EVAL return(2) 0").hasPrefix("-NOPERM"))
        #expect(world.services.scripts.count == 1)
    }

    @Test("SETs that are answered at once keep their order around a command that waits")
    func answeredAtOnce() throws {
        let talk = try CacheTalk(CacheWorld(RESPServerConfiguration().relaxed))
        talk.cache.holds = true
        try talk.say("INCR n")
        talk.cache.holds = false
        #expect(try talk.say("SET a 1|SET b 2|GET a|SET a 3") == "")
        talk.cache.completeAll()
        #expect(try talk.heard() == ":1/+OK/+OK/$1/1/+OK/")
    }

    @Test("what every answer is copied as stays small")
    func sizes() {
        #expect(MemoryLayout<CacheResult>.size <= 48)
        #expect(MemoryLayout<ServiceResult>.size <= 96)
        #expect(MemoryLayout<SlotReply>.size <= 104)
    }
}
