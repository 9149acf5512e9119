// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineScriptCore

@Suite("Long work of scripts comes in slices")
struct SliceTests {
    private static let steps = 1_000
    private static let tables = "local t = {} for i = 1, 2e4 do t[i] = {'s' .. i, function() return i end} end"

    private let machine = ScriptMachine()

    private func start(_ source: String, arguments: [[UInt8]] = []) throws {
        machine.start(try ScriptProgram(source: Array(source.utf8)), keys: [], arguments: arguments)
    }

    /// Runs up to the next event, and gives the most steps that one slice has taken.
    private func advance() -> (event: ScriptEvent, pauses: Int, longest: Int) {
        var (pauses, longest) = (0, 0)
        while true {
            let event = machine.run(steps: Self.steps)
            longest = max(longest, Self.steps - machine.fuel)
            guard event == .paused else { return (event, pauses, longest) }
            pauses += 1
        }
    }

    @Test(
        "a collection pauses, and keeps what is in use",
        arguments: [
            ("", 20_000), ("for i = 1, 2e4, 2 do t[i] = false end", 10_000),
        ]
    )
    func collection(change: String, kept: Int64) throws {
        let check = "for i = 1, #t do if t[i] and t[i][1] == 's' .. t[i][2]() then n = n + 1 end end"
        try start("\(Self.tables) \(change) redis.log(0, '') collectgarbage() local n = 0 \(check) return n")
        _ = advance()
        #expect(machine.run(steps: Self.steps) == .paused && machine.chore is Collector)
        let rest = advance()
        #expect(rest.event == .finished(.integer(kept)) && rest.longest < 10 * Self.steps)
    }

    @Test(
        "a large table grows in slices",
        arguments: [
            "for i = 1, 4e4 do t[i] = i end", "for i = 1, 4e4 do t[-i] = i end",
            "for i = 4e4, 1, -1 do rawset(t, i, i) end", "for i = 1, 4e4 do table.insert(t, i) end",
            "for i = 1, 4e4 do table.insert(t, i, i) end",
            "setmetatable(t, {__newindex = rawset}) for i = 1, 4e4 do t[i] = i end",
            "for i = 1, 1e5 do t[i] = i end for i = 1, 60001 do t[i] = nil end t.x = 1",
            "t = cjson.decode(ARGV[1])", "t = cmsgpack.unpack(ARGV[2])",
        ]
    )
    func growth(body: String) throws {
        let json = Array("[\(String(repeating: "1,", count: 39_999))1]".utf8)
        let packed = [0xdc, 0x9c, 0x40] + [UInt8](repeating: 1, count: 40_000)
        let count = "local n = 0 for _ in pairs(t) do n = n + 1 end return n"
        try start("redis.log(0, '') local t = {} \(body) \(count)", arguments: [json, packed])
        _ = advance()
        let rest = advance()
        #expect(rest.event == .finished(.integer(40_000)) && rest.longest < 10 * Self.steps)
    }

    @Test("a table that grows in slices has the order of one that grows at once")
    func order() throws {
        try start(
            "local t, r = {}, {} for i = 1, 9e3 do t[i * 3] = i end for k in pairs(t) do r[#r + 1] = k end return r"
        )
        let other = ScriptMachine()
        let table = try other.makeTable()
        for index in 1...9_000 { try other.rawSet(table, .integer(index * 3), .integer(index)) }
        var (position, keys) = (0, [ScriptReply]())
        while case .number(let key)? = other.entry(of: table, from: &position)?.key {
            keys.append(.integer(Int64(key)))
        }
        #expect(advance().event == .finished(.array(keys)))
    }

    @Test("a large run is freed in slices before it ends", arguments: ["return 1", "error('x')"])
    func ending(ending: String) throws {
        try start("\(Self.tables) redis.log(0, '') \(ending)")
        _ = advance()
        #expect(advance().pauses > 50 && machine.remains.isEmpty)
    }

    @Test("a large run that is dropped in the middle of a sweep is freed in slices, and the next is not disturbed")
    func dropped() throws {
        try start("\(Self.tables) redis.log(0, '') t = nil collectgarbage()")
        _ = advance()
        while machine.strings.pool.objects.count > 15_000 { try #require(machine.run(steps: Self.steps) == .paused) }
        machine.reset()
        try start("return ('s' .. 1):upper()")
        var slices = 0
        while machine.freeRemains(steps: Self.steps) { slices += 1 }
        #expect(slices > 50 && advance().event == .finished(.bulk(Array("S1".utf8))))
    }

    @Test("loaded code is collected in slices, and the run may be dropped after any", arguments: [5, 20])
    func loadedCode(slices: Int) throws {
        let source = """
            local t, long = {}, loadstring('return {' .. ('1,'):rep(3e4) .. '"last"}')
            for i = 1, 2000 do t[i] = loadstring('return ' .. i) end
            redis.log(0, '') t = t[7] collectgarbage() redis.log(0, '')
            return t() .. long()[30001]
            """
        try start(source)
        _ = advance()
        for _ in 0..<slices { guard machine.run(steps: Self.steps) == .paused else { break } }
        try start(source)
        _ = advance()
        #expect(advance().longest < 10 * Self.steps && machine.constants.count < 31_000)
        #expect(advance().event == .finished(.bulk(Array("7last".utf8))))
    }

    @Test("a long string is built in one slice and stored in the next")
    func longString() throws {
        try start("return #('x'):rep(2^20 + 1)")
        #expect(machine.run() == .paused && machine.usedMemory < 1 << 20)
        #expect(advance().event == .finished(.integer(1 << 20 + 1)))
    }

    @Test("many arguments are taken in slices")
    func arguments() throws {
        try start("return ARGV[#ARGV] + #KEYS", arguments: (1...20_000).map { Array("\($0)".utf8) })
        #expect(machine.strings.pool.objects.count < 2_000)
        #expect(advance().event == .finished(.integer(20_000)))
    }

    @Test("a nested answer arrives in slices, and a reply leaves in slices")
    func replies() throws {
        let numbers = ScriptReply.array((1...20_000).map { .integer($0) })
        let reply = ScriptReply.array([.integer(0), .array([numbers, .array([])]), .integer(1)])
        try start("local r = redis.call('x') redis.log(0, '') return r")
        _ = advance()
        machine.resume(with: reply)
        #expect(advance().pauses > 20)
        let rest = advance()
        #expect(rest.event == .finished(reply) && rest.pauses > 20)
    }

    @Test(
        "one call of a library function with much to do pauses",
        arguments: [
            ("local s = '\"' .. ('a\\\\n'):rep(3e4) .. '\"'", "cjson.decode(s) == ('a\\n'):rep(3e4)"),
            ("local s = ('a\\n'):rep(5e4)", "#('%q!'):format(s) == 150003"),
            ("local s = ('a'):rep(1e4)", "select('#', s:match(('('):rep(32) .. '.*' .. (')'):rep(32))) == 32"),
            ("local t = {} for i = 1, 7e3 do t[i] = 0.5 end", "redis.pcall(unpack(t, 1, 7001)).err ~= nil"),
        ]
    )
    func library(setup: String, condition: String) throws {
        try start("\(setup) redis.log(0, '') return \(condition)")
        _ = advance()
        let rest = advance()
        #expect(rest.event == .finished(.integer(1)) && rest.pauses > 30 && rest.longest < 50 * Self.steps)
    }
}
