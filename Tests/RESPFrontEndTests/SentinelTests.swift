// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclinePorts
import SynclineSecrets
import SynclineServices
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineRESPFrontEnd

@Suite("Failover of Redis clients")
struct SentinelTests {
    let world = CacheWorld()
    var board: FailoverBoard { world.services.configuration.failover }

    @Test func aNodeAnswersAsASentinelOnceItKnowsTheNamedNode() throws {
        let early = try CacheTalk(world)
        #expect(try early.say("SENTINEL MASTERS|PING") == "" && !early.isOpen)
        board.note(namedAddress: "[::1]:7700")
        let talk = try CacheTalk(world)
        #expect(try talk.say("sentinel get-master-addr-by-name syncline") == "*2/$3/::1/$4/7700/")
        #expect(
            try talk.say("SENTINEL GET-MASTER-ADDR-BY-NAME other|SENTINEL slaves syncline|ROLE")
                == "*-1/*0/*3/$6/master/:0/*0/"
        )
        #expect(try talk.say("SENTINEL MASTER other") == "-ERR No such master with that name/")
        #expect(try talk.say("SENTINEL MASTER").hasPrefix("-ERR wrong number"))
        #expect(try talk.say("SENTINEL RESET syncline").hasPrefix("-UNSUPPORTED unknown subcommand"))
        #expect(try talk.say("SENTINEL FAILOVER syncline").hasPrefix("-NOGOODSLAVE") && !board.takeRequest())
        board.note(hasSuccessor: true)
        #expect(try talk.say("SENTINEL FAILOVER syncline") == "+OK/" && board.takeRequest())
        #expect(try CacheTalk(world, protocol: 3).say("SENTINEL MASTERS").hasPrefix("*1/%8/$4/name/$8/syncline/"))
    }

    @Test(arguments: [true, false]) func aClientOfAnOpenSentinelNeedNotLogInInTime(hasAsked: Bool) throws {
        var configuration = RESPServerConfiguration()
        configuration.isSentinelOpen = true
        configuration.failover.note(namedAddress: "a:1")
        let world = CacheWorld(configuration, authenticator: Authenticator(mode: .required))
        let talk = try CacheTalk(world)
        if hasAsked { #expect(try talk.say("SUBSCRIBE +switch-master").hasSuffix(":1/")) }
        world.loop.advanceTime(by: .seconds(60))
        #expect(talk.isOpen == hasAsked)
    }

    @Test func theNamedNodeIsNoSentinelAndStaysMasterWhoeverSeeksAReplica() throws {
        var configuration = RESPServerConfiguration()
        configuration.replicaPort = 7_703
        let world = CacheWorld(configuration)
        configuration.failover.note(namedAddress: "node-0:7700")
        #expect(try CacheTalk(world).say("SENTINEL REPLICAS syncline").contains("$4/name/$11/node-0:7703/"))
        #expect(try CacheTalk(world).say("ROLE|INFO SENTINEL") == "*3/$6/master/:0/*0/$0//")
        configuration.failover.note(namedAddress: "b:1")
        #expect(try CacheTalk(world).say("INFO SENTINEL").contains("address=b:1"))
    }

    @Test func onlyItsSubscribersHearOfEachSwitch() throws {
        let talk = try CacheTalk(world)
        let other = try CacheTalk(world)
        try talk.say("SUBSCRIBE +switch-master -sdown")
        try other.say("SUBSCRIBE +sdown")
        for address in ["a:1", "a:1", "b:2"] { board.note(namedAddress: address) }
        #expect(try talk.heard() == "*3/$7/message/$14/+switch-master/$16/syncline a 1 b 2/")
        #expect(try other.heard() == "")
        #expect(try other.say("SUBSCRIBE " + String(repeating: "+", count: 1_025)).hasPrefix("-LIMIT"))
        board.note(isStranded: true)
        #expect(!talk.isOpen && !other.isOpen)
    }

    @Test(arguments: ["SET a 1", "INCR a", "WATCH a", "SUBSCRIBE +sdown", "EVAL return 0"])
    func aStrandedNodeRefusesDataAndTakesNoMoreCommands(command: String) throws {
        let talk = try CacheTalk(world)
        try talk.say("CLIENT SETINFO LIB-NAME syncline-test")
        board.note(isStranded: true)
        #expect(try talk.say("PING") == "+PONG/" && talk.isOpen)
        let answers = try talk.say("\(command)|PING|\(command)").split(separator: "/").map { $0.prefix { $0 != " " } }
        #expect(answers == ["-UNAVAILABLE", "+PONG", "-UNAVAILABLE"] && !talk.isOpen)
        #expect(try CacheTalk(world).say("ROLE|PING") == "")
        board.note(isStranded: false)
        #expect(try CacheTalk(world).say("GET a") == "$-1/")
    }

    @Test(
        arguments: [
            "BRPOP jobs 1", "LPUSH jobs 1", "WATCH a", "EVAL redis.call('INCR','n') 0", "MULTI|INCR n|EXEC",
            "CLIENT SETINFO LIB-NAME redis-py|SET a 1|SET b 1",
        ],
        [true, false]
    )
    func aNodeThatIsCutOffSendsARedisLibraryNoError(commands: String, isStranded: Bool) throws {
        let talk = try CacheTalk(world)
        board.note(isCutOff: true)
        board.note(isStranded: isStranded)
        world.cache.failure = .unknown(reason: "the home did not answer")
        let heard = try talk.say("PING|\(commands)|ECHO later")
        #expect(heard.hasPrefix("+PONG/") && !heard.contains("-") && !heard.contains("later") && !talk.isOpen)
    }

    @Test func aClusterThatIsOnlySlowDoesNotMakeALibraryRepeatAWrite() throws {
        let talk = try CacheTalk(world)
        board.note(isCutOff: true)
        board.note(isLinked: true)
        world.cache.failure = .unknown(reason: "the home did not answer")
        #expect(try talk.say("LPUSH jobs 1").hasPrefix("-UNKNOWN") && talk.isOpen)
    }

    @Test func aStrandedNodeClosesTheIdleConnectionsThatLibrariesUseForKeys() throws {
        let named = "CLIENT SETINFO LIB-NAME redis-py"
        let talks = try ["LLEN jobs", "\(named)|SET a 1", named, "SET a 1"].map { commands in
            let talk = try CacheTalk(world)
            try talk.say(commands)
            return talk
        }
        board.note(isStranded: true)
        #expect(talks.map(\.isOpen) == [false, false, true, true])
    }

    @Test func otherClientsAndOtherFailuresKeepTheirThreeOutcomes() throws {
        let library = try CacheTalk(world)
        let own = try CacheTalk(world, protocol: 3)
        world.cache.failure = .unknown(reason: "the home did not answer")
        #expect(try library.say("LPUSH jobs 1").hasPrefix("-UNKNOWN") && library.isOpen)
        #expect(try library.say("BRPOP jobs 1") == "" && !library.isOpen)
        board.note(isCutOff: true)
        #expect(try own.say("INCRBY n 1").hasPrefix("-UNKNOWN") && own.isOpen)
        board.note(isStranded: true)
        #expect(try own.say("SET a 1").hasPrefix("-UNAVAILABLE"))
    }

    @Test func aMissingFeatureFailsLoudlyAndATypingMistakeAsInRedis() throws {
        let talk = try CacheTalk(world)
        #expect(try talk.say("SORT a").hasPrefix("-UNSUPPORTED unknown command 'SORT'"))
        #expect(try talk.say("EVAL redis.call('sort') 0").hasPrefix("-UNSUPPORTED Unknown Redis command"))
        #expect(try talk.say("GTE a").hasPrefix("-ERR unknown command"))
        #expect(try talk.say("EVAL redis.call('gte') 0").hasPrefix("-ERR Unknown Redis command"))
    }
}
