// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import Synchronization
import SynclineAccessCore
import SynclineLockCore
import SynclinePrimitives
import SynclineReplica
import SynclineSecrets
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("Logins")
struct LoginTests {
    private let noAuth = "-NOAUTH Authentication required./"
    private let wrong = "-WRONGPASS invalid username-password pair or user is disabled./"
    private let ended = "-\(Problem.loginEnded.line)/"
    private let ada: Principal
    private let bob: Principal

    init() throws {
        ada = try Principal("ada", ["read,write cache:a*", "read,write lock:*", "read,write queue:a*"])
        bob = try Principal("bob", ["read,write cache:b"])
    }

    @Test("each command of a pipeline is judged by the login that stands before it")
    func pipeline() throws {
        let talk = try CacheTalk(CacheWorld(principals: ada, bob))
        let large = String(repeating: "v", count: 5_000)
        #expect(try talk.say("GET a|NOSUCH|AUTH bob ada-1|GET a") == noAuth + noAuth + wrong + noAuth)
        #expect(try talk.say("AUTH \(large)").contains("4096 bytes"))
        #expect(
            try talk.say("PING|AUTH ada-1|SET a \(large)|AUTH no|STRLEN a") == noAuth + "+OK/+OK/" + wrong + ":5000/"
        )
        talk.cache.holds = true
        #expect(try talk.say("DEL a|AUTH default bob-2|GET a|RESET|GET b|PING") == "")
        talk.cache.held.removeFirst().finish()
        let refusal = "-NOPERM principal 'bob' needs the grant 'read cache:a'; nothing was done/"
        #expect(try talk.heard() == ":1/+OK/" + refusal + "+RESET/" + noAuth + noAuth)
    }

    @Test("a name without a star is exact, also for cache hits")
    func exactName() throws {
        let talk = try CacheWorld(principals: bob).talk(as: "bob")
        (talk.cache.hasHits, talk.cache.isOwner) = (true, true)
        #expect(try talk.say("SET b 1|GET b") == "+OK/$1/1/")
        for command in ["GET b2", "SET b2 1", "GET \"\""] { #expect(try talk.say(command).hasPrefix("-NOPERM")) }
    }

    @Test("a stranger has ten seconds, or one where there are too many, and strangers lock nobody out")
    func anonymous() throws {
        let world = CacheWorld(
            RESPServerConfiguration(maximumClients: 4),
            authenticator: Authenticator(mode: .required).knowing([ada])
        )
        let talks = try (0..<3).map { _ in try CacheTalk(world) } + [world.talk(as: "ada")]
        world.loop.advanceTime(by: .seconds(9))
        try talks[0].say("RESET")
        #expect(talks.map(\.isOpen) == [true, true, false, true])
        world.loop.advanceTime(by: .seconds(1))
        #expect(talks.map(\.isOpen) == [false, false, false, true])
        #expect(try talks[1].heard() == "-NOAUTH the connection did not log in within 10000 ms/")
    }

    @Test("after ten failures further ones are answered late, and good tokens never")
    func guessing() throws {
        let world = CacheWorld(principals: ada)
        let talk = try CacheTalk(world)
        for _ in 0..<10 { #expect(try talk.say("AUTH no") == wrong) }
        #expect(try talk.say("AUTH ada-1") == "+OK/")
        for delay: Int64 in [250, 500, 1_000, 2_000, 4_000, 5_000, 5_000] {
            try talk.say("HELLO 2 SETNAME n AUTH ada no")
            world.loop.advanceTime(by: .milliseconds(delay - 1))
            #expect(try talk.heard() == "")
            _ = try world.talk(as: "ada")
            world.loop.advanceTime(by: .milliseconds(1))
            #expect(try talk.heard() == wrong)
        }
    }

    @Test("the table is read again before a token is called wrong, and the last one stays without an answer")
    func following() throws {
        let world = CacheWorld(authenticator: Authenticator(mode: .required))
        world.services.authenticator.adopt(adminTokens: Secret("one\r\ntwo\n"))
        let talk = try CacheTalk(world)
        func logIn(_ token: String) throws -> String {
            world.loop.advanceTime(by: .milliseconds(100))
            return try talk.say("AUTH \(token)")
        }
        world.port.answer = { _ in .unavailable(.notDone, reason: "") }
        world.services.authenticator.follow(world.port)
        #expect(try logIn("ada-1").hasPrefix("-LOADING") && logIn("admin two") == "+OK/")
        world.port.answer = { _ in .access(.table(AccessTable(version: 1, principals: [ada]))) }
        #expect(try logIn("ada-1") == "+OK/")
        world.port.answer = { _ in .unavailable(.notDone, reason: "") }
        #expect(try logIn("bob-1") == wrong && logIn("ada-2") == "+OK/")
    }

    @Test("a revocation ends the waits and watches of that token, and begins nothing more")
    func revocation() throws {
        let world = CacheWorld(principals: ada)
        let (old, rotated) = try (world.talk(as: "ada"), world.talk(as: "ada"))
        try old.say("LOCK.WATCH l|LOCK.ACQUIRE l SESSION s WAIT FOREVER|SET a 1")
        try rotated.say("LOCK.WATCH m|AUTH ada-2")
        var changed = ada
        changed.tokens.removeFirst()
        world.services.authenticator.knowing([changed, bob])
        #expect(try old.heard() == ended + ended)
        #expect(world.port.watching.map(\.names) == [["m"]] && world.port.cancelled.count == 1)
        #expect(try rotated.say("GET a") == "_/")
        changed.grants.removeLast()
        world.services.authenticator.knowing([changed])
        #expect(try rotated.heard() == ended && world.port.watching.isEmpty)
    }

    @Test("wider grants reach a connection and end nothing, and taking them back ends it", arguments: [false, true])
    func widening(toAll: Bool) throws {
        let world = CacheWorld(principals: ada)
        let (waiting, idle) = try (world.talk(as: "ada"), world.talk(as: "ada"))
        try waiting.say("LOCK.WATCH l|LOCK.ACQUIRE l SESSION s WAIT FOREVER")
        #expect(try idle.say("GET b").hasPrefix("-NOPERM"))
        var wider = ada
        wider.grants = try toAll ? [.all] : ada.grants + [Grant("read,write cache:b")]
        world.services.authenticator.knowing([wider])
        #expect(try idle.say("SET b 1|GET b|GET b") == "+OK/$1/1/$1/1/")
        #expect(try waiting.heard() == "" && world.port.cancelled.isEmpty && world.port.watching.count == 1)
        world.services.authenticator.knowing([ada])
        #expect(try idle.heard() == ended && waiting.heard() == ended + ended)
    }

    @Test("a token that expires ends its connections, and it works again if the clock was only ahead")
    func expiry() throws {
        let date = Atomic<Int64>(99)
        var short = ada
        short.tokens[0].expiresAt = 100
        let authenticator = Authenticator(mode: .required, clock: { date.load(ordering: .relaxed) }).knowing([short])
        let talk = try CacheWorld(authenticator: authenticator).talk(as: "ada")
        date.store(100, ordering: .relaxed)
        #expect(try CacheTalk(talk.world).say("AUTH ada-1") == wrong)
        authenticator.tick(at: talk.world.loop.now)
        #expect(try talk.heard() == ended)
        date.store(99, ordering: .relaxed)
        authenticator.tick(at: talk.world.loop.now)
        #expect(try CacheTalk(talk.world).say("AUTH ada-1|PING") == "+OK/+PONG/")
    }

    @Test("a login as another principal ends watches, tracking and redirections")
    func anotherPrincipal() throws {
        let world = CacheWorld(principals: ada, bob)
        let (talk, other) = try (world.talk(as: "ada"), world.talk(as: "ada"))
        try talk.say("LOCK.WATCH l|CLIENT TRACKING ON BCAST PREFIX a")
        #expect(try other.say("CLIENT TRACKING ON REDIRECT 1|GET a|SET a 1|GET a") == "+OK/_/+OK/$1/1/")
        #expect(try talk.say("AUTH bob-1").contains("invalidate"))
        try other.say("SET a 2")
        #expect(try talk.heard() == "" && world.port.watching.isEmpty)
        #expect(try talk.say("CLIENT LIST").ranges(of: "user=").count == 1)
    }

    @Test("where tokens are optional a stranger may do everything but make tokens, and a token is checked")
    func optional() throws {
        let talk = try CacheTalk(CacheWorld(authenticator: Authenticator(mode: .optional).knowing([bob])))
        #expect(try talk.say("FLUSHALL|TOKEN.CREATE p GRANT all|AUTH no") == "+OK/" + noAuth + wrong)
        #expect(try talk.say("AUTH bob-1|FLUSHALL").hasPrefix("+OK/-NOPERM"))
        #expect(try CacheTalk().say("TOKEN.LIST") == "-\(Problem.tokensAreOff.line)/")
    }

    @Test("only the digest of a token leaves the node")
    func creation() throws {
        let talk = try CacheWorld(principals: Principal("root", ["all"])).talk(as: "root")
        talk.world.port.answer = { _ in .access(.changed(version: 7)) }
        let words = ["TOKEN.CREATE", "p", "GRANT", "read cache:*", "OPS", "5", "GRANT", "read node:*"]
        let answer = try talk.say(words.map { Array($0.utf8) }).split(separator: 13).map { Array($0.dropFirst()) }
        let token = try #require(answer.first { $0.starts(with: "syn_".utf8) && $0.count == 47 })
        guard case .access(.create("p", let record, let grants, let limits, _)) = talk.world.port.requests.last else {
            throw Problem.unanswered
        }
        #expect(record.digest == Cryptography.sha256(token) && grants?.count == 2 && limits.operations == 5)
        for bad in ["P GRANT all", "p GRANT cache:x", "p GRANT all SECRET short"] {
            #expect(try talk.say("TOKEN.CREATE \(bad)").hasPrefix("-ERR"))
        }
    }

    @Test("what a half-closed connection has queued is refused after a revocation, and its place is free")
    func halfClosed() throws {
        var one = try Principal("one", ["all"], limits: .init(connections: 1))
        let talk = try CacheWorld(principals: one).talk(as: "one")
        talk.cache.holds = true
        try talk.say("DEL a|CLIENT LIST")
        talk.channel.pipeline.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        one.tokens.removeFirst()
        talk.world.services.authenticator.knowing([one])
        #expect(try talk.heard() == "" && CacheTalk(talk.world).say("AUTH one-2") == "+OK/")
        talk.cache.held.removeFirst().finish()
        #expect(try talk.heard() == ":0/" + ended)
    }
}
