// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineTelemetry
import Testing

@testable import SynclineEngine
@testable import SynclinePorts

@Suite("The version", .serialized)
struct VersionTests {
    /// What each version knows, oldest first. A new format needs a new version, and so a new row.
    private static let history: KeyValuePairs<String, ProgramFormats> = [
        "0.2.0": ProgramFormats(level: 3, ruleSet: 2, peerVersion: 6),
        "0.3.0": ProgramFormats(level: 3, ruleSet: 3, peerVersion: 7),
        "0.4.0": ProgramFormats(level: 4, ruleSet: 3, peerVersion: 8),
        "0.5.0": ProgramFormats(level: 4, ruleSet: 4, peerVersion: 9),
        "0.6.0": ProgramFormats(level: 5, ruleSet: 5, peerVersion: 10),
        "0.7.0": ProgramFormats(level: 5, ruleSet: 6, peerVersion: 11),
        "0.8.0": ProgramFormats(level: 5, ruleSet: 6, peerVersion: 12),
        "0.9.0": ProgramFormats(level: 5, ruleSet: 7, peerVersion: 13),
        "0.10.0": ProgramFormats(level: 5, ruleSet: 8, peerVersion: 14),
        "0.11.0": ProgramFormats(level: 5, ruleSet: 9, peerVersion: 15),
        "0.12.0": ProgramFormats(level: 5, ruleSet: 9, peerVersion: 16),
        "0.13.0": ProgramFormats(level: 6, ruleSet: 9, peerVersion: 17),
        "0.14.0": ProgramFormats(level: 7, ruleSet: 10, peerVersion: 18),
        "0.15.0": ProgramFormats(level: 8, ruleSet: 11, peerVersion: 19),
    ]

    @Test("it changes whenever the level, the rule set or the peer version does")
    func followsFormats() throws {
        let newest = try #require(Self.history.last)
        #expect(newest.key == SynclineVersion.current, "Add a row for this version.")
        #expect(newest.value == .current, "A format has changed. Raise SynclineVersion.current and add a row for it.")
        let numbers = Self.history.map { $0.key.split(separator: ".").compactMap { Int($0) } }
        for (older, newer) in zip(numbers, numbers.dropFirst()) { #expect(older.lexicographicallyPrecedes(newer)) }
    }

    // Helm, Docker and pip read these files as they lie in the source, so the version must be written into them.
    @Test(
        "the chart, the image and the Python package have it",
        arguments: [
            ("deploy/kubernetes/Chart.yaml", "\nversion: "), ("deploy/kubernetes/Chart.yaml", "\nappVersion: "),
            ("deploy/kubernetes/README.md", "\nversion="), ("deploy/docker/Dockerfile", "image.version="),
            ("clients/python/src/syncline/__init__.py", "__version__ = \""),
        ]
    )
    func isCopied(to path: String, after label: String) throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../" + path)
        var text = try String(contentsOf: file, encoding: .utf8)
        let start = try #require(text.firstRange(of: label)).upperBound
        let written = text[start...].prefix { !$0.isWhitespace && $0 != "\"" }
        guard ProcessInfo.processInfo.environment["SYNCLINE_REWRITE"] == "1" else {
            #expect(written == SynclineVersion.current, "Run `make docs`.")
            return
        }
        text.replaceSubrange(start..<written.endIndex, with: SynclineVersion.current)
        try Data(text.utf8).write(to: file)
    }
}
