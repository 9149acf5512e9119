// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import SynclineAccessCore
import SynclineCacheCore
import SynclineRESP
import SynclineSecrets
import Testing

@testable import SynclineCatalogue
@testable import SynclineFrontEndSupport
@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

/// Scripts/transactions.txt has what one client sees when nothing comes between.
@Suite("Transactions")
struct TransactionTests {
    private let aborted = "-EXECABORT Transaction discarded because of previous errors./"
    private let a = CacheKey("a")
    private let b = CacheKey("b")

    private func opening(_ count: Int) -> String { "+OK/" + String(repeating: "+QUEUED/", count: count) }

    @Test("nothing is carried out before EXEC, also when the node's own lines could answer it")
    func queued() throws {
        let talk = try CacheTalk()
        (talk.cache.hasHits, talk.cache.isOwner) = (true, true)
        #expect(try talk.say("MULTI|SET a 1|GET a") == opening(2))
        #expect(try CacheTalk(talk.world).say("GET a") == "$-1/")
        #expect(try talk.say("CLIENT INFO|EXEC").hasPrefix("+QUEUED/*3/+OK/$1/1/$"))
        #expect(talk.cache.calls == ["commit a"])
    }

    @Test("what may wait or concerns the connection is refused, and nothing of its transaction is done")
    func refused() throws {
        let talk = try CacheTalk()
        let ofRedis = ["FLUSHALL", "AUTH x", "HELLO 3", "SUBSCRIBE c", "CLIENT REPLY OFF"]
        let own = [
            "LOCK.RELEASE x SESSION s", "QUEUE.PUBLISH q m", "CACHE.EVICT a", "LINE a", "SET a 1 LOCK l TOKEN 1",
            "SET a 1 DURABILITY THROUGH",
        ]
        for command in ofRedis + own {
            let code = own.contains(command) ? "ERR" : "UNSUPPORTED"
            let wanted = opening(1) + "-\(code) Command not allowed inside a transaction/" + aborted
            #expect(try talk.say("MULTI|SET b 1|\(command)|EXEC") == wanted, "\(command)")
        }
        for command in ["SORT l", "WATCH a"] {
            #expect(try talk.say("MULTI|SET b 1|\(command)|EXEC").hasSuffix(aborted))
        }
        #expect(talk.cache.calls == [] && talk.world.port.submitted.isEmpty)
    }

    @Test("RESET ends a transaction and its watches, and QUIT the connection")
    func ends() throws {
        let talk = try CacheTalk()
        #expect(try talk.say("WATCH a|INCR a|MULTI|INCR a|RESET") == "+OK/:1/" + opening(1) + "+RESET/")
        #expect(try talk.say("MULTI|INCR a|EXEC") == opening(1) + "*1/:2/")
        #expect(try talk.say("MULTI|INCR a|QUIT|EXEC") == opening(1) + "+OK/")
        #expect(!talk.isOpen && talk.cache.commits.count == 1)
    }

    @Test("EXEC waits for the commands before it, and those behind it wait for EXEC")
    func inOrder() throws {
        let talk = try CacheTalk()
        talk.cache.holds = true
        #expect(try talk.say("INCR a") + talk.say("MULTI|INCR a|DBSIZE|EXEC|INCR b") == "")
        // The listing makes it begin anew, under a prefix lock.
        for (call, heard) in [
            ("write a", ":1/" + opening(2)), ("hold a b", ""), ("hold a b", ""), ("count", ""),
            ("commit a b", "*2/:2/:1/:1/"),
        ] {
            try #require(talk.cache.held.map(\.text) == [call])
            talk.cache.complete()
            #expect(try talk.heardLater() == heard)
        }
    }

    @Test("a home gets the operations that it can answer, and a key that is only read becomes a condition")
    func steps() throws {
        let talk = try CacheTalk()
        try talk.say("SET b 7")
        for commands in ["INCR a|GET a|GET b", "INCR a|TTL a", "GET a|GET b"] { try talk.say("MULTI|\(commands)|EXEC") }
        let wanted = [
            CacheTransaction([
                TransactionStep(a, [.add(1), .get]), TransactionStep(b, if: .version(CacheVersion(index: 1))),
            ]),
            CacheTransaction([
                TransactionStep(
                    a,
                    if: .version(CacheVersion(index: 2)),
                    [.set(value: [0x32], expiry: .keep, condition: .always, wantsOld: false)]
                )
            ]),
        ]
        #expect(talk.cache.commits.map(\.steps) == wanted.map(\.steps))
        #expect(talk.cache.calls.last == "snapshot a b")
    }

