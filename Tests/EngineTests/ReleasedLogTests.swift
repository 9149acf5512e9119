// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclinePrimitives
import SynclineSimulator
import SynclineTestSupport
import Testing

/// The fingerprints are those that the code of 0.14.0 computes, so none of them may ever change.
///
/// The simulator of 0.14.0 wrote `logs.tar.xz`. Each cluster ran under the rules of one release, and then under
/// those of 0.14.0. A log was kept if it gave another result when one more of the rules' conditions was inverted.
@Suite("What the releases have logged")
struct ReleasedLogTests {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent().path + "/../EndToEnd/Released"

    /// Returns the lines of `fingerprints.txt` that begin so, as a name and its hashes.
    private func noted(_ prefix: String) throws -> [(name: String, hashes: [UInt64])] {
        let lines = try String(contentsOfFile: Self.folder + "/fingerprints.txt", encoding: .utf8).split(
            separator: "\n"
        )
        let found = lines.filter { $0.hasPrefix(prefix) }.map { $0.split(separator: " ") }
        try #require(!found.isEmpty)
        return found.map { (String($0[0]), $0.dropFirst().compactMap { UInt64($0, radix: 16) }) }
    }

    private func unpack(_ archive: String) throws -> TemporaryDirectory {
        let scratch = try TemporaryDirectory()
        _ = try require(["tar", "-xf", "\(Self.folder)/\(archive).tar.xz", "-C", scratch.path])
        return scratch
    }

    @Test("logs and snapshots give the same answers and the same state", arguments: [1, 2, 6, 9, 10])
    func logs(rules: Int) throws {
        let scratch = try unpack("logs")
        for (name, hashes) in try noted("rules-\(rules)-") {
            let logs = try OldLog.clusters(in: Array(Data(contentsOf: URL(filePath: "\(scratch.path)/\(name)"))))[0]
            #expect(try [logs.reduce(0) { try StableHash.combine($0, $1.fingerprint()) }] == hashes, "\(name)")
        }
    }

    @Test("so do the data directories", arguments: ["51e23a5", "fb1f45c", "a4bfde6", "177d170", "551dac1"])
    func directories(release: String) throws {
        let scratch = try unpack("data-\(release)")
        for (name, hashes) in try noted("data-\(release)/") {
            let node = URL(filePath: name).lastPathComponent
            #expect(try fingerprints(ofDirectory: "\(scratch.path)/\(node)") == hashes, "\(name)")
        }
    }
}
