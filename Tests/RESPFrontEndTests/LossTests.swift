// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives
import SynclineServices
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineRESPFrontEnd

private struct SilentPeer: RelayPeers {
    let reachable = [NodeID(1)]
    let awaited = [NodeID(1)]
    let timeout = Interval.milliseconds(500)

    func name(of node: NodeID) -> String { "far" }
    func send(_ message: [UInt8], to node: NodeID) {}
}

@Suite("Nothing is lost between a client and the cache")
struct LossTests {
    let world = CacheWorld()

    @Test("XREAD counts as blocked only when it knows the last id, so that it gets whatever is added after that")
    func blockedReader() throws {
        let other = try CacheTalk(world)
        let reader = try CacheTalk(world)
        world.cache.holds = true
        try reader.say("XREAD BLOCK 0 STREAMS x $")
        #expect(try !other.say("CLIENT LIST").contains("flags=b"))
        world.cache.holds = false
        world.cache.completeAll()
        #expect(try other.say("CLIENT LIST").contains("flags=b"))
    }

    // MARK: Pops

    @Test(
        "what a pop has taken for a client that has gone is put back",
        arguments: [
            "LPOP l|LPOP l|SET a 1", "RPOP l 2", "LMPOP 1 l LEFT COUNT 3", "LMPOP 2 none l RIGHT", "BRPOP l 0",
            "SPOP s 2",
            "ZPOPMIN z", "ZMPOP 2 z none MAX COUNT 2", "BZPOPMAX z 0",
        ]
    )
    func goneClient(pop: String) throws {
        let other = try CacheTalk(world)
        let worker = try CacheTalk(world)
        let contents = "LRANGE l 0 -1|SMEMBERS s|ZRANGE z 0 -1 WITHSCORES"
        try other.say("RPUSH l a b c|SADD s a b c|ZADD z 1 a 2 b")
        let before = try other.say(contents)
        world.cache.holds = true
        try worker.say(pop)
        while try !#require(world.cache.held.first).text.contains(/^(write|commit)/) { world.cache.complete() }
        world.cache.holds = false
        #expect(try other.say(contents) != before)
        try worker.close()
        world.cache.completeAll()
        #expect(try other.say(contents) == before)
    }

    @Test(
        "so is what a transaction has taken, unless it has changed more",
        arguments: [
            ("LPOP l|LLEN l|LPOP none|BLPOP l 0", "a b c"), ("LPOP l|EXEC|MULTI|LPOP l|EXEC|MULTI|RPOP l", "a b c"),
            ("LPOP l|INCR taken", "b c"), ("LPOP l|PUBLISH c m", "b c"),
        ]
    )
    func goneTransaction(commands: String, left: String) throws {
        let other = try CacheTalk(world)
        let worker = try CacheTalk(world)
        try other.say("RPUSH l a b c|RPUSH wanted \(left)")
        world.cache.holds = true
        try worker.say("GET slow|MULTI|\(commands)|EXEC")
        world.cache.complete()
        try #require(!world.cache.held.isEmpty)
        try worker.close()
        world.cache.holds = false
        world.cache.completeAll()
        #expect(try other.say("LRANGE l 0 -1") == other.say("LRANGE wanted 0 -1"))
    }

    @Test("so are answers that wait for their turn, however long, but not those that were sent or were not wanted")
    func waitingAnswers() throws {
        let world = CacheWorld(RESPServerConfiguration().relaxed)
        let other = try CacheTalk(world)
        let worker = try CacheTalk(world)
        try other.say("RPUSH l " + (0..<9_000).map(String.init).joined(separator: " "))
        try worker.say("LPOP l|CLIENT REPLY SKIP|LPOP l")
        let before = try other.say("LRANGE l 0 -1")
        world.cache.holds = true
        try worker.say("GET slow|LPOP l|LPOP l 200")
        for _ in 0..<2 { world.cache.complete(1) }
        // So long a pop waits for the earlier commands of its connection.
        let greedy = try CacheTalk(world)
        try greedy.say("LPOP l 8500")
        world.cache.holds = false
        try greedy.close()
        world.cache.complete(1)
        try worker.close()
        world.cache.completeAll()
        #expect(try other.say("LRANGE l 0 -1") == before && before.hasPrefix("*8998/"))
    }

    @Test(
        "a client that closes its side at once gets its member, and one that has waited does not",
        arguments: [0, 500]
    )
    func closedSide(milliseconds: Int64) throws {
        let worker = try CacheTalk(world)
        try worker.say("RPUSH l a")
        world.cache.holds = true
        try worker.say("BLPOP l 0")
        world.cache.complete()
        world.loop.advanceTime(by: .milliseconds(milliseconds))
        worker.channel.pipeline.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        world.cache.holds = false
        world.cache.completeAll()
        let seen = try worker.heard() + CacheTalk(world).say("LLEN l")
        #expect(seen == (milliseconds == 0 ? "*2/$1/l/$1/a/:0/" : "*-1/:1/"))
    }

