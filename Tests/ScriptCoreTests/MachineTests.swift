// SPDX-License-Identifier: Apache-2.0
import SynclineScriptCore
import Testing

@Suite("The script machine")
struct MachineTests {
    private let host = Host()

    @Test("a step is at most one instruction")
    func singleSteps() {
        #expect(host.eval("local n = 0 for i = 1, 100 do n = n + i end return n", steps: 1) == "5050")
        #expect(host.pauses > 200)
    }

    @Test("a run sees nothing of the one before it, however that one ended")
    func isolation() {
        let meddle = """
            redis.setresp(3) cjson.encode_number_precision(2) math.randomseed(7) KEYS[1] = {} ARGV.x = 1
            local kept = {} for i = 1, 3000 do kept[i] = {'s' .. i, function() return i end} end collectgarbage()
            """
        let look = "return {true, cjson.encode(1.125), math.random(1000), KEYS, ARGV.x or 's1', tostring({})}"
        let first = host.eval(look)
        for ending in ["return 1", "error('x')", "while true do end", "table.insert({}, -2^31, 1)"] {
            _ = host.eval("\(meddle) \(ending)", mostPauses: 60)
            #expect(host.eval(look) == first)
        }
    }

    @Test("the seed decides what math.random gives")
    func seeds() throws {
        let program = try ScriptProgram(source: Array("return math.random(2^30)".utf8))
        let events = [1, 2, 1].map { (seed: UInt64) in
            host.machine.start(program, keys: [], arguments: [], seed: seed)
            return host.machine.run()
        }
        #expect(events[0] != events[1] && events[0] == events[2])
        // This is what the first call gives in a Redis that has just started.
        #expect(host.eval("return tostring(math.random())") == "\"0.39646477363839\"")
    }

    @Test("pcall does not catch an abort, which names the line")
    func abort() {
        let source = "local function spin()\nwhile true do end\nend\nwhile true do pcall(spin) end"
        #expect(host.eval(source, mostPauses: 1) == "paused")
        let message = host.machine.abort("ERR killed").message
        #expect(message == "ERR killed script: \(SHA1.hexadecimal(source)), on @user_script:2.")
        #expect(host.machine.usedMemory == 0)
    }

    @Test("a machine that is dropped in the middle of a library function is freed")
    func dropped() {
        for source in ["table.insert({}, -2^31, 1)", "('a'):rep(99):gsub(('a*'):rep(30) .. 'b', '')"] {
            weak var machine: ScriptMachine?
            do {
                let host = Host()
                #expect(host.eval("local _ = 1; \(source)", mostPauses: 2) == "paused")
                machine = host.machine
            }
            #expect(machine == nil)
        }
    }

    @Test("redis.log hands over one line")
    func log() {
        #expect(host.eval("redis.log(redis.LOG_WARNING, 'a\\nb', 2, {}, 'c') return 1") == "1")
        #expect(host.log == ["3 a b 2 c"])
    }

    @Test(
        "a reply of RESP3 arrives as it is after setresp(3), and otherwise in its older form",
        arguments: [
            (ScriptReply.map([.bulk([97]), .integer(1)]), #"["a", 1]"#), (.set([.integer(4)]), "[4]"),
            (.double(1.5), #""1.5""#), (.bool(true), "1"), (.bigNumber("12"), #""12""#), (.null, "nil"),
            (.verbatim(format: "txt", [97]), #""a""#), (.double(0.1), #""0.1""#), (.double(-0.0), #""-0""#),
            (.double(-.nan), #""nan""#), (.double(1e17), #""100000000000000000""#),
        ]
    )
    func protocols(reply: ScriptReply, older: String) throws {
        for (version, expected) in [(2, older), (3, reply.text)] {
            try host.start("redis.setresp(\(version)) return redis.call('x', 1.5)")
            #expect(host.machine.run() == .call([Array("x".utf8), Array("1.5".utf8)]))
            #expect(host.machine.respVersion == version)
            host.machine.resume(with: reply)
            let event = host.machine.run()
            guard case .finished(let returned) = event else { throw Unexpected(event: event) }
            #expect(returned.text == expected)
        }
    }

    @Test("the header says whether the script writes")
    func header() throws {
        let sources = ["return 1", "#!lua\nreturn 1", "#!lua flags=allow-oom,no-writes\nreturn 1"]
        let programs = try sources.map { try ScriptProgram(source: Array($0.utf8)) }
        #expect(programs.map(\.hasHeader) == [false, true, true])
        #expect(programs.map(\.isReadOnly) == [false, false, true])
        #expect(programs[0].sha == "e0e1f9fabfc9d4800c877a703b823ac0578ff8db")
    }

    private struct Unexpected: Error { var event: ScriptEvent }
}
