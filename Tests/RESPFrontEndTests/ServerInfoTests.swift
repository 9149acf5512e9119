// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import Synchronization
import SynclineCacheCore
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd

@Suite("What tools read of the server and its clients")
struct ServerInfoTests {
    private func fields(_ text: String) -> [String: String] {
        var found: [String: String] = [:]
        for field in text.split(separator: " ") {
            let parts = field.split(separator: "=", omittingEmptySubsequences: false)
            found[String(parts[0])] = parts.dropFirst().joined(separator: "=")
        }
        return found
    }

    @Test("CLIENT INFO has the fields of Redis 7, whose lack is an error to clients, as is any other")
    func client() throws {
        let talk = try CacheTalk(protocol: 3)
        let text = try talk.say("CLIENT INFO")
        let info = fields(String(text.drop { $0 != ":" }.dropFirst().dropLast(2)))
        let known = """
            id addr laddr fd name age idle flags db sub psub ssub multi watch qbuf qbuf-free argv-mem multi-mem rbs \
            rbp obl oll omem tot-mem events cmd user redir resp lib-name lib-ver
            """
        #expect(Set(info.keys) == Set(known.split(separator: " ").map(String.init)))
        #expect(info["multi"] == "-1" && info["redir"] == "-1" && info["qbuf"] == "0" && info["resp"] == "3")
    }

    @Test("CLIENT LIST tells a half received command, a transaction and where invalidations go")
    func list() throws {
        let world = CacheWorld()
        let talk = try CacheTalk(world)
        let other = try CacheTalk(world, protocol: 3)
        try other.say("CLIENT TRACKING ON REDIRECT 1")
        try other.say("MULTI")
        try other.channel.writeInbound(ByteBuffer(string: "*1\r\n$4\r\nPI"))
        let line = try talk.say("CLIENT LIST ID 2")
        let info = fields(line)
        #expect(info["flags"] == "tx" && info["multi"] == "0" && info["redir"] == "1")
        #expect(info["qbuf"] == "10" && info["tot-mem"] == "10")
    }

    private func info(_ section: String, keys: [KeyFigures?] = []) async -> String {
        let facts = ServerInfo.Facts(services: CacheWorld().services, protocolPort: 1, cache: nil, now: .now())
        return ServerInfo.info([section], facts, await FakeAdministration().status(), keys: keys)
    }

    @Test("INFO names the databases that it has not counted")
    func uncounted() async {
        #expect(
            await info("keyspace", keys: [nil, KeyFigures(), nil]) == "# Keyspace\r\nsyncline_uncounted:db0 db2\r\n"
        )
    }

    @Test("INFO keyspace tells how many keys there are, how many of them expire, and when on average")
    func keyspace() async {
        var keys = KeyFigures(count: 3, expiring: 1, meanLife: 1_000)
        keys.add(KeyFigures(count: 5, expiring: 3, meanLife: 2_000))
        #expect(
            await info("keyspace", keys: [KeyFigures(), keys]) == "# Keyspace\r\ndb1:keys=8,expires=4,avg_ttl=1750\r\n"
        )
    }

    @Test("commands are counted, also those of connections that have ended")
    func commands() throws {
        let world = CacheWorld()
        let talk = try CacheTalk(world)
        world.cache.hasHits = true
        try talk.say("PING|GET a|GET b|SET a 1|NOPE")
        try talk.close()
        try CacheTalk(world).say("PING")
        #expect(world.services.registry.commands.load(ordering: .relaxed) == 6)
    }

    @Test("INFO memory tells what is used, in bytes and for people")
    func memory() async {
        let text = await info("memory")
        for name in ["syncline_memory_other", "used_memory_rss", "used_memory_peak", "total_system_memory"] {
            let line = text.split(separator: "\r\n").first { $0.hasPrefix(name + ":") }
            #expect(line.flatMap { Int($0.dropFirst(name.count + 1)) }.map { $0 > 1 << 20 } == true, "\(name)")
            #expect(text.contains("\r\n\(name)_human:"))
        }
        let sizes = [(0, "0B"), (1_023, "1023B"), (1_024, "1.00K"), (1_188_600, "1.13M"), (25_276_125_184, "23.54G")]
        for (bytes, text) in sizes { #expect(ServerInfo.human(bytes) == text) }
    }
}