    @Test("a watched key that changes while EXEC is under way gives nil, and a key that is only read a new attempt")
    func conflicts() throws {
        let talk = try CacheTalk()
        let cache = talk.cache
        cache.beforeCommit = { [a, unowned cache] in
            // The second commit only confirms the failed check.
            if [0, 2].contains(cache.commits.count) { cache.store(a, [0x30 + UInt8(cache.commits.count / 2)]) }
        }
        #expect(try talk.say("WATCH a|MULTI|SET b 1|EXEC|GET b") == "+OK/" + opening(1) + "*-1/$-1/")
        #expect(try talk.say("MULTI|GET a|SET b 1|EXEC") == opening(2) + "*2/$1/1/+OK/")
        #expect(cache.commits.count == 4 && cache.openHolds.isEmpty)
    }

    @Test("an EXEC behind a WATCH that failed does nothing")
    func failedWatch() throws {
        let talk = try CacheTalk()
        talk.cache.failure = .unavailable(reason: "no leader")
        #expect(try talk.say("WATCH a").hasPrefix("-UNAVAILABLE"))
        talk.cache.failure = nil
        #expect(try talk.say("MULTI|SET a 1|EXEC|MULTI|SET a 1|EXEC") == opening(1) + "*-1/" + opening(1) + "*1/+OK/")
    }

