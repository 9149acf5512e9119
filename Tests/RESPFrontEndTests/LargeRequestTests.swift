// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import NIOHTTP1
import SynclineCacheCore
import SynclineEncryption
import SynclineRESP
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineHTTPServer
@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

struct LargeRequestTests {
    private let names = (0..<5_000).map { "k\($0)" }

    /// Runs the loop slice by slice, and returns the most that `count` grew by in one.
    private func largestSlice(_ talk: CacheTalk, of count: () throws -> Int) rethrows -> Int {
        var (largest, before) = (0, 0)
        for _ in 0..<200 {
            let now = try count()
            (largest, before) = (max(largest, now - before), now)
            talk.world.loop.advanceTime(by: LoopTurns.rest)
        }
        return largest
    }

    @Test("a command of many keys asks for a slice of them in each turn", arguments: ["MGET", "EXISTS", "DEL", "MSET"])
    func manyKeys(command: String) throws {
        let talk = try CacheTalk()
        for name in names { talk.cache.store(CacheKey(name), [0x31]) }
        let words = command == "MSET" ? names.map { "\($0) 2" } : names
        #expect(try talk.say("\(command) \(words.joined(separator: " "))|GET k4999") == "")
        #expect(largestSlice(talk) { talk.cache.calls.count } <= LoopTurns.items + 1)
        let answers = [
            "MGET": "*5000/" + String(repeating: "$1/1/", count: 5_001), "EXISTS": ":5000/$1/1/", "DEL": ":5000/$-1/",
            "MSET": "+OK/$1/2/",
        ]
        #expect(try talk.heard() == answers[command])
    }

    @Test("an MGET of many keys is of one moment, and commits only if a key changes", arguments: [false, true])
    func oneMoment(hasChange: Bool) throws {
        let talk = try CacheTalk()
        talk.cache.maxTransactionKeys = 2 * names.count
        for name in names { talk.cache.store(CacheKey(name), [0x31]) }
        #expect(try talk.say("MGET \(names.joined(separator: " "))") == "")
        if hasChange { for name in names { talk.cache.store(CacheKey(name), [0x32]) } }
        #expect(largestSlice(talk) { talk.cache.calls.count } <= LoopTurns.items + 1)
        #expect(try talk.heard() == "*5000/" + String(repeating: hasChange ? "$1/2/" : "$1/1/", count: 5_000))
        #expect(talk.cache.commits.isEmpty != hasChange)
    }

    @Test("a pipeline of slow commands that are answered at once gives way after 8 ms", arguments: [false, true])
    func slowPipeline(hasWaited: Bool) throws {
        let talk = try CacheTalk()
        talk.cache.store(CacheKey("a"), [0x31], expiresAt: .max)
        talk.cache.holds = hasWaited
        if hasWaited { try talk.say("DBSIZE") }
        talk.cache.clock = { [loop = talk.world.loop, cache = talk.cache] in
            if cache.calls.count < 10 { loop.advanceTime(by: .milliseconds(1)) }
            return CacheWorld.now
        }
        var heard = try talk.say(String(repeating: "STRLEN a|", count: 100))
        talk.cache.holds = false
        talk.cache.completeAll()
        heard += try talk.heard()
        #expect((2...11).contains(talk.cache.calls.count))
        #expect(try heard + talk.heardLater() == String(repeating: ":1/", count: hasWaited ? 101 : 100))
    }

    @Test("KEYS looks at one page in each turn")
    func pages() throws {
        let talk = try CacheTalk()
        for name in names { talk.cache.store(CacheKey(name), []) }
        #expect(try talk.say("KEYS k4999") == "")
        #expect(largestSlice(talk) { talk.cache.calls.count } == 1)
        #expect(try talk.heard() == "*1/$5/k4999/")
    }

    @Test("a pattern that is costly to match pauses within a page")
    func costlyPattern() throws {
        let talk = try CacheTalk()
        for name in names.prefix(3) { talk.cache.store(CacheKey(String(repeating: "a", count: 4_000) + name), []) }
        #expect(try talk.say("SCAN 0 MATCH b\(String(repeating: "a", count: 2_000))") == "")
        #expect(try talk.heardLater() == "*2/$1/0/*0/")
    }

