// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineClient
import Testing

extension RealProcesses {
    /// `python/page_examples.py` explains how an example is written, and runs a page without a build of the tests.
    @Suite(
        "Examples in the pages",
        .serialized,
        .enabled(
            if: Installation.pythonWithRedis != nil
                && ["redis-cli", "curl", "jq"].allSatisfy { Installation.find($0) != nil },
            "needs redis-cli, curl, jq and Python with the package redis"
        )
    )
    struct PageExamples {
        @Test(
            "every example prints what its page shows",
            arguments: [
                "README.md", "docs/LOCKS.md", "docs/OPERATING.md", "docs/QUEUES.md", "docs/CACHE.md",
                "docs/TRANSACTIONS.md", "docs/MONITORING.md",
            ]
        )
        func page(_ path: String) throws {
            let (ending, output) = try runPage(Installation.packageRoot + "/" + path)
            #expect(ending == .exited(0), "\(output)")
        }

        @Test(
            "a wrong page fails, and the failure names the line",
            arguments: [
                ("```console\n$ echo one\none\n$ echo two\nthree…\n```", 4),
                ("```console\n$ echo unexpected\n```", 2),
                ("```console\n$ false | cat\n```", 2),
                ("```sh\nfalse\ntrue\n```", 2),
                ("```python\nprint(1)\n```\n\n```output\n2\n```", 2),
                ("```swift\nlet isMarked = false\n```", 2),
                ("<!-- compiled from Tests/ClusterTests/LockExample.swift -->\n```swift\nimport Other\n```", 3),
                ("Indented code is not run:\n\n    echo hidden", 3),
            ]
        )
        func wrongPage(_ text: String, line: Int) throws {
            let directory = try TemporaryDirectory()
            defer { withExtendedLifetime(directory) {} }
            let path = directory.path + "/wrong.md"
            try (text + "\n\n<!-- starts its own nodes -->\n").write(toFile: path, atomically: false, encoding: .utf8)
            let (ending, output) = try runPage(path)
            #expect(ending == .exited(1) && output.hasPrefix("\(path):\(line): "), "\(output)")
        }

        @Test("the Swift example of LOCKS.md gives concurrent callers different numbers")
        func swiftExample() async throws {
            let cluster = try TestCluster()
            defer { try? cluster.killAll() }
            try cluster.startAll()
            let client = SynclineClient(endpoints: cluster.nodes.map { Endpoint(host: $0.host, port: $0.clientPort) })
            async let first = nextInvoiceNumber(using: client)
            async let second = nextInvoiceNumber(using: client)
            let numbers = try await [first, second]
            #expect(numbers.sorted() == [1, 2])
            await client.close()
        }

        private func runPage(_ path: String) throws -> (ending: ChildProcess.Ending, output: String) {
            let python = try #require(Installation.pythonWithRedis)
            let script = Installation.packageRoot + "/Tests/ClusterTests/python/page_examples.py"
            // The script gives up sooner than this, and then says which example hangs.
            return try run([python, "-B", script, Installation.binary, path], within: .seconds(200))
        }
    }
}
