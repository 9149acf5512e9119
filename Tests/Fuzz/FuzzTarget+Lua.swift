// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineScriptCore

extension FuzzTarget {
    /// The input is a script.
    static let lua = FuzzTarget(name: "lua", seeds: scriptsOfScenarios) {
        execute(try ScriptProgram(source: $0), arguments: ["a", "10"].asInputs)
    }

    /// The first byte chooses a call of a library, and the lines after it are its arguments.
    static let luaLibraries = FuzzTarget(name: "lua-libraries") {
        libraryCalls.enumerated().map { [UInt8($0)] + $1.arguments.unicodeScalars.map { UInt8($0.value) } }
    } run: { input in
        guard let choice = input.first else { return }
        let lines = input.dropFirst().split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        execute(try libraryPrograms.get()[Int(choice) % libraryCalls.count], arguments: lines.map(Array.init))
    }

    private static let libraryCalls: [(call: String, arguments: String)] = [
        ("cjson.encode(cjson.decode(ARGV[1]))", #"{"id":-7.5e2,"tags":["\u20ac\ud834\udd1e\t",false,null],"to":{}}"#),
        ("cmsgpack.pack(cmsgpack.unpack(ARGV[1]))", "\u{81}\u{a2}id\u{94}\u{c3}\u{cd}ab\u{ca}abcd\u{da}\0\u{1}z"),
        ("cmsgpack.unpack_limit(unpack(ARGV))", "\u{7}\u{90}\u{ff}\n2\n1"),
        ("struct.pack(unpack(ARGV))", "<!8bHi5c3sf\n-1\n2\n3\nabc\nname\n0.5"),
        ("struct.unpack(unpack(ARGV))", ">Bc0lxs\n\u{2}ab12345678-end\0\n1"),
        ("struct.size(ARGV[1])", "!4bi16c9d"),
        ("string.find(unpack(ARGV))", "job:17 [due]\n(%l+):(%d*) %b[]$\n-20"),
        ("string.gsub(unpack(ARGV))", "to be be\n%f[%w]([^ 0-9]-) %1()\n<%2%0>\n3"),
        ("string.gmatch(ARGV[1], ARGV[2])()", "k=v;\n(.?)=(%S+)"),
        ("string.format(unpack(ARGV))", "%+08.3e|%#x|%c|%q|%10.2s\n1.5\n255\n65\na\"b\ntext"),
        ("string.rep(string.sub(unpack(ARGV)), ARGV[4])", "abcdef\n2\n-2\n3"),
        ("tonumber(unpack(ARGV))", " 0x7f \n16"),
    ]
    private static let libraryPrograms: Result<[ScriptProgram], any Error> = Result {
        try libraryCalls.map { try ScriptProgram(source: Array("return {\($0.call)}".utf8)) }
    }

    /// One machine serves all inputs, as it does on a node's loop. The fuzzer has one thread.
    nonisolated(unsafe) private static let machine = ScriptMachine(memoryLimit: 2 << 20)

    private static func execute(_ program: ScriptProgram, arguments: [[UInt8]]) {
        defer {
            machine.reset()
            while machine.freeRemains() {}
        }
        machine.start(program, keys: ["k1", "k2"].asInputs, arguments: arguments)
        // Short slices of changing lengths pause the libraries in the middle of their work.
        for steps in 50..<100 {
            switch machine.run(steps: steps) {
            case .paused, .log: break
            case .call(let words): machine.resume(with: .array([.integer(1), .null] + words.map(ScriptReply.bulk)))
            case .finished, .failed: return
            }
        }
    }

    private static func scriptsOfScenarios() throws -> [[UInt8]] {
        let folder = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../ScriptCoreTests/Scripts")
        let lines = try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted().flatMap {
            try String(contentsOf: folder.appending(path: $0), encoding: .utf8).split(separator: "\n")
        }
        let scripts = lines.filter { $0.hasPrefix("eval ") }.map {
            $0.trimmingPrefix("eval ").replacing(" ¶ ", with: "\n")
        }
        return scripts.asInputs.filter { (try? ScriptProgram(source: $0)) != nil }
    }
}