    @Test("the matching of members counts towards a transaction's pause")
    func costlyScans() throws {
        let talk = try CacheTalk()
        try talk.say("SADD set \(String(repeating: "a", count: 4_000))")
        let scans = String(repeating: "SSCAN set 0 MATCH *\(String(repeating: "b", count: 400))|", count: 3)
        #expect(try talk.say("MULTI|\(scans)EXEC") == "+OK/+QUEUED/+QUEUED/+QUEUED/")
        #expect(try talk.heardLater() == "*3/" + String(repeating: "*2/$1/0/*0/", count: 3))
    }

    @Test("an intersection does not hash a long member thousands of times")
    func costlyIntersection() throws {
        let talk = try CacheTalk()
        try talk.say("SADD set \(String(repeating: "a", count: 1 << 20))")
        func count(of sources: Int) throws -> String {
            try talk.say("SINTERCARD \(sources)" + String(repeating: " set", count: sources)) + talk.heardLater()
        }
        #expect(try count(of: 3) == ":1/" && count(of: 4_000).hasPrefix("-LIMIT"))
    }

    @Test("EXEC compiles one long script in each turn", arguments: ["EVAL % 0", "SCRIPT LOAD %"])
    func manyScripts(command: String) throws {
        let talk = try CacheTalk()
        let scripts = (0..<5).map { "return(\($0))--" + String(repeating: "x", count: ScriptStore.bytesPerSlice) }
        try talk.say("MULTI|" + scripts.map { command.replacing("%", with: $0) + "|" }.joined() + "EXEC")
        #expect(largestSlice(talk) { talk.world.services.scripts.count } == 1)
        let reply = try talk.heard()
        #expect(reply.hasPrefix("*5/") && !reply.contains("-"))
    }

    @Test("a long transaction is planned and answered in slices, and is dropped if its client goes before the commit")
    func longTransaction() throws {
        let commands = "MULTI|" + String(repeating: "INCR n|", count: 3_000) + "EXEC"
        let (talk, queued) = (try CacheTalk(), "+OK/" + String(repeating: "+QUEUED/", count: 3_000))
        #expect(try talk.say(commands) == queued && talk.cache.commits.isEmpty)
        #expect(try talk.heardLater() == "*3000/" + (1...3_000).map { ":\($0)/" }.joined())
        try talk.say(commands)
        try talk.close()
        talk.world.loop.advanceTime(by: .seconds(1))
        #expect(talk.cache.commits.count == 1)
    }

    @Test(
        "a long reply is sent piece by piece in its place, and counts against the budget until then",
        arguments: ["MGET a a a", "MULTI|GET a|GET a|GET a|EXEC", "EVAL return(redis.call('mget','a','a','a')) 1 a"]
    )
    func longReply(request: String) throws {
        let talk = try CacheTalk()
        let (budget, value) = (talk.world.services.configuration.budget, [UInt8](repeating: 0x78, count: 4 << 20))
        talk.cache.store(CacheKey("a"), value)
        var writer = RESPWriter()
        for command in "ECHO first|\(request)|ECHO last".split(separator: "|") {
            writer.command(command.split(separator: " ").map(String.init))
        }
        try talk.channel.writeInbound(writer.buffer)
        var (heard, charged) = (ByteBuffer(), 0)
        for _ in 0..<10_000 where !heard.readableBytesView.suffix(6).elementsEqual("last\r\n".utf8) {
            talk.world.loop.advanceTime(by: LoopTurns.rest)
            while let piece = try talk.channel.readOutbound(as: ByteBuffer.self) {
                #expect(piece.readableBytes <= LoopTurns.bytes)
                if piece.readableBytes == LoopTurns.bytes { charged = budget.used }
                heard.writeImmutableBuffer(piece)
            }
        }
        var expected = RESPWriter()
        expected.array(3)
        for _ in 0..<3 { expected.bulk(value) }
        expected.bulk("last")
        let end = heard.getSlice(
            at: heard.writerIndex - expected.buffer.writerIndex,
            length: expected.buffer.writerIndex
        )
        let isWhole = end == expected.buffer && heard.getString(at: 0, length: 9) == "$5\r\nfirst"
        #expect(isWhole && charged >= 3 * value.count && budget.used == 0)
    }

