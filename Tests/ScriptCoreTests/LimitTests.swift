// SPDX-License-Identifier: Apache-2.0
import SynclineScriptCore
import Testing

@Suite("The limits of scripts")
struct LimitTests {
    private static let memory = 1 << 20
    private static let doubled = "local t = {1} for i = 1, 14 do t = {t, t, t, t, t, t} end"

    private let host = Host(memoryLimit: memory)

    private func repeated(_ text: String, _ count: Int) -> String { String(repeating: text, count: count) }

    // MARK: Memory

    @Test(
        "whatever grows meets the memory limit, which pcall does not catch",
        arguments: [
            "local t = {} while true do t = {t} end",
            "local t = {} for i = 1, 1e9 do t[i] = i end",
            "local t = {} for i = 1, 1e9 do t[i + 0.5] = i end",
            "local s = 'x' while true do s = s .. s end",
            "local f while true do local g = f f = function() return g end end",
            "local function f(...) return 1 + f(1, 2, 3, ...) end f()",
            "return ('x'):rep(2e6)",
            "local s = ('x'):rep(1e4) return s:gsub('.', s)",
            "local s = ('x'):rep(1e5) return ('%s'):rep(12):format(s, s, s, s, s, s, s, s, s, s, s, s)",
            "local t = {} for i = 1, 200 do t[i] = i end return table.concat(t, ('x'):rep(1e4))",
            "local t = {('x'):rep(1e4)} for i = 1, 12 do t = {t, t} end return cjson.encode(t)",
            "local t = {('x'):rep(1e4)} for i = 1, 12 do t = {t, t} end return cmsgpack.pack(t)",
            "return cjson.decode('[' .. ('[],'):rep(2e4) .. '1]')",
            "local s, t = ('x'):rep(1e4), {} while true do t[#t + 1] = loadstring('return 1', s) end",
        ]
    )
    func growth(body: String) {
        let answer = host.eval("pcall(function() \(body) end) return 1")
        #expect(answer.hasPrefix("-LIMIT the script needs more than \(Self.memory) bytes of memory script: "))
        #expect(host.peakMemory <= Self.memory && host.machine.usedMemory == 0)
    }

    @Test("garbage does not count, even in cycles, and what is in use survives its collection")
    func garbage() {
        let source = """
            local kept, sum = setmetatable({}, {__index = {tag = 'm' .. 1}}), 0
            for i = 1, 10000 do
              local a, text = {}, ('x'):rep(200) .. i
              a.other = {a, function() return a, text end}
              if i % 500 == 0 then kept['key' .. i] = a end
            end
            for key, a in pairs(kept) do
              local same, text = a.other[2]()
              assert(same == a and text == ('x'):rep(200) .. key:sub(4))
              sum = sum + key:sub(4)
            end
            return {sum, kept.tag, KEYS[1]}
            """
        #expect(host.eval(source) == #"[105000, "m1", "k1"]"#)
    }

    @Test("loaded code and its strings are garbage once none of its functions is in use")
    func loadedCode() {
        let source = """
            local kept, sum, padding = {}, 0, ('x'):rep(400)
            for i = 1, 4000 do
              local inner = loadstring(('return function() return %d, "%s" end'):format(i, padding .. i))()
              if i % 100 == 0 then kept[i] = inner end
            end
            for i, inner in pairs(kept) do
              local number, text = inner()
              assert(number == i and text == padding .. i)
              sum = sum + number
            end
            return sum
            """
        #expect(host.eval(source) == "82000")
    }

    @Test("a long chain of tables is marked and freed without recursion")
    func chain() {
        let source = "local t for i = 1, 1e5 do t = {t} end collectgarbage() return #t"
        #expect(Host().eval(source) == "1")
    }

    @Test("strings, commands and replies have their own limits")
    func sizes() {
        let string = "-LIMIT a string of a script may have at most \(ScriptLimits.string) bytes"
        #expect(Host().eval("return #('x'):rep(\(ScriptLimits.string + 1))").hasPrefix(string))
        let copies = "local s, t = ('x'):rep(1e5), {} for i = 1, 11 do t[i] = s end"
        #expect(host.eval("\(copies) redis.call(unpack(t))").hasPrefix("-LIMIT a command of the script needs more"))
        #expect(host.eval("\(copies) return t") == "-LIMIT the reply of a script may have at most \(Self.memory) bytes")
        let values = "-LIMIT the reply of a script may have at most \(ScriptLimits.replyValues) values"
        #expect(host.eval("\(Self.doubled) return t") == values)
        #expect(host.eval("return {ok = ('x'):rep(7e4)}").count == 1 + 65_536)
    }

