// SPDX-License-Identifier: Apache-2.0
import SynclineRESP
import Testing

@Suite("Runs of commands")
struct RESPRunTests {
    private func command(_ words: String...) -> String {
        "*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()
    }

    /// Returns the last arguments of the run with which the input begins.
    private func taken(_ input: some Collection<UInt8>, _ limits: RESPLimits = RESPLimits()) -> [String] {
        var found: [String] = []
        Array(input).withUnsafeBytes { bytes in
            var run = RESPRun(bytes, limits)
            run?.take(maxCount: .max, maxBytes: 1 << 20) { last in
                found.append(String(decoding: last, as: UTF8.self))
                return true
            }
        }
        return found
    }

    @Test("a run ends before a command that is incomplete, or differs in any byte before its last argument")
    func ends() {
        let (first, second) = (Array(command("NAME", "subject", "a").utf8), Array(command("NAME", "subject", "").utf8))
        #expect(taken(first + second + first) == ["a", "", "a"])
        for place in second.indices {
            var changed = second
            changed[place] = UInt8(ascii: "?")
            #expect(taken(first + changed) == ["a"] && taken(first + second.prefix(place)) == ["a"])
            #expect(taken(second.prefix(place)).isEmpty)
        }
    }

    @Test("what is above a limit is left to the parser")
    func limits() {
        let input = Array((command("N", "s", "a") + command("N", "s", "abc")).utf8)
        var (bulk, whole, arguments) = (RESPLimits(), RESPLimits(), RESPLimits())
        (bulk.bulkBytes, whole.commandBytes, arguments.arguments) = (2, 25, 2)
        #expect(taken(input, bulk) == ["a"] && taken(input, whole) == ["a"] && taken(input, arguments).isEmpty)
    }
}
