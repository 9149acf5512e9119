// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineCollectionCore

@Suite("Commands that take several operations")
struct LongCommandTests {
    private func keyspace(members: Int) -> Keyspace {
        var keys = Keyspace()
        let names = (0..<members).map(String.init)
        keys.run(["SADD", "s"] + names)
        keys.run(["SADD", "t"] + names.prefix(20))
        keys.run(["RPUSH", "l"] + names)
        keys.run(["ZADD", "z"] + names.dropFirst(5).prefix(400).flatMap { [$0, $0] })
        return keys
    }

    @Test(
        "a combination that pauses has the result of one that does not",
        arguments: [
            "SUNION t s", "SDIFF s none t", "SINTERCARD 2 s t", "SINTERSTORE s s t", "ZUNIONSTORE z 3 z s z",
            "ZINTERSTORE u 3 z s t WEIGHTS 2 3 4", "ZUNION 2 z t AGGREGATE MAX WITHSCORES",
        ]
    )
    func combination(command: String) {
        var whole = keyspace(members: 50)
        var sliced = whole
        sliced.limits.batchMembers = 2
        #expect(sliced(command) == whole(command) && sliced.values == whole.values)
        #expect(sliced.pauses > 0 && whole.pauses == 0)
    }

    @Test("the hashing of long members counts towards a pause")
    func longMembers() {
        var keys = Keyspace()
        keys.run(["SADD", "s", String(repeating: "x", count: 1 << 20)])
        #expect(keys("SINTERCARD 9 s s s s s s s s s") == ":1" && keys.pauses == 2)
    }

    @Test("a large sample has distinct members, which a pop removes")
    func sample() {
        var keys = keyspace(members: 10_000)
        let all = Set(keys.run(["SMEMBERS", "s"]).dropFirst())
        let shown = Set(keys.run(["SRANDMEMBER", "s", "8200"]).dropFirst())
        #expect(shown.count == 8_200 && shown.isSubset(of: all))
        let repeated = keys.run(["SRANDMEMBER", "t", "-9000"]).dropFirst()
        #expect(repeated.count == 9_000 && Set(repeated).count == 20)
        let popped = keys.run(["SPOP", "s", "8200"]).dropFirst()
        let left = keys.run(["SMEMBERS", "s"]).dropFirst()
        #expect(left.count == 1_800 && (popped + left).sorted() == all.sorted() && Set(popped) != shown)
    }

    @Test(
        "a pop may return as much as a read, and beyond that it removes nothing",
        arguments: ["RPOP l 300", "LMPOP 2 none l LEFT COUNT 100", "ZPOPMAX z 300", "SPOP s 500", "SPOP s 300"]
    )
    func pop(command: String) {
        var whole = keyspace(members: 500)
        var cut = whole
        cut.limits.writeBytes = 100
        var refusing = cut
        refusing.limits.readBytes = 100
        #expect(refusing(command).hasPrefix("-LIMIT a read may") && refusing.values == whole.values)
        let isSame = cut(command) == whole(command) && cut.values == whole.values
        #expect(isSame || command == "SPOP s 300" && cut("SCARD s") == ":200")
    }
}
