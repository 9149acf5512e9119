// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import Testing

@testable import SynclineFrontEndSupport

@Suite("Databases, and commands about many keys")
struct DatabaseTests {
    @Test("a SELECT holds for the commands behind it in the input, also for hits", arguments: [false, true])
    func pipelined(hasHits: Bool) throws {
        let talk = try CacheTalk()
        talk.cache.hasHits = hasHits
        let answer = try talk.say("SET a 0|SELECT 1|GET a|SET a 1|GET a|KEYS a|RANDOMKEY|FLUSHDB|DBSIZE|RESET|GET a")
        #expect(answer == "+OK/+OK/$-1/+OK/$1/1/*1/$1/a/$1/a/+OK/:0/+RESET/$1/0/")
    }

    @Test("a SELECT in a transaction counts only if EXEC carries it out, and one in a script ends with the script")
    func nested() throws {
        let talk = try CacheTalk()
        #expect(try talk.say("WATCH a|SET a 0|MULTI|SELECT 1|EXEC|GET a").hasSuffix("*-1/$1/0/"))
        #expect(try talk.say("MULTI|SELECT 1|SET a 1|EXEC|GET a").hasSuffix("*2/+OK/+OK/$1/1/"))
        #expect(try talk.say(words: "EVAL", "redis.call('select', 0) return redis.call('get', 'a')", "0") == "$1/0/")
        #expect(try talk.say("GET a|MOVE a 0|MOVE a 2|MOVE a 2|SELECT 2|GET a") == "$1/1/:0/:1/:0/+OK/$1/1/")
    }

    @Test("the stored form of another database's key is an ordinary name in database 0", arguments: [false, true])
    func marks(hasHits: Bool) throws {
        let talk = try CacheTalk()
        talk.cache.hasHits = hasHits
        _ = try talk.say("SELECT 1|SET a secret|SELECT 0")
        let stored = CacheKey(Array("a".utf8), in: CacheDatabase.all[1]).bytes
        #expect(try talk.say([Array("GET".utf8), stored]) == Array("$-1\r\n".utf8))
        _ = try talk.say([Array("SET".utf8), stored, [1]])
        #expect(
            try talk.say([Array("KEYS".utf8), Array("*".utf8)]) == Array("*1\r\n$9\r\n".utf8) + stored
                + Array("\r\n".utf8)
        )
        #expect(try talk.say("SELECT 1|GET a") == "+OK/$6/secret/")
    }

    @Test("RANDOMKEY in a script names no key that the script has removed")
    func randomKeys() throws {
        let talk = try CacheTalk()
        _ = try talk.say("MSET a 1 b 2 c 3")
        let script = "for _ = 1, 3 do redis.call('DEL', redis.call('RANDOMKEY')) end return redis.call('RANDOMKEY')"
        #expect(try talk.say(words: "EVAL", script, "0") + talk.heardLater() == "$-1/")
    }

    @Test("BCAST is answered when the homes report their changes, and nothing overtakes it")
    func subscribing() throws {
        let talk = try CacheTalk()
        _ = try talk.say("HELLO 3")
        talk.cache.subscribing = []
        #expect(try talk.say("CLIENT TRACKING ON BCAST|GET a") == "")
        talk.cache.tellAll()
        for ready in talk.cache.subscribing ?? [] { ready() }
        #expect(try talk.heardLater() == "+OK/_/")
    }

    @Test("a script may remove more listed keys than a transaction has, unless it fails or also stores a value")
    func sweep() throws {
        let (talk, count) = (try CacheTalk(), EntrySize.largest.keys + 1)
        for number in 0..<count { talk.cache.store(CacheKey("k\(number)"), [1]) }
        let clear = "local all = redis.call('KEYS', 'k*') local n = redis.call('DEL', 'k1', unpack(all)) "
        for (rest, wanted, left) in [
            ("redis.call('SET', 'done', n)", "-LIMIT a transaction may have", count), ("error('no')", "-ERR", count),
            ("return {n, redis.call('EXISTS', 'k2'), #redis.call('KEYS', '*')}", "*3/:\(count)/:0/:0/", 0),
        ] {
            #expect(try (talk.say(words: "EVAL", clear + rest, "0") + talk.heardLater()).hasPrefix(wanted))
            #expect(try talk.say("DBSIZE") == ":\(left)/")
        }
    }
}
