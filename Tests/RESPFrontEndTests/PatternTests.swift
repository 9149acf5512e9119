// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineAccessCore
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineServices

@Suite("The patterns of subscribers")
struct PatternTests {
    /// Returns patterns that weigh as much as a principal's may.
    private func fullShare(_ prefix: String) -> String {
        let patterns = (0..<128).map { "\(prefix)\($0)*" + String(repeating: "x", count: 512) }
        return "PSUBSCRIBE " + patterns.joined(separator: " ")
    }

    @Test("a principal's patterns leave room for another's, and give theirs back")
    func shares() throws {
        let world = try CacheWorld(
            principals: Principal("ada", ["all"]),
            Principal("bob", ["all"]),
            Principal("cy", ["all"])
        )
        let talks = try ["ada", "ada", "bob"].map { try world.talk(as: $0) }
        for (talk, prefix) in zip(talks, ["a", "a", "b"]) { #expect(try !talk.say(fullShare(prefix)).contains("-")) }
        #expect(try talks[1].say("PSUBSCRIBE *").hasPrefix("-LIMIT the patterns of a principal"))
        try talks[0].close()
        #expect(try world.talk(as: "cy").say("PSUBSCRIBE *").hasPrefix("-LIMIT the patterns of all principals"))
        try talks[1].say("PUNSUBSCRIBE")
        #expect(try !world.talk(as: "ada").say(fullShare("c")).contains("-"))
    }

    @Test("ten thousand prefixes fit")
    func prefixes() throws {
        let world = CacheWorld()
        let listener = try CacheTalk(world)
        let patterns = (0..<10_000).map { "user:\(100_000 + $0):*" }
        #expect(try listener.say("PSUBSCRIBE " + patterns.joined(separator: " ")).hasSuffix(":10000/"))
        #expect(try CacheTalk(world).say("PUBLISH user:109999:mail 1") == ":1/")
    }

    @Test("without a grant a client may listen to Sentinel's channels, but to no pattern")
    func sentinel() throws {
        let talk = try CacheWorld(principals: Principal("ada", ["read queue:reports"])).talk(as: "ada")
        #expect(try talk.say("PSUBSCRIBE +*").hasPrefix("-NOPERM") && talk.say("SUBSCRIBE +sdown").hasSuffix(":1/"))
    }

    @Test(
        "the counting of receivers makes a transaction pause",
        arguments: [
            "MULTI|PUBLISH % 1|PUBLISH % 2|PUBLISH % 3|EXEC", "EVAL return(redis.call('publish',ARGV[1],1)+1) 0 %",
        ]
    )
    func pause(commands: String) throws {
        let talk = try CacheTalk()
        let listener = try CacheTalk(talk.world)
        try listener.say(fullShare("a"))
        let early = try talk.say(commands.replacing("%", with: String(repeating: "c", count: 30)))
        let late = try talk.heardLater()
        #expect(!early.contains(":") && ["*3/:0/:0/:0/", ":1/"].contains(late))
    }
}
