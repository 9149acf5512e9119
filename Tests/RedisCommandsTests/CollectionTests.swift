// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineScriptTesting
import Testing

@testable import SynclineCollectionCore

@Suite("What Redis cannot tell of collections")
struct CollectionTests {
    private func numbers(_ count: Int) -> Keyspace {
        var keys = Keyspace()
        keys.run(["SADD", "s"] + (0..<count).map(String.init))
        return keys
    }

    @Test("edits can be undone, a refusal has none, and a loaded copy has the same digest and answers")
    func edits() throws {
        var maker = CommandMaker(seed: 7)
        var keys = Keyspace()
        var loaded = keys
        for _ in 0..<1_200 {
            let command = maker.random.chance(1, in: 40) ? ["SPOP", "s0", "2"] : maker.next()
            let before = keys.values
            let reply = keys.run(command)
            try #require(loaded.run(command) == reply && (reply[0].first != "-" || keys.undo?.count == 0), "\(command)")
            for (key, undo) in Dictionary(grouping: keys.undo ?? [], by: \.key) {
                loaded.values[key] = try keys.values[key].map { try CollectionValue(encoded: $0.encoded) }
                var undone = loaded.values[key] ?? CollectionValue(before[key]!.type)
                for (_, edit) in undo.reversed() { undone.apply(edit) }
                try #require(undone == before[key] ?? CollectionValue(undone.type), "\(command)")
            }
        }
    }

    @Test(
        "a write that changes nothing has no edits",
        arguments: [
            "SADD s a", "SREM s b", "ZADD z 1 a", "ZADD z GT 0 a", "ZINCRBY z 0 a", "LPOP l 0", "LTRIM l 0 -1",
            "LREM l 0 b", "LPUSHX n a",
        ]
    )
    func unchanged(command: String) {
        var keys = Keyspace()
        for first in ["SADD s a", "ZADD z 1 a", "LPUSH l a"] { keys(first) }
        #expect(!keys(command).hasPrefix("-") && keys.undo?.count == 0)
    }

    @Test("a probe has edits when its operation has, and otherwise the same answer")
    func probes() throws {
        var maker = CommandMaker(seed: 11)
        var keys = Keyspace()
        var shortened = 0
        for _ in 0..<1_500 {
            let command = maker.random.chance(1, in: 40) ? ["SPOP", "s0", "2"] : maker.next()
            let before = keys.values[command[1]]
            keys.encodings = []
            keys.run(command)
            guard let before, let encoded = keys.encodings?.first else { continue }
            let operation = try CollectionOperation(encoded: encoded)
            let whole = operation.evaluate(on: before)
            let part = operation.probe(on: before).evaluate(on: before)
            try #require(part.edits.isEmpty == whole.edits.isEmpty, "\(command)")
            try #require(!whole.edits.isEmpty || part.answer == whole.answer, "\(command)")
            if part.edits.count < whole.edits.count { shortened += 1 }
        }
        #expect(shortened > 20)
    }

    @Test("operations, answers and edits keep the bytes and the meaning that they have in released logs")
    func released() throws {
        var maker = CommandMaker(seed: 3, onlyReleased: true)
        var keys = Keyspace()
        keys.countsRemovals = false
        keys.encodings = []
        for _ in 0..<1_500 { keys.run(maker.next()) }
        let all = try #require(keys.encodings)
        for first in stride(from: 0, to: all.count, by: 3) {
            try #require(CollectionOperation(encoded: all[first]).encoded == all[first])
            try #require(CollectionAnswer(encoded: all[first + 1]).encoded == all[first + 1])
            try #require([CollectionEdit](encoded: all[first + 2]).encoded == all[first + 2])
        }
        #expect(all.reduce(0) { StableHash.combine($0, StableHash.fnv1a($1)) } == 15_790_304_308_293_482_429)
    }

    @Test("later operations, answers and edits come back from their bytes, and so does a stream from its slices")
    func laterBytes() throws {
        var maker = CommandMaker(seed: 5)
        var keys = Keyspace()
        keys.encodings = []
        var recorded = 0
        for _ in 0..<2_000 {
            keys.run(maker.next())
            guard let whole = keys.values["x0"], whole.itemCount > whole.count else { continue }
            var copy = whole.slice(from: 0, maxMembers: 3, maxBytes: 1 << 20)
            while copy.itemCount < whole.itemCount {
                let follows = copy.append(whole.slice(from: copy.itemCount, maxMembers: 3, maxBytes: 1 << 20))
                try #require(follows)
            }
            try #require(copy == whole && copy.digest == whole.digest)
            recorded = max(recorded, whole.itemCount - whole.count)
        }
        let all = try #require(keys.encodings)
        for first in stride(from: 0, to: all.count, by: 3) {
            try #require(CollectionOperation(encoded: all[first]).encoded == all[first])
            try #require(CollectionAnswer(encoded: all[first + 1]).encoded == all[first + 1])
            try #require([CollectionEdit](encoded: all[first + 2]).encoded == all[first + 2])
        }
        #expect(recorded > 6)
    }

