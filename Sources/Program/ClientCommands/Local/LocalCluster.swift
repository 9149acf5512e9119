// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Glibc
import Synchronization
import SynclineClient
import SynclineCommandSupport

/// A local cluster could not be started, or did not do what it should.
struct LocalFailure: Error, CustomStringConvertible {
    let description: String
    /// The node whose log tells more, if that is known.
    let node: LocalCluster.Node?

    init(_ description: String, at node: LocalCluster.Node? = nil) {
        self.description = description
        self.node = node
    }
}

/// Nodes on loopback, each of which is a process of this program. They end when this process does.
final class LocalCluster: Sendable {
    struct Node: Sendable {
        let index: Int
        var clientPort: Int
        var httpPort: Int
        let peerPort: Int

        init(index: Int, basePort: Int) {
            self.index = index
            clientPort = basePort + index * LocalPorts.stride
            httpPort = clientPort + 1
            peerPort = clientPort + 2
        }

        var name: String { "node-\(index)" }

        var client: Endpoint { Endpoint(host: "127.0.0.1", port: clientPort) }

        var http: Endpoint { Endpoint(host: "127.0.0.1", port: httpPort) }
    }

    /// The log is allocated in whole segments, and two of the usual size would take 128 MiB. Flags override these.
    private static let defaults = ["SYNCLINE_WAL_SEGMENT_BYTES": "1MiB", "SYNCLINE_LOG_FORMAT": "text"]

    let nodes: [Node]
    /// The folder with the nodes' data and logs.
    let folder: String
    /// The nodes' variables. Those of the shell belong to other nodes and clients, so they are left out.
    let environment: [String: String]
    private let executable: String
    private let settings: [String]
    private let children = Mutex<[Int: ChildProcess]>([:])

    /// The nodes get `settings` as further flags, and `variables` in their environment.
    init(nodes: [Node], folder: String, settings: [String] = [], variables: [String: String] = [:]) throws {
        self.nodes = nodes
        self.folder = folder
        self.settings = settings
        environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("SYNCLINE_") }
            .merging(Self.defaults) { $1 }.merging(variables) { $1 }
        executable = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
    }

    static func nodes(count: Int = 3, basePort: Int) -> [Node] {
        (0..<count).map { Node(index: $0, basePort: basePort) }
    }

    var endpoints: [Endpoint] { nodes.map(\.client) }

    func flags(of node: Node) -> [String] {
        let peers = nodes.map { "\($0.name)=127.0.0.1:\($0.peerPort)" }.joined(separator: ",")
        var flags = settings + ["--node-id", node.name, "--host", "127.0.0.1", "--peers", peers]
        flags += ["--client-port", "\(node.clientPort)", "--http-port", "\(node.httpPort)"]
        return flags + ["--peer-port", "\(node.peerPort)", "--data-dir", "\(folder)/\(node.name)"]
    }

    /// Starts nodes and waits until they are ready to serve.
    func start(_ nodes: [Node]) async throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        // A log that cannot be opened would otherwise look like a program that cannot be run.
        guard access(folder, W_OK | X_OK) == 0 else {
            throw LocalFailure("cannot write to \(folder): \(String(cString: strerror(errno)))")
        }
        for node in nodes { try launch(node) }
        for node in nodes { try await waitUntilReady(node) }
    }

    /// Starts a node without waiting for it.
    func launch(_ node: Node) throws {
        let arguments = [executable, "node"] + flags(of: node)
        let child = try ChildProcess(.init(arguments: arguments, environment: environment, logPath: logPath(of: node)))
        children.withLock { $0[node.index] = child }
    }

    func process(of node: Node) -> ChildProcess? { children.withLock { $0[node.index] } }

    private func waitUntilReady(_ node: Node) async throws {
        let isReady = try await waitUntil(within: .seconds(60)) {
            // The node that is asked may be waiting for one that has ended.
            if let ended = nodes.first(where: { process(of: $0)?.isOver == true }) {
                throw LocalFailure("\(ended.name) exited before the nodes were ready", at: ended)
            }
            return (try? await HTTPRequest.send("/readyz", to: [node.http], timeout: .seconds(1)))?.status == 200
        }
        if !isReady { throw LocalFailure("\(node.name) is not ready after 60 seconds", at: node) }
    }

    /// Returns how the node's process ends, or nil if the task is cancelled first.
    func ending(of node: Node) async -> ChildEvent? { await process(of: node)?.events.first { $0 != .stopped } }

    /// Sends SIGTERM to all nodes, and SIGKILL to those that still run after `grace`.
    func stop(grace: Duration) async {
        let running = children.withLock { Array(exchange(&$0, with: [:]).values) }
        for child in running { child.signalGroup(SIGTERM) }
        // The caller may have been cancelled, and must still wait.
        await Task {
            _ = try? await waitUntil(within: grace) { running.allSatisfy(\.isOver) }
            for child in running { child.signalGroup(SIGKILL) }
            _ = try? await waitUntil { running.allSatisfy(\.isOver) }
        }.value
    }

    func logPath(of node: Node) -> String { "\(folder)/\(node.name).log" }

    /// Prints an error with the end of the log of one node or all, because the logs may be about to be removed.
    func report(_ message: String, at failed: Node?) {
        Console.error(message)
        for node in failed.map({ [$0] }) ?? nodes {
            guard let data = FileManager.default.contents(atPath: logPath(of: node)) else { continue }
            let lines = String(decoding: data, as: UTF8.self).split(separator: "\n").suffix(25)
            Console.note("\n--- the end of \(node.name)'s log ---\n\(lines.joined(separator: "\n"))")
        }
    }
}
