// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import Synchronization
import SynclineAccessCore
import SynclineCacheCore
import SynclinePrimitives
import SynclineScriptCore
import SynclineTelemetry
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

/// Scripts/transactions.txt has what one client sees when nothing comes between.
@Suite("Runs of scripts")
struct ScriptRunTests {
    private let increment = "return redis.call('incr', KEYS[1])"
    private let endless = "redis.call('set', 'a', 1) while true do end"
    private let a = CacheKey("a")
    private let b = CacheKey("b")

    @Test("a script that only reads has its reads confirmed by lines, and the release of a lock is one removal")
    func cost() throws {
        let talk = try CacheTalk()
        let release = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0"
        talk.cache.store(a, Array("mine".utf8))
        #expect(try talk.say(words: "EVAL", release, "1", "a", "other") == ":0/")
        #expect(try talk.say(words: "EVAL", release, "1", "a", "mine") == ":1/")
        #expect(talk.cache.calls == ["hold a", "commit a", "snapshot a", "hold a", "commit a"])
        // A commit without a hold and without a write needs no log.
        #expect(talk.cache.commits.map(\.defersExpiry) == [false, true])
        let step = TransactionStep(
            a,
            if: .version(CacheVersion(index: 1)),
            [.remove(condition: .always, wantsOld: false)]
        )
        #expect(talk.cache.commits.map(\.steps) == [[TransactionStep(a, if: step.condition)], [step]])
    }