    @Test("a commit that fails is one error in the place of the array")
    func failures() throws {
        let talk = try CacheTalk()
        talk.cache.commitRefusal = .outOfMemory
        #expect(try talk.say("MULTI|SET a 1|PING|EXEC").hasPrefix(opening(2) + "-OOM command not allowed"))
        (talk.cache.commitRefusal, talk.cache.commitFailure) = (nil, .unknown(reason: "no answer"))
        #expect(
            try talk.say("MULTI|SET a 1|EXEC").contains("-UNKNOWN the transaction was carried out as a whole or not")
        )
        #expect(talk.cache.commits.count == 2)
    }

    @Test("MSET is one commit that keeps its place among the writes of its keys")
    func setAll() throws {
        let talk = try CacheTalk(CacheWorld(RESPServerConfiguration().relaxed))
        talk.cache.holds = true
        try talk.say("SET a 0|MSET a 1 b 1|GET c|GET b")
        #expect(talk.cache.held.map(\.text) == ["write a"])
        talk.cache.complete()
        #expect(talk.cache.held.map(\.text) == ["commit a b", "read c"])
    }

    @Test("commands, bytes, keys and watches are bounded")
    func bounds() throws {
        let talk = try CacheTalk()
        let keys = (0...EntrySize.largest.keys).map { "k\($0)" }.joined(separator: " ")
        #expect(try talk.say("MULTI|DEL \(keys)|EXEC").hasPrefix(opening(1) + "-LIMIT a transaction may have"))
        var watched = WatchedKeys()
        let names = (0...TransactionLimits.keys).map { CacheKey("k\($0)") }
        let reads = names.map { _ in CacheRead(LineData(value: nil, version: .zero), .invalid) }
        #expect(throws: Problem.self) { try watched.add(names, reads, from: RequestBudget()) }
        #expect(watched.checks.count == TransactionLimits.keys)
        let queued = QueuedTransaction(slot: 0)
        let ping = RESPCommand(bytes: 4)
        let budget = RequestBudget()
        for _ in 0..<QueuedTransaction.maxCommands { try queued.append(.ping, ping, from: budget) }
        #expect(throws: Problem.self) { try queued.append(.ping, ping, from: budget) }
        queued.abort()
        #expect(budget.used == 0)
        let large = RESPCommand(bytes: QueuedTransaction.maxBytes)
        #expect(throws: Problem.self) { try QueuedTransaction(slot: 0).append(.set, large, from: budget) }
        talk.cache.store(a, [UInt8](repeating: 0, count: CacheLimits.valueBytes))
        try talk.say("MULTI|\(String(repeating: "GET a|", count: 34))EXEC")
        #expect(try talk.heardLater().hasPrefix("-LIMIT a transaction may read"))
    }

    @Test("values that are too large to be read together are named as the reason")
    func largeRead() throws {
        let talk = try CacheTalk()
        talk.cache.snapshotRefusal = .tooLarge
        let refusal = "-LIMIT a transaction may read 134217728 bytes of values at once; nothing was done/"
        #expect(try talk.say("MULTI|GET a|GET b|EXEC") == opening(2) + refusal)
    }

    @Test("keys keep their numbers when there are too many to search")
    func keyIndex() {
        let keys = (0..<3 * KeyIndex.searchedKeys).map { CacheKey("k\($0)") }
        var index = KeyIndex()
        for (place, key) in keys.enumerated() {
            #expect(index[key] == nil)
            #expect(index.insert(key) == place)
            #expect(keys[...place].map { index[$0] } == Array(0...place))
        }
        #expect((keys + keys.reversed()).distinct == keys)
    }

    @Test("the transactions of all connections share one bound of memory")
    func sharedMemory() throws {
        var configuration = RESPServerConfiguration()
        configuration.budget = RequestBudget(bytes: 3 * RequestBudget.unit)
        let world = CacheWorld(configuration)
        let (first, second) = (try CacheTalk(world), try CacheTalk(world))
        let set = "MULTI|SET a " + String(repeating: "v", count: 2 * RequestBudget.unit)
        #expect(try first.say(set) == opening(1))
        #expect(try second.say(set + "|DISCARD").hasPrefix("+OK/-BUSY"))
        try first.close()
        #expect(try second.say(set) == opening(1))
    }

    @Test("many small commands count by the memory that they take, and are refused for good")
    func smallCommands() throws {
        var configuration = RESPServerConfiguration()
        configuration.budget = RequestBudget(bytes: 1 << 20)
        let talk = try CacheTalk(CacheWorld(configuration))
        let queued = try talk.say("MULTI|\(String(repeating: "HINCRBY h f 1|", count: 3_000))EXEC") + talk.heardLater()
        #expect(queued.contains("-LIMIT the transaction needs more") && queued.contains("-EXECABORT"))
        let script = "for n = 1, 6000 do redis.call('HINCRBY', 'h', n, 1) end"
        #expect(try (talk.say(words: "EVAL", script, "0") + talk.heardLater()).hasPrefix("-LIMIT"))
        // These fit as they are queued, and must not wait for their own room when they run.
        let keys = (0..<1_400).map { "HSET h\($0) f 1|" }.joined()
        #expect(try (talk.say("MULTI|\(keys)EXEC") + talk.heardLater()).contains("QUEUED/-LIMIT the request needs"))
        #expect(talk.cache.commits.isEmpty && configuration.budget.used == 0)
    }

    @Test("each queued command is judged by the login before its MULTI, and all again at EXEC")
    func access() throws {
        let (ada, bob) = (try Principal("ada", ["read,write cache:a*"]), try Principal("bob", ["read,write cache:b*"]))
        let world = CacheWorld(principals: ada, bob)
        let talk = try world.talk(as: "ada")
        let refusal = "-NOPERM principal 'bob' needs the grant 'write cache:a'; nothing was done/"
        talk.cache.holds = true
        #expect(try talk.say("DEL a|AUTH bob-1|MULTI|SET b 1|SET a 1|EXEC") == "")
        talk.cache.holds = false
        talk.cache.complete()
        #expect(try talk.heard() == ":0/+OK/" + opening(1) + refusal + aborted)
        let answer = try talk.say("WATCH b|AUTH ada-1|MULTI|SET a 1|EXEC")
        #expect(answer.hasSuffix("+QUEUED/-NOPERM principal 'ada' needs the grant 'read cache:b'; nothing was done/"))
        #expect(talk.cache.commits.isEmpty)
    }

    @Test("a client that keeps copies is told of the keys that its transaction read")
    func tracking() throws {
        let talk = try CacheTalk(protocol: 3)
        try talk.say("CLIENT TRACKING ON OPTIN|MULTI|GET b|EXEC|CLIENT CACHING YES|MULTI|PTTL a|GET a|EXEC")
        for key in [a, b] { talk.cache.store(key, []) }
        #expect(try talk.heard() == ">2/$10/invalidate/*1/$1/a/")
        // The home answered this GET, so the node has no line by which it would hear of a change.
        let answer = try talk.say("CLIENT CACHING YES|MULTI|SET a 1|GET a|EXEC")
        #expect(answer.hasSuffix("*2/+OK/$1/1/>2/$10/invalidate/*1/$1/a/"))
    }

    @Test("a sealed value is opened and sealed at the node, and no home sees it")
    func sealed() throws {
        let bench = try EncryptionBench()
        let (key, other) = (EncryptionBench.key, CacheKey("s:other"))
        let move = CacheMove(source: key, target: other, keepsSource: true, replacesTarget: false)
        let writes = [KeyWrite(key, .put("41")), KeyWrite(a, .put("1"))]
        _ = bench.perform(.setAll(writes, onlyIfNew: false))
        _ = bench.perform(.transaction(RequestTransaction(requests: [.write(key, .add(1), .init()), .move(move)])))
        guard case .reads(let reads)? = bench.perform(.readMany([key, other, a])) else { throw Problem.unanswered }
        #expect(reads.map(\.value) == ["42", "42", "1"].map { Array($0.utf8) })
        for key in [key, other] { #expect(bench.cache.entries[key]?.value.count == 2 + ValueCipher.overhead) }
    }
}

extension RESPCommand {
    fileprivate init(bytes: Int) {
        self.init(buffer: ByteBuffer(repeating: 0, count: bytes), slots: [Slot(offset: 0, count: bytes)])
    }
}
