// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials

/// A parser, and valid inputs from which libFuzzer starts.
struct FuzzTarget: Sendable {
    static let all: [FuzzTarget] = [.lua, .luaLibraries, .resp, .json, .sqsQuery, .peerFrame, .logEntry, .snapshot]

    let name: String
    let seeds: @Sendable () throws -> [[UInt8]]
    /// What reads one input. To throw is to refuse it, and only a trap, a hang or a lack of memory is a finding.
    let run: @Sendable ([UInt8]) throws -> Void

    /// A seed that is refused is an error, because the search would not get past the parser's first checks.
    func writeSeeds(below parent: URL) throws {
        let folder = parent.appending(path: name)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        for (number, seed) in try seeds().enumerated() {
            try Data(seed).write(to: folder.appending(path: "\(number)"))
            do { try run(seed) } catch { throw RefusedSeed(path: "\(name)/\(number)", cause: error) }
        }
    }

    private struct RefusedSeed: Error {
        let path: String
        let cause: any Error
    }
}

extension Sequence where Element: StringProtocol {
    var asInputs: [[UInt8]] { map { Array($0.utf8) } }
}