    @Test("after a conflict a script has its undeclared keys held too")
    func conflicts() throws {
        let talk = try CacheTalk()
        let cache = talk.cache
        cache.beforeCommit = { [a, unowned cache] in
            if cache.commits.count < 2 { cache.store(a, [0x35 + UInt8(cache.commits.count)]) }
        }
        #expect(try talk.say(words: "EVAL", "redis.call('get', 'b') " + increment, "1", "a") == ":7/")
        #expect(
            cache.calls.filter { !$0.hasPrefix("commit") } == ["hold a", "peek b", "hold a b", "hold a b"]
        )
        #expect(cache.openHolds.isEmpty && talk.world.services.scripts.metrics.conflicts.value == 2)
    }

    @Test("a script that always loses gives up, and has done nothing")
    func givesUp() throws {
        let talk = try CacheTalk()
        talk.cache.beforeCommit = { [a, unowned cache = talk.cache] in cache.store(a, [0x35]) }
        try talk.say(words: "EVAL", increment, "1", "a")
        #expect(try talk.heardLater().hasPrefix("-BUSY other writes"))
        #expect(talk.cache.commits.count == TransactionRun.maxAttempts && talk.cache.openHolds.isEmpty)
    }

    @Test("a script that gives up in a pause no longer counts as running")
    func givesUpInPause() throws {
        let talk = try CacheTalk()
        talk.cache.beforeCommit = { [a, unowned cache = talk.cache] in cache.store(a, [0x35]) }
        let script = "redis.call('get', 'a') redis.call('get', 'b' .. math.random()) while true do end"
        try talk.say(words: "EVAL", script, "0")
        #expect(try talk.heardLater().hasPrefix("-BUSY other writes"))
        #expect(try talk.say("SCRIPT KILL").hasPrefix("-NOTBUSY"))
    }

    @Test(
        "no answer, error or endless loop comes from keys of different moments",
        arguments: ["return 'torn'", "error('torn')", "while true do end"]
    )
    func undeclared(torn: String) throws {
        let talk = try CacheTalk()
        talk.cache.holds = true
        let script = "if redis.call('get', 'a') ~= redis.call('get', 'b') then \(torn) end return 'whole'"
        try talk.say(words: "EVAL", script, "0")
        for key in [a, b] { talk.cache.store(key, [1]) }
        talk.cache.holds = false
        talk.cache.complete()
        talk.world.loop.advanceTime(by: LoopTurns.rest)
        #expect(try talk.heard() == "$5/whole/")
        #expect(talk.cache.openHolds.isEmpty)
    }

    @Test("a declared key that a script first reads after a pause is of the same moment as the others")
    func readAfterPause() throws {
        let talk = try CacheTalk()
        talk.cache.holds = true
        let script = "local b = redis.call('get', 'b') for i = 1, 100000 do end return {redis.call('get', KEYS[1]), b}"
        try talk.say(words: "EVAL", script, "1", "a")
        for key in [a, b] { talk.cache.store(key, Array("1".utf8)) }
        talk.cache.holds = false
        talk.cache.complete()
        #expect(try talk.heard() == "")
        #expect(try talk.heardLater() == "*2/$1/1/$1/1/")
        #expect(talk.world.services.scripts.metrics.conflicts.value == 1)
    }

    @Test("a script that walks many keys is not confirmed on its way, which would end its hold")
    func longWalk() throws {
        let talk = try CacheTalk()
        try talk.say(words: "EVAL", "for i = 1, 500 do redis.call('incr', i) end return 'done'", "0")
        #expect(try talk.heardLater() == "$4/done/")
        #expect(talk.cache.commits.map(\.steps.count) == [500])
    }

    @Test("a transaction of many short scripts is confirmed on its way only while it has few keys and holds none")
    func manyScripts() throws {
        // The long text makes the transaction pause after every few scripts.
        let script = "string.rep('x', 20000) return redis.call('incr', 'job:' .. redis.call('incr', KEYS[1]))"
        let count = 2 * LoopTurns.items
        for isOvertaken in [false, true] {
            let talk = try CacheTalk()
            try talk.say("MULTI")
            for _ in 0..<count { try talk.say(words: "EVAL", script, "1", "a") }
            talk.cache.beforeCommit = { [a, unowned cache = talk.cache] in
                if isOvertaken, cache.commits.isEmpty { cache.store(a, Array("0".utf8)) }
            }
            try talk.say("EXEC")
            #expect(try talk.heardLater().hasSuffix("*\(count)/" + String(repeating: ":1/", count: count)))
            let confirmed = talk.cache.commits.dropLast().map(\.steps.count)
            #expect(isOvertaken ? confirmed.count == 1 : confirmed.count > 1)
            #expect(confirmed.allSatisfy { $0 <= LoopTurns.items })
        }
    }

    @Test("a script that reads many undeclared keys peeks at them, and its commit confirms them all")
    func longRead() throws {
        let talk = try CacheTalk()
        try talk.say(words: "EVAL", "for i = 1, 100 do redis.call('get', i) end return 'done'", "0")
        #expect(try talk.heardLater() == "$4/done/")
        #expect(talk.cache.calls.count { $0.hasPrefix("peek") } == 100 - LineSource.maxKeys)
        #expect(talk.cache.commits.map(\.steps.count) == [100])
    }

    @Test("a script that fails in a transaction changes nothing, while the other commands are carried out")
    func rollBack() throws {
        let talk = try CacheTalk()
        try talk.say("MULTI|SET a 1")
        try talk.say(words: "EVAL", "redis.call('incr', 'a') redis.call('set', 'b', 1) error('no')", "0")
        #expect(try talk.say("INCR a|EXEC|MGET a b").hasSuffix("/:2/*2/$1/2/$-1/"))
    }

    @Test("a long script lets others work, and ends by SCRIPT KILL or when its time is up")
    func long() throws {
        var configuration = RESPServerConfiguration()
        configuration.requestTimeout = .milliseconds(1)
        let world = CacheWorld(configuration)
        let (talk, other) = (try CacheTalk(world), try CacheTalk(world))
        #expect(try talk.say(words: "EVAL", endless, "0") == "")
        #expect(try other.say("GET a|SCRIPT KILL") == "$-1/+OK/")
        world.loop.advanceTime(by: LoopTurns.rest)
        #expect(try talk.heard().hasPrefix("-ERR Script killed by user with SCRIPT KILL..."))
        try talk.say(words: "EVAL", endless, "0")
        world.loop.advanceTime(by: .milliseconds(2))
        #expect(try talk.heard().hasPrefix("-LIMIT the script ran for more than 1 ms (request-timeout-ms) without"))
        #expect(try other.say("GET a|SCRIPT KILL") == "$-1/-NOTBUSY No scripts in execution right now./")
    }

    @Test(
        "a script that is killed while it waits changes nothing, in this attempt or the next",
        arguments: ["work() redis.call('get', 'b')", "redis.call('get', 'b') work()"]
    )
    func killedWhileWaiting(middle: String) throws {
        let world = CacheWorld()
        let talk = try CacheTalk(world)
        let script =
            "local a = redis.call('get', 'a') local function work() for i = 1, a and 0 or 3 * ARGV[1] do end end "
            + "\(middle) return redis.call('set', 'c', 1)"
        try talk.say(words: "EVAL", script, "0", "\(ScriptLimits.stepsPerSlice)")
        talk.cache.holds = true
        talk.cache.store(a, [0x35])
        for _ in 0..<100 where talk.cache.held.isEmpty { world.loop.advanceTime(by: LoopTurns.rest) }
        try #require(!talk.cache.held.isEmpty)
        #expect(try CacheTalk(world).say("SCRIPT KILL") == "+OK/")
        talk.cache.holds = false
        talk.cache.completeAll()
        #expect(try talk.heardLater().hasPrefix("-ERR Script killed"))
        #expect(try talk.say("GET c") == "$-1/")
    }

    @Test("the time stands still")
    func time() throws {
        let script = "local t = redis.call('time') for i = 1, 500 do end return t[2] == redis.call('time')[2]"
        #expect(try CacheTalk().say(words: "EVAL", script, "0") == ":1/")
    }

    @Test("keys and memory of a run are bounded")
    func bounds() throws {
        let talk = try CacheTalk()
        talk.cache.store(a, [UInt8](repeating: 0, count: CacheLimits.valueBytes))
        func run(_ script: String) throws -> String { try talk.say(words: "EVAL", script, "0") + talk.heardLater() }
        #expect(
            try run("for i = 0, 4096 do redis.call('set', i, 1) end").hasPrefix("-LIMIT a transaction may have")
        )
        #expect(
            try run("for i = 1, 34 do redis.call('copy', 'a', i) end").hasPrefix("-LIMIT a transaction may read")
        )
        let memory = talk.world.services.configuration.budget
        let all = try #require(memory.take(memory.limit))
        #expect(try run("local s = ('x'):rep(1e6) redis.call('get', 'c')").hasPrefix("-BUSY large requests"))
        withExtendedLifetime(all) {}
        #expect(talk.cache.commits.allSatisfy { !$0.steps.contains(where: \.isWrite) })
    }

    @Test(
        "a MULTI changes nothing if one of its scripts fails at a limit, and goes on after any other error",
        arguments: [
            ("return redis.call('mget', unpack(KEYS))", true), ("return redis.pcall('mget', unpack(KEYS))", true),
            ("return redis.call('get', 'a') .. 'x'", true), ("redis.pcall('mget', unpack(KEYS)) return 1", false),
            ("return redis.error_reply('LIMIT of the caller')", false), ("return redis.call('incr', 'a')", false),
        ]
    )
    func limitInTransaction(script: String, isRefused: Bool) throws {
        let talk = try CacheTalk()
        talk.cache.store(a, [UInt8](repeating: 0, count: CacheLimits.valueBytes))
        let call = ["EVAL", script, "17"] + Array(repeating: "a", count: 17)
        try talk.say("MULTI")
        _ = try talk.say(call.map { Array($0.utf8) })
        let answer = try talk.say("DEL a|EXEC") + talk.heardLater()
        #expect(answer.hasPrefix(isRefused ? "+QUEUED/-LIMIT " : "+QUEUED/*2/"))
        #expect(try talk.say("EXISTS a") == (isRefused ? ":1/" : ":0/"))
    }

    @Test("a large script waits for room in the budget, and keeps none meanwhile")
    func waitsForRoom() throws {
        let talk = try CacheTalk()
        talk.cache.store(a, [UInt8](repeating: 0, count: 2 << 20))
        let memory = talk.world.services.configuration.budget
        var most = memory.take(memory.limit - 3 << 20)
        try talk.say(words: "EVAL", "redis.call('copy', 'a', 'b') return redis.call('exists', 'c')", "0")
        for _ in 0..<10 { talk.world.loop.advanceTime(by: .seconds(1)) }
        #expect(try talk.heard() == "" && memory.used == memory.limit - 3 << 20 && most.take() != nil)
        talk.world.loop.advanceTime(by: .seconds(1))
        #expect(try talk.heardLater() == ":0/" && talk.say("EXISTS b") == ":1/")
    }

    @Test("a script that keeps calling commands outlasts the timeout, but not for ever")
    func keepsCalling() throws {
        var configuration = RESPServerConfiguration()
        configuration.requestTimeout = .milliseconds(1)
        let talk = try CacheTalk(CacheWorld(configuration))
        try talk.say(words: "EVAL", "while true do redis.call('get', 'a') end", "0")
        talk.world.loop.advanceTime(by: .milliseconds(11))
        #expect(try talk.heard() == "")
        talk.world.loop.advanceTime(by: .milliseconds(2))
        #expect(try talk.heard().hasPrefix("-LIMIT the script ran"))
    }

    @Test("a long script that has lost once has its keys held by their homes, and renews that hold")
    func longAndHeld() throws {
        let talk = try CacheTalk()
        let script = "for n = 1, 3000 do redis.call('get', KEYS[1]) end return redis.call('incr', KEYS[1])"
        try talk.say(words: "EVAL", script, "1", "a")
        talk.cache.store(a, [0x35])
        #expect(try talk.heardLater() == ":6/" && talk.cache.calls.contains("hold a") && talk.cache.renewals > 0)
    }

    @Test(
        "only a script whose first write needs no room may overdraw a full store",
        arguments: [
            ("EVAL|redis.call('del', 'a') redis.call('set', 'b', 1)|0", true), ("RENAME|a|b", true),
            ("COPY|a|b", false),
            ("EVAL|redis.call('set', 'b', 1) redis.call('del', 'a')|0", false), ("MULTI\nDEL|a\nSET|b|1\nEXEC", false),
        ]
    )
    func overdraft(commands: String, mayOverdraw: Bool) throws {
        let talk = try CacheTalk()
        talk.cache.store(a, [1])
        for command in commands.split(separator: "\n") {
            _ = try talk.say(command.split(separator: "|").map { Array($0.utf8) })
        }
        #expect(talk.cache.commits.map(\.beginsByRemoving) == [mayOverdraw])
    }

    @Test("a script can do what its caller can, and the keys of others are neither read nor listed")
    func access() throws {
        let talk = try CacheWorld(principals: Principal("ada", ["read,write cache:a*"])).talk(as: "ada")
        for key in [a, b] { talk.cache.store(key, [0x31]) }
        let answer = try talk.say(words: "EVAL", "redis.call('del', 'a') return redis.call('get', 'b')", "2", "a", "b")
        #expect(answer.hasPrefix("-NOPERM principal 'ada' needs the grant 'read cache:b'"))
        #expect(talk.cache.calls == ["hold a", "commit a"] && !talk.cache.commits[0].steps[0].isWrite)
        try talk.say(words: "EVAL", "return redis.call('keys', '*')", "0")
        #expect(try talk.heardLater() == "*1/$1/a/")
    }

    @Test("a client that keeps copies is told of the keys that its script read")
    func tracking() throws {
        let talk = try CacheTalk(protocol: 3)
        try talk.say("CLIENT TRACKING ON")
        #expect(try talk.say(words: "EVAL_RO", "return redis.call('get', 'b')", "1", "a") == "_/")
        for key in [a, b] { talk.cache.store(key, []) }
        #expect(try talk.heard() == ">2/$10/invalidate/*1/$1/b/")
    }
}