    @Test("the digest tells types, values, a list's order and a stream's last id apart")
    func digests() {
        var keys = Keyspace()
        let commands = [
            "RPUSH 1 a b", "RPUSH 2 b a", "SADD 3 a b", "HSET 4 a b", "HSET 5 b a", "ZADD 6 1 a", "ZADD 7 2 a",
            "XADD 8 MAXLEN 0 1 a b", "XADD 9 MAXLEN 0 2 a b",
        ]
        for command in commands { keys(command) }
        #expect(Set(keys.values.values.map(\.digest)).count == commands.count)
    }

    @Test("damaged bytes are refused", arguments: ["HSET k a 1 b 2", "ZADD k 1 a 2 b", "RPUSH k a b", "XADD k 1 a b"])
    func damage(command: String) {
        var keys = Keyspace()
        keys(command)
        let bytes = keys.values["k"]!.encoded
        for place in bytes.indices {
            #expect(throws: DecodingError.self) { try CollectionValue(encoded: Array(bytes[..<place])) }
            for bit in 0..<8 {
                var damaged = bytes
                damaged[place] ^= 1 << bit
                #expect(throws: DecodingError.self) { try CollectionValue(encoded: damaged) }
            }
        }
    }

    @Test("a scan names each lasting member once, while others come and go")
    func scan() throws {
        var keys = numbers(600)
        var cursor = "0"
        var seen: [Int] = []
        repeat {
            let page = keys.run(["SSCAN", "s", cursor, "COUNT", "7"]).map { String($0.dropFirst()) }
            keys("SREM s x\(cursor)")
            cursor = page[1]
            keys("SADD s x\(cursor) y\(cursor)")
            seen += page[3...].compactMap { Int($0) }
            try #require(Int(cursor)! < 1 << 52 && page.count <= 3 + 7)
        } while cursor != "0"
        #expect(seen.sorted() == Array(0..<600))
        keys = numbers(256)
        #expect(keys("SSCAN s 0 COUNT 1").hasPrefix("*2 $0 *256 "))
    }

    @Test("a scan's pages, its pattern and a number's text are bounded")
    func scanLimits() {
        var keys = numbers(10_001)
        #expect(keys.run(["SSCAN", "s", "0", "COUNT", "20000"])[2] == "*10000")
        for field in ["a", "b", "c"] { keys.run(["HSET", "h", field, String(repeating: "x", count: 600_000)]) }
        #expect(keys.run(["HSCAN", "h", "0"])[2] == "*4")
        #expect(keys("SSCAN s 0 MATCH " + String(repeating: "x", count: 8_193)).hasPrefix("-LIMIT a pattern has"))
        #expect(keys("ZADD z \(String(repeating: "0", count: 5_121)) a") == "-ERR value is not a valid float")
    }

    @Test("a pattern that would take too long is refused")
    func costlyPattern() {
        var keys = Keyspace()
        keys("SADD s " + String(repeating: "a", count: 4_097))
        #expect(keys("SSCAN s 0 MATCH " + String(repeating: "?", count: 4_096)).contains("16 million"))
    }

    @Test("LREM takes very many matches in one pass", arguments: [0, 1_050, -1_050])
    func manyMatches(count: Int) {
        var keys = Keyspace()
        keys.run(["RPUSH", "l"] + (0..<1_100).flatMap { ["\($0)", "gone"] })
        let removed = count == 0 ? 0..<1_100 : count > 0 ? 0..<count : 1_100 + count..<1_100
        #expect(keys("LREM l \(count) gone") == ":\(removed.count)")
        keys.run(["RPUSH", "expected"] + (0..<1_100).flatMap { removed.contains($0) ? ["\($0)"] : ["\($0)", "gone"] })
        #expect(keys.values["l"] == keys.values["expected"])
    }

    @Test("a long range leaves both orders of a sorted set, also among equal scores", arguments: [7, 1_000])
    func longRange(equals: Int) {
        var keys = Keyspace()
        let members = (1_000..<1_400).map { ["\($0 / equals - 170)", "\($0)"] }
        keys.run(["ZADD", "z"] + members.joined())
        #expect(keys("ZREMRANGEBYRANK z 40 339") == ":300")
        keys.run(["ZADD", "expected"] + (members[..<40] + members[340...]).joined())
        #expect(keys.values["z"] == keys.values["expected"])
    }