    @Test("sealed values of many keys are sealed and opened a slice at a time")
    func sealed() throws {
        let bench = try EncryptionBench()
        let keys = (0..<2_000).map { CacheKey("s:\($0)") }
        var read: ConsistentReadResult?
        let commit = CacheTransaction(keys.map { TransactionStep($0, [.put("\($0)")]) })
        bench.port.commit(commit, through: nil, CacheWriteOptions()) { _ in }
        #expect(bench.cache.commits.isEmpty)
        bench.loop.advanceTime(by: .seconds(1))
        bench.port.consistentRead(keys, timeout: nil) { read = $0 }
        #expect(read == nil)
        bench.loop.advanceTime(by: .seconds(1))
        guard case .found(let data, _) = read else { throw Problem.unanswered }
        #expect(data.map(\.value) == keys.map { Array("\($0)".utf8) })
    }

    @Test("a client that wants no answer gets no long one")
    func silence() throws {
        let talk = try CacheTalk()
        talk.cache.store(CacheKey("a"), [UInt8](repeating: 0x78, count: 4 << 20))
        let count = try (talk.say("CLIENT REPLY SKIP|MGET a a a|PING") + talk.heardLater()).utf8.count
        #expect(count == "+PONG/".count)
    }

    @Test("while the budget is spent, large reads are refused with its size and small ones are answered")
    func spentBudget() throws {
        var configuration = RESPServerConfiguration()
        configuration.budget = RequestBudget(bytes: 1 << 20)
        let talk = try CacheTalk(CacheWorld(configuration))
        talk.cache.hasHits = true
        talk.cache.store(CacheKey("large"), [UInt8](repeating: 0x78, count: RequestBudget.unit))
        for name in names { talk.cache.store(CacheKey(name), [UInt8](repeating: 0x31, count: 20)) }
        var share: Budget.Part? = configuration.budget.overdraw(2 << 20)
        for request in ["GET large", "KEYS *", "MGET \(names.joined(separator: " "))"] {
            let answer = try talk.say(request) + talk.heardLater()
            #expect(answer.prefix(55) == "-BUSY large requests and replies fill the 1048576 bytes")
        }
        #expect(try talk.say("STRLEN k1") == ":20/")
        #expect(try talk.say("STRLEN large|TTL large|TYPE large|EXISTS large") == ":65536/:-1/+string/:1/")
        _ = share.take()
        #expect(try talk.say("GETRANGE large 0 0") == "$1/x/")
    }

    @Test("commands that wait count in the budget, and at half of it no more are taken", arguments: [false, true])
    func waitingCommands(isClosed: Bool) throws {
        var configuration = RESPServerConfiguration()
        configuration.budget = RequestBudget(bytes: 4 << 20)
        let talk = try CacheTalk(CacheWorld(configuration))
        let handler = try talk.channel.pipeline.syncOperations.handler(type: RESPConnectionHandler.self)
        let value = String(repeating: "v", count: 50_000)
        try talk.say("BLPOP jobs 1")
        for number in 0..<50 { try talk.say("SET k\(number) \(value)") }
        #expect(handler.isPushingBack && (40...45).contains(handler.replies.count))
        #expect(configuration.budget.used > 2 << 20)
        if isClosed {
            try talk.close()
        } else {
            #expect(try talk.heardLater() == "*-1/" + String(repeating: "+OK/", count: 50))
        }
        #expect(configuration.budget.used == 0)
    }

