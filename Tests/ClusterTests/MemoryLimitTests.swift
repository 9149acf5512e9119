// SPDX-License-Identifier: Apache-2.0
import SynclineTestSupport
import Testing

extension RealProcesses {
    @Suite(
        "A memory limit",
        .serialized,
        .enabled(if: Installation.isRoot && Tools.find("unshare") != nil, "needs root and unshare")
    )
    struct MemoryLimit {
        private static let mebibytes = 256

        /// A node finds the limit where it does in a container.
        private static let launcher = [
            "unshare", "-m", "sh", "-c",
            "mount -t tmpfs none /sys/fs/cgroup && echo \(mebibytes << 20) >/sys/fs/cgroup/memory.max && "
                + #"exec "$0" "$@""#,
        ]

        private static let value = String(repeating: "v", count: 1_000_000)

        /// Stores values until one is refused.
        private func fill(_ client: RESPConnection) throws -> (stored: Int, refusal: String) {
            for number in 0..<Self.mebibytes {
                let reply = try client.command("SET", "k\(number)", Self.value, within: .seconds(20))
                if let refusal = reply.errorText { return (number, refusal) }
            }
            throw Violation("\(Self.mebibytes) MB were stored in \(Self.mebibytes) MiB of memory")
        }

        @Test("values that do not fit are refused, and a killed node comes up within the limit")
        func values() throws {
            try withCluster(nodes: 1, launcher: Self.launcher, budget: .seconds(120)) { cluster in
                let node = cluster.nodes[0]
                var client = try node.connect()
                let (stored, refusal) = try fill(client)
                #expect(refusal.hasPrefix("OOM"), "\(refusal)")
                #expect(stored > 20)
                #expect(try node.residentMebibytes() < Self.mebibytes)

                try node.kill()
                try cluster.startAll()
                #expect(try node.residentMebibytes() < Self.mebibytes)
                client = try node.connect()
                #expect(try client.command("GET", "k\(stored - 1)") == .bulk(Self.value))
                #expect(try client.command("DEL", "k0") == .integer(1))
                #expect(try client.command("SET", "k0", "small") == .simple("OK"))
            }
        }

        @Test("with memory nearly full, new work is refused until what was served has made room")
        func relief() throws {
            let settings = ["--cache-store-bytes", "1GiB"]
            try withCluster(nodes: 1, settings: settings, launcher: Self.launcher, budget: .seconds(120)) { cluster in
                let client = try cluster.nodes[0].connect()
                #expect(try client.command("QUEUE.PUBLISH", "orders", "first").errorText == nil)
                let (stored, refusal) = try fill(client)
                #expect(refusal.hasPrefix("BUSY") && refusal.contains("memory"), "\(refusal)")
                #expect(try client.command("QUEUE.PUBLISH", "orders", "second").errorCode == "BUSY")

                #expect(try client.command("GET", "k0") == .bulk(Self.value))
                #expect(try client.command("EXPIRE", "k1", "600") == .integer(1))
                #expect(try "\(client.command("QUEUE.RECEIVE", "orders"))".contains("first"))
                for number in 0..<stored { #expect(try client.command("DEL", "k\(number)") == .integer(1)) }
                try eventually("new work is taken again", within: .seconds(30)) {
                    try client.command("SET", "k0", Self.value) == .simple("OK")
                }
                #expect(try client.command("QUEUE.PUBLISH", "orders", "third").errorText == nil)
            }
        }
    }
}