    @Test("samples are fair, and distinct unless they may repeat")
    func samples() {
        var keys = numbers(10)
        let draws = (0..<500).map { _ in keys.run(["SRANDMEMBER", "s", "4"]).dropFirst() }
        #expect(draws.allSatisfy { Set($0).count == 4 })
        for drawn in [Array(draws.joined()), Array(keys.run(["SRANDMEMBER", "s", "-2000"]).dropFirst())] {
            #expect(Dictionary(grouping: drawn) { $0 }.values.count { (150...250).contains($0.count) } == 10)
        }
        let popped = keys.run(["SPOP", "s"]) + keys.run(["SPOP", "s", "5"]).dropFirst()
        #expect((popped + keys.run(["SMEMBERS", "s"]).dropFirst()).sorted() == (0..<10).map { "$\($0)" })
    }

    @Test("a stream's ids rise whatever the clocks say, and a rough trim is exact")
    func streamIDs() {
        var keys = Keyspace()
        for (now, id) in [(0, "$0-1"), (9, "$9-0"), (9, "$9-1"), (3, "$9-2")] as [(UInt64, String)] {
            keys.now = now
            #expect(keys("XADD x * a b") == id)
        }
        #expect(keys("XTRIM x MAXLEN ~ 0 LIMIT 1") == ":1" && keys("XTRIM x MAXLEN ~ 1") == ":2")
        keys("XADD x 9-\(UInt64.max) a b")
        #expect(keys("XADD x 9-* a b").contains("equal or smaller") && keys("XADD x * a b") == "$10-0")
        keys("XADD x \(StreamID.last) a b")
        #expect(keys("XADD x * a b").contains("exhausted"))
    }

    @Test("a stream stores once what its entries share, also when it is loaded")
    func compressedStream() throws {
        var keys = Keyspace()
        for number in 1...1_500 { keys("XADD x \(number / 100)-\(number) event completed job \(number)") }
        let stream = try #require(keys.values["x"])
        var reader = ByteReader(stream.encoded)
        for copy in try [stream, CollectionValue(loading: &reader)] {
            #expect(copy == stream && copy.savedBytes > copy.bytes / 2)
            keys.values["x"] = copy
            #expect(keys("XDEL x 7-750 7-99") == ":1" && keys("XTRIM x MINID 7-749") == ":748")
            #expect(keys("XRANGE x (7-749 + COUNT 1") == "*1 *2 $7-751 *4 $event $completed $job $751")
        }
    }

    @Test("numbers have the fewest digits, zero has no sign, and nothing overflows")
    func numbers() {
        var keys = Keyspace()
        keys("ZADD z -0 a 0.1 b")
        #expect(keys("ZMSCORE z a b") == "*2 ,0 ,0.1" && keys("ZREVRANK z b WITHSCORE") == "*2 :0 ,0.1")
        #expect(keys("ZRANGE z \(Int.min) \(Int.max) REV") == "*2 $b $a" && keys("LREM l \(Int.min) a") == ":0")
        keys("HSET h a \(Int.max) b 0.1")
        #expect(keys("HINCRBY h a 1").contains("overflow") && keys("HINCRBYFLOAT h b 0.2") == "$0.3")
    }

    @Test(
        "what exceeds a limit is refused with its name, and changes nothing",
        arguments: [
            ("HSET h a 1 b 12345678901234567890", "a member may"), ("RPUSH l a", "a collection may"),
            ("SMOVE t s x", "a collection may"),
            ("RPOPLPUSH m l", "a collection may"), ("LRANGE l 0 -1", "a read may"), ("SRANDMEMBER t -99", "a read may"),
            ("LPOP l 30", "a write may"), ("SUNION s s", "a read may"),
            ("SUNIONSTORE m s s", "a read may"), ("SRANDMEMBER t -1048577", "a command may"),
        ]
    )
    func limits(command: String, text: String) {
        var keys = numbers(9)
        keys.run(["RPUSH", "l"] + Array(repeating: "a", count: 60))
        for first in ["RPUSH m a", "SADD t x"] { keys(first) }
        keys.limits.memberBytes = 20
        keys.limits.collectionBytes = 100
        keys.limits.readBytes = 100
        keys.limits.writeBytes = 50
        let before = keys.values
        #expect(keys(command).hasPrefix("-LIMIT " + text) && keys.values == before)
        #expect(keys("LSET l 0 b") == "+OK" && keys("LPOP l") == "$b")
    }

    @Test(
        "an operation that does not suit its type is refused",
        arguments: [
            CollectionOperation(.list, .delete([[1]])), .init(.hash, .push([[1]], atHead: true, creates: true)),
            .init(.stream, .delete([[1]])),
            .init(.sortedSet, .score([Member(name: [1], value: [1])], [])),
            .init(.sortedSet, .put([Member(name: [1])], replaces: true)),
            .init(.set, .sample(count: -1, .distinct, seed: 0)),
        ]
    )
    func invalid(operation: CollectionOperation) { #expect(operation.evaluate(on: nil).answer == .refused(.invalid)) }
}
