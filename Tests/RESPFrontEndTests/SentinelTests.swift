// SPDX-License-Identifier: Apache-2.0
import SynclinePorts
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
            try talk.say("SENTINEL GET-MASTER-ADDR-BY-NAME other|SENTINEL SLAVES syncline|ROLE")
                == "*-1/*0/*3/$6/master/:0/*0/"
        )
        #expect(try talk.say("SENTINEL MASTER other") == "-ERR No such master with that name/")
        #expect(try talk.say("SENTINEL MASTER").hasPrefix("-ERR wrong number"))
        #expect(try talk.say("SENTINEL FAILOVER syncline").hasPrefix("-ERR unknown subcommand"))
        #expect(try CacheTalk(world, protocol: 3).say("SENTINEL MASTERS").hasPrefix("*1/%8/$4/name/$8/syncline/"))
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
        board.note(isStranded: true)
        #expect(try talk.say("PING") == "+PONG/" && talk.isOpen)
        let answers = try talk.say("\(command)|PING|\(command)").split(separator: "/").map { $0.prefix { $0 != " " } }
        #expect(answers == ["-UNAVAILABLE", "+PONG", "-UNAVAILABLE"] && !talk.isOpen)
        #expect(try CacheTalk(world).say("ROLE|PING") == "")
        board.note(isStranded: false)
        #expect(try CacheTalk(world).say("GET a") == "$-1/")
    }

    @Test func aMissingFeatureFailsLoudlyAndATypingMistakeAsInRedis() throws {
        let talk = try CacheTalk(world)
        #expect(try talk.say("PFADD a b").hasPrefix("-UNSUPPORTED unknown command 'PFADD'"))
        #expect(try talk.say("EVAL redis.call('pfadd') 0").hasPrefix("-UNSUPPORTED Unknown Redis command"))
        #expect(try talk.say("GTE a").hasPrefix("-ERR unknown command"))
        #expect(try talk.say("EVAL redis.call('gte') 0").hasPrefix("-ERR Unknown Redis command"))
    }
}
