// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineServices

@Suite("Parts of a value")
struct ReadPartTests {
    /// The lengths and starts lie on both sides of the blocks that are read at once.
    @Test("bits are counted and found as they are one by one", arguments: [1, 63, 65, 192, 193, 194, 700], [0, 255])
    func bits(length: Int, filling: UInt8) {
        var random = SeededRandom(seed: UInt64(length))
        for changes in [0, 1, 2, length] {
            var value = [UInt8](repeating: filling, count: length)
            for _ in 0..<changes { value[Int(random.next() % UInt64(length))] = UInt8(random.next() % 256) }
            let masks: [UInt8] = [128, 64, 32, 16, 8, 4, 2, 1]
            let bits: [Bool] = value.flatMap { byte -> [Bool] in masks.map { byte & $0 != 0 } }
            for (start, short) in [(0, 0), (3, 0), (0, 5), (13, 9), (517, 70)] where start + short < bits.count {
                let part = bits[start..<bits.count - short]
                for sought in [nil, true, false] {
                    var question = BitQuestion(sought: sought)
                    (question.start, question.end, question.countsBits) = (start, -1 - short, true)
                    let expected = sought.map { part.firstIndex(of: $0) ?? -1 } ?? part.count { $0 }
                    #expect(value.withUnsafeBytes { question.answer(for: $0) } == expected)
                }
            }
        }
    }
}