    // MARK: Scripts

    @Test(
        "a script removes a key that it has replaced without reading it",
        arguments: ["call('RENAME', 'new', 'live')", "call('COPY', 'new', 'live', 'REPLACE')"],
        ["call('DEL', 'live')", "call('LPOP', 'live')", "call('RENAME', 'live', 'old')", "call('EXPIRE', 'live', 0)"]
    )
    func unreadKey(replacement: String, removal: String) throws {
        let talk = try CacheTalk(world)
        try talk.say("RPUSH live a b|RPUSH new c")
        #expect(try talk.say(words: "EVAL", "local call = redis.call \(replacement) \(removal)", "0") == "$-1/")
        #expect(try talk.say("EXISTS live") == ":0/")
    }

    @Test("a sweep that was interrupted keeps its tag, and one that ends leaves no entry that was written meanwhile")
    func sweep() throws {
        let talk = try CacheTalk(world)
        let names = (0...EntrySize.largest.keys).map { "k\($0)" }
        for name in names { world.cache.store(CacheKey(name), [1]) }
        try talk.say("SADD tag " + names.joined(separator: " "))
        let script = "redis.call('DEL', unpack(redis.call('SMEMBERS', KEYS[1]))) return redis.call('DEL', KEYS[1])"
        let sweep = { try talk.say(words: "EVAL", script, "1", "tag") + talk.heardLater() }
        world.cache.beforeCommit = { [unowned cache = world.cache] in
            if cache.entries.count < 3_000 { cache.commitFailure = .unavailable(reason: "no leader is known") }
        }
        #expect(try sweep().hasPrefix("-PARTLY") && talk.say("EXISTS tag") == ":1/")
        world.cache.commitFailure = nil
        world.cache.beforeCommit = { [unowned cache = world.cache] in
            if cache.entries[CacheKey("tag")] != nil { cache.store(CacheKey("k0"), [2]) }
        }
        #expect(try sweep() == ":1/" && talk.say("DBSIZE") == ":0/")
    }

    // MARK: Other nodes

    @Test(
        "what goes to the other nodes is answered only when they have it, or are late",
        arguments: ["EVAL redis.call('PUBLISH','c','m') 0", "MULTI|INCR n|PUBLISH c m|EXEC", "SCRIPT FLUSH"]
    )
    func otherNodes(commands: String) throws {
        let talk = try CacheTalk(
            CacheWorld(scripts: ScriptStore(peers: SilentPeer()), channels: ChannelHub(peers: SilentPeer()))
        )
        #expect(try !talk.say(commands + "|PING").contains("PONG"))
        #expect(try talk.heardLater().hasSuffix("+PONG/"))
    }

    @Test("pipelined transactions that only publish wait for the other nodes together")
    func publishingPipeline() throws {
        let talk = try CacheTalk(CacheWorld(channels: ChannelHub(peers: SilentPeer())))
        try talk.say(String(repeating: "MULTI|PUBLISH c m|EXEC|", count: 20) + "PING")
        #expect(try talk.heardLater().hasSuffix("+PONG/"))
    }

    @Test(
        "a count or list fails for want of a node that runs",
        arguments: [
            "PUBSUB NUMSUB c", "PUBSUB NUMPAT", "PUBSUB CHANNELS", "PUBSUB SHARDNUMSUB c", "PUBSUB SHARDCHANNELS",
            "MULTI|PUBSUB NUMPAT|EXEC", "EVAL return(redis.call('PUBSUB','NUMPAT')) 0", "CLIENT LIST",
            "CLIENT KILL TYPE pubsub", "CLIENT UNBLOCK 7",
        ]
    )
    func silentNode(commands: String) throws {
        let administration = FakeAdministration(silentNodes: ["far"])
        let talk = try CacheTalk(CacheWorld(channels: ChannelHub(peers: SilentPeer()), administration: administration))
        let heard = try talk.say(commands) + talk.heardLater()
        #expect(heard.contains("-UNAVAILABLE the answer would be incomplete, because far did not answer"))
    }

    @Test("PUBLISH and the commands for a client of this node do not fail for a silent node")
    func needlessNode() throws {
        let administration = FakeAdministration(silentNodes: ["far"])
        let talk = try CacheTalk(CacheWorld(channels: ChannelHub(peers: SilentPeer()), administration: administration))
        let commands = "PUBLISH c m|EVAL return(redis.call('PUBLISH','c','m')) 0|CLIENT UNBLOCK 1"
        #expect(try talk.say(commands) + talk.heardLater() == ":0/:0/:0/")
    }

    @Test("a subscription is confirmed only when the node has its links")
    func earlySubscriber() throws {
        let talk = try CacheTalk(world)
        world.services.channels.open(on: world.loop, within: .milliseconds(500)) { false }
        #expect(try talk.say("SUBSCRIBE c") == "")
        #expect(try talk.heardLater() == "*3/$9/subscribe/$1/c/:1/")
    }
}
