// SPDX-License-Identifier: Apache-2.0
import Foundation
import Glibc
import SynclineTestSupport

/// What these tests find on the machine, and what they cannot do without it.
enum Installation {
    /// The program under test: `SYNCLINE_BINARY`, else the one built together with these tests.
    static let binary: String = {
        if let path = ProcessInfo.processInfo.environment["SYNCLINE_BINARY"] { return path }
        let own = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        let tests = CommandLine.arguments.first { $0.hasSuffix(".xctest") }
        for path in [tests, own].compactMap({ $0 }) {
            let beside = URL(fileURLWithPath: path).deletingLastPathComponent().appendingPathComponent("syncline").path
            if FileManager.default.isExecutableFile(atPath: beside) { return beside }
        }
        return packageRoot + "/.build/release/syncline"
    }()

    static let packageRoot: String = {
        var url = URL(fileURLWithPath: #filePath)
        for _ in 0..<4 { url.deleteLastPathComponent() }
        return url.path
    }()

    static let isRoot = geteuid() == 0

    static let redisCLI = Tools.find("redis-cli")

    /// Network namespaces, veth pairs, a bridge and packet filters, tried once.
    static let hasNamespaces: Bool = {
        guard isRoot, Tools.find("ip") != nil, Tools.find("nft") != nil else { return false }
        return (try? NamespaceNetwork(nodes: 1)) != nil
    }()

    /// A file system in a file, mounted through a loop device, tried once.
    static let hasLoopMounts: Bool = {
        guard isRoot, Tools.find("mkfs.ext4") != nil, Tools.find("mount") != nil else { return false }
        return (try? LoopFileSystem(mebibytes: 16)) != nil
    }()
}