@Suite("The store of scripts")
struct ScriptStoreTests {
    /// It keeps what is sent to the one other node until the test delivers it.
    private final class Link: RelayPeers {
        let sent = Mutex<[[UInt8]]>([])
        var reachable: [NodeID] { [NodeID(1)] }
        var awaited: [NodeID] { reachable }
        let timeout = Interval.milliseconds(5_000)

        func name(of node: NodeID) -> String { "far" }

        func send(_ message: [UInt8], to node: NodeID) { sent.withLock { $0.append(message) } }

        func deliver(to store: ScriptStore) {
            for message in sent.withLock({ $0 }) { store.receive(message, from: NodeID(1)) }
            sent.withLock { $0 = [] }
        }
    }

    private let toFar = Link()
    private let toNear = Link()
    private let call = "EVALSHA \(SHA1.hexadecimal("return(1)")) 0"
    private let unknown = "-NOSCRIPT No matching script. Please use EVAL./"

    private func nodes() throws -> (near: CacheTalk, far: CacheTalk) {
        func node(_ link: Link) throws -> CacheTalk { try CacheTalk(CacheWorld(scripts: ScriptStore(peers: link))) }
        return (try node(toFar), try node(toNear))
    }

    private func exchange(_ near: CacheTalk, _ far: CacheTalk) {
        toFar.deliver(to: far.world.services.scripts)
        toNear.deliver(to: near.world.services.scripts)
    }