    // MARK: Steps

    @Test(
        "work that does not end still pauses",
        arguments: [
            "while true do end", "repeat until false", "for i = 1, 0, 0 do end",
            "local function f() return f() end f()",
            "local function f() pcall(f) pcall(f) end f()",
            "return ('a'):rep(99):find(('a*'):rep(30) .. 'b')",
            "return ('a'):rep(99):gsub(('a-'):rep(30) .. 'b', '')",
            "for _ in ('a'):rep(99):gmatch(('a?'):rep(90) .. 'b') do end",
            "return ('a'):rep(2e4):find(('a'):rep(1e4) .. 'b', 1, true)",
            "table.insert({}, -2^31, 1)",
            "table.sort({1, 2, 3}, function() while true do end end)",
            "\(doubled) return cjson.encode(t)", "\(doubled) return cmsgpack.pack(t)",
            "cjson.encode_sparse_array(false, 0) return cjson.encode({[2^31 - 1] = 1})",
            "while true do collectgarbage() end",
        ]
    )
    func endless(source: String) { #expect(host.eval(source, steps: 1_000, mostPauses: 20) == "paused") }

    @Test("keys that collide cost steps")
    func collisions() {
        func pauses(stride: Int) -> Int {
            // The two halves of such a number have the same sum whenever the stride is 1.
            let key = "struct.unpack('d', struct.pack('II', 1000 - i * \(stride), 0x40000000 + i))"
            _ = host.eval("local t = {} for i = 1, 500 do t[\(key)] = i end", steps: 1_000)
            return host.pauses
        }
        #expect(pauses(stride: 1) > pauses(stride: 2) + 50)
    }

    @Test("one operation that cannot pause has a limit of its own")
    func unbroken() {
        let source = "local s, t = ('1'):rep(1e5), {} for i = 1, 200 do t[i] = s end return math.max(unpack(t))"
        #expect(host.eval(source).hasPrefix("-LIMIT one operation of the script takes too many steps"))
    }

    // MARK: Depth

    @Test(
        "nested text is refused before it exhausts the stack",
        arguments: ["(", "{", "- ", "2^", "f(", "x[", "function() return ", "function() do return "]
    )
    func nesting(opener: String) {
        #expect(host.eval("return " + repeated(opener, 5_000)).hasSuffix("chunk has too many syntax levels"))
    }

    @Test("text that is long but flat needs no depth")
    func flat() {
        #expect(host.eval("return 0" + repeated("+1", 5_000)) == "5000")
        #expect(host.eval("local t = {} t.t = t return #t" + repeated(".t", 5_000)) == "0")
        #expect(host.eval("if false then " + repeated("elseif false then ", 5_000) + "else return 1 end") == "1")
    }

    @Test("the text of a script and the work of compiling it are bounded")
    func source() {
        #expect(host.eval(repeated(" ", ScriptLimits.source)) == "nil")
        #expect(host.eval(repeated(" ", ScriptLimits.source + 1)).hasSuffix("at most \(ScriptLimits.source) bytes"))
        let deep = repeated("return function() ", 90) + repeated("x=x ", 4_000)
        #expect(host.eval(deep).hasSuffix("chunk takes too long to compile"))
    }

    @Test("a reply that contains itself ends in an error at the deepest level")
    func replyDepth() {
        let depth = ScriptLimits.replyDepth
        let expected = repeated("[", depth) + "-ERR reached lua stack limit" + repeated("]", depth)
        #expect(host.eval("local t = {} t[1] = t return t") == expected)
    }

    @Test("a pattern keeps a bounded number of choices")
    func quantifiers() {
        #expect(host.eval("return ('a'):find(('b-'):rep(10000))") == "1")
        #expect(host.eval("return ('a'):find(('b-'):rep(10001))").contains("pattern too complex"))
    }
}