    @Test("the keys of a blocking command count in the budget while it waits")
    func blockedKeys() throws {
        var configuration = RESPServerConfiguration()
        configuration.budget = RequestBudget(bytes: 1 << 20)
        let world = CacheWorld(configuration)
        let pop = "BLPOP " + names.prefix(200).map { $0 + String(repeating: "k", count: 3_000) + " " }.joined() + "1"
        let first = try CacheTalk(world)
        #expect(try first.say(pop) == "" && CacheTalk(world).say(pop).hasPrefix("-BUSY"))
        #expect(try first.heardLater() == "*-1/" && configuration.budget.used == 0)
    }

    @Test("a request that the whole budget could not hold is not told to try again")
    func neverFits() throws {
        var configuration = RESPServerConfiguration()
        configuration.budget = RequestBudget(bytes: 1 << 20)
        let talk = try CacheTalk(CacheWorld(configuration))
        for name in names { talk.cache.store(CacheKey(name), [UInt8](repeating: 0x31, count: 1_000)) }
        let answer = try talk.say("MGET \(names.joined(separator: " "))") + talk.heardLater()
        #expect(answer.hasPrefix("-TOOLARGE the request needs more than the 1048576 bytes"), "\(answer.prefix(200))")
    }

    @Test("an HTTP reply counts against the budget until the socket has taken it")
    func httpReply() throws {
        let budget = RequestBudget()
        let channel = EmbeddedChannel(handler: HTTPExchangeHandler(delegate: .silent, budget: budget))
        try channel.writeInbound(HTTPServerRequestPart.head(HTTPRequestHead(version: .http1_0, method: .GET, uri: "/")))
        channel.write(HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(repeating: 0, count: 1 << 20))), promise: nil)
        #expect(budget.used == 1 << 20)
        channel.flush()
        #expect(budget.used == 0)
    }

    @Test("shared values come out as copied ones do, wherever a piece ends", arguments: [1, 7, 256, 1_000, .max])
    func pieces(limit: Int) {
        var (output, expected, moved) = (LongOutput(version: .two), RESPWriter(), ByteBuffer())
        for length in [300, 0, 255, 256, 1_000, 1] {
            let value = (0..<length).map { UInt8(truncatingIfNeeded: $0) }
            output.bulk(value)
            expected.bulk(value)
        }
        #expect(output.count == expected.buffer.readableBytes)
        while case let count = output.move(limit, to: &moved), count > 0 { #expect(count <= limit) }
        #expect(moved == expected.buffer)
    }

    /// Behaves as a socket whose peer has reset it.
    private final class ResetOnFlush: ChannelOutboundHandler {
        typealias OutboundIn = ByteBuffer

        func flush(context: ChannelHandlerContext) { context.fireChannelInactive() }
    }

    @Test("a client that resets while a reply waits for room ends only its own connection")
    func reset() throws {
        var configuration = RESPServerConfiguration()
        configuration.outboundBytes = 1_000
        let talk = try CacheTalk(CacheWorld(configuration.relaxed))
        talk.cache.store(CacheKey("a"), [UInt8](repeating: 0x31, count: 2_000))
        talk.cache.holds = true
        try talk.say("GETDEL a|GETDEL b")
        try talk.channel.pipeline.syncOperations.addHandler(ResetOnFlush(), position: .first)
        #expect(talk.cache.held.count == 2)
        for call in talk.cache.held.reversed() { call.finish() }
        #expect(try talk.channel.pipeline.syncOperations.handler(type: RESPConnectionHandler.self).replies.isEmpty)
    }

    @Test("a long array is freed slice by slice")
    func discarded() {
        final class Item {}
        let loop = EmbeddedEventLoop()
        var items = (0..<2 * LoopTurns.items).map { _ in Item() }
        let (isFirstAlive, isLastAlive) = (
            { [weak item = items[0]] in item != nil }, { [weak item = items.last] in item != nil }
        )
        LoopTurns(loop).discard(exchange(&items, with: []))
        #expect(isLastAlive())
        loop.advanceTime(by: LoopTurns.rest)
        #expect(isFirstAlive() && !isLastAlive())
        loop.advanceTime(by: LoopTurns.rest)
        #expect(!isFirstAlive())
    }
}