    @Test("SCRIPT LOAD and SCRIPT FLUSH reach the other nodes")
    func spreads() throws {
        let (near, far) = try nodes()
        try near.say("SCRIPT LOAD return(1)")
        exchange(near, far)
        #expect(try far.say(call) == ":1/")
        #expect(try near.say("SCRIPT FLUSH|\(call)") == "")
        exchange(near, far)
        #expect(try near.heard() == "+OK/")
        exchange(near, far)
        #expect(try near.heard() == unknown)
    }

    @Test("SCRIPT FLUSH is repeated until the other node confirms it, and else fails", arguments: [true, false])
    func lostFlush(arrives: Bool) throws {
        let (near, far) = try nodes()
        try far.say("EVAL return(1) 0")
        #expect(try near.say("SCRIPT FLUSH") == "")
        toFar.sent.withLock { $0 = [] }
        #expect(try near.heardLater() == "")
        if arrives { exchange(near, far) }
        near.world.loop.advanceTime(by: .seconds(5))
        #expect(try near.heard().contains(arrives ? "+OK" : "far did not answer"))
        #expect(far.world.services.scripts.count == (arrives ? 0 : 1))
    }

    @Test("a node asks the others for a script that it lacks, and waits 100 ms at most")
    func asks() throws {
        let (near, far) = try nodes()
        try far.say("EVAL return(1) 0")
        #expect(try near.say(call) == "")
        near.world.loop.advanceTime(by: ScriptStore.patience)
        #expect(try near.heard() == unknown)
        exchange(near, far)
        #expect(try near.say(call) == "")
        exchange(near, far)
        #expect(try near.heard() == ":1/")
    }

    @Test("scripts that come only by EVAL do not push out one that was loaded")
    func evicts() throws {
        let talk = try CacheTalk()
        try talk.say("SCRIPT LOAD return(1)|EVAL return(2) 0")
        try talk.say((3...ScriptStore.maxScripts + 1).map { "EVAL return(\($0)) 0" }.joined(separator: "|"))
        _ = try talk.heardLater()
        #expect(try talk.say("\(call)|EVALSHA \(SHA1.hexadecimal("return(2)")) 0") == ":1/" + unknown)
        let store = talk.world.services.scripts
        #expect(store.count == ScriptStore.maxScripts)
        for name in ["a", "b"] { store.keep([UInt8](repeating: 0, count: ScriptStore.maxBytes / 2 + 1), as: name) }
        #expect(store.byteCount <= ScriptStore.maxBytes && store.source(of: "a") == nil)
    }
}
