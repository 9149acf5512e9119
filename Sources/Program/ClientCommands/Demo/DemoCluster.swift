// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Synchronization
import SynclineClient
import SynclineCommandSupport

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

struct DemoNode: Sendable {
    let index: Int
    let clientPort: Int
    let httpPort: Int
    let peerPort: Int

    var name: String { "node-\(index)" }

    var client: Endpoint { Endpoint(host: "127.0.0.1", port: clientPort) }

    var http: Endpoint { Endpoint(host: "127.0.0.1", port: httpPort) }
}

/// Three node processes of this very executable.
final class DemoCluster: Sendable {
    let nodes: [DemoNode]
    let folder: String
    let isTemporary: Bool
    /// Set once the tour is over and the nodes stay up.
    let isStaying = Latch()
    private let executable: String
    /// The flags that are added to those that every demo node has.
    private let settings: [String]
    private let children = Mutex<[Int: ChildProcess]>([:])

    init(folder: String?, basePort: Int?, settings: [String] = []) throws {
        self.settings = settings
        isTemporary = folder == nil
        if let folder {
            self.folder = folder
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        } else {
            self.folder = try Self.temporaryFolder()
        }
        executable = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let base = try basePort ?? Self.reserveBase()
        nodes = (0..<3).map { index in
            let first = base + index * 10
            return DemoNode(index: index, clientPort: first, httpPort: first + 1, peerPort: first + 2)
        }
    }

    var endpoints: [Endpoint] { nodes.map(\.client) }

    /// Starts nodes and waits until they are ready to serve.
    func start(_ nodes: [DemoNode]) async throws {
        for node in nodes { try launch(node) }
        for node in nodes { try await waitUntilReady(node) }
    }

    /// Runs `body` with one cache for each node. Its client knows no other node, so it reads only there.
    func withCaches(_ body: ([Cache]) async throws -> Void) async throws {
        var configuration = SynclineClient.Configuration()
        configuration.followsNodes = false
        let clients = nodes.map { SynclineClient(endpoints: [$0.client], configuration: configuration) }
        try await ensuring {
            try await body(clients.map(\.cache))
        } cleanUp: {
            for client in clients { await client.close() }
        }
    }

    private func launch(_ node: DemoNode) throws {
        let peers = nodes.map { "\($0.name)=127.0.0.1:\($0.peerPort)" }.joined(separator: ",")
        // The nodes' settings are the demo's, not those of the shell it was started from.
        let environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("SYNCLINE_") }
        var arguments = [executable, "node", "--node-id", node.name, "--host", "127.0.0.1", "--peers", peers]
        arguments += ["--client-port", "\(node.clientPort)", "--http-port", "\(node.httpPort)"]
        arguments += ["--peer-port", "\(node.peerPort)", "--data-dir", "\(folder)/\(node.name)"]
        arguments += ["--loops", "1", "--log-format", "text"] + settings
        let child = try ChildProcess(.init(arguments: arguments, environment: environment, logPath: logPath(of: node)))
        children.withLock { $0[node.index] = child }
    }

    func processID(of node: DemoNode) -> Int32? { children.withLock { $0[node.index]?.pid } }

    /// Shows the command that kills a node, kills it and waits until it is gone.
    func kill(_ node: DemoNode, _ narrator: DemoNarrator) async {
        narrator.command("kill -9 \(processID(of: node) ?? 0)        # \(node.name)")
        await children.withLock { $0.removeValue(forKey: node.index) }?.killAndWait()
    }

    private func waitUntilReady(_ node: DemoNode) async throws {
        let isReady = try await waitUntil(within: .seconds(60)) {
            let hasEnded = children.withLock { $0[node.index]?.isOver == true }
            if hasEnded { throw DemoFailure("\(node.name) exited before it became ready") }
            return (try? await HTTPRequest.send("/readyz", to: [node.http], timeout: .seconds(1)))?.status == 200
        }
        if !isReady { throw DemoFailure("\(node.name) is not ready after 60 seconds") }
    }

    /// Reports each node that exits, until the task is cancelled.
    func watch() async throws {
        await withTaskGroup(of: Void.self) { group in
            for (index, child) in children.withLock({ $0 }) {
                let text = "node-\(index) has exited; see \(logPath(of: nodes[index]))"
                group.addTask { for await event in child.events where event != .stopped { Console.note(text) } }
            }
        }
        while !Task.isCancelled { try await Task.sleep(for: .seconds(3600)) }
    }

    /// Sends SIGTERM to all nodes and SIGKILL ten seconds later, and removes temporary data.
    func stop() async {
        let running = children.withLock { children in
            defer { children = [:] }
            return Array(children.values)
        }
        for child in running { child.signalGroup(SIGTERM) }
        let deadline = ContinuousClock.now + .seconds(10)
        for child in running {
            while !child.isOver, ContinuousClock.now < deadline { try? await Task.sleep(for: .milliseconds(10)) }
            child.signalGroup(SIGKILL)
            while !child.isOver { try? await Task.sleep(for: .milliseconds(10)) }
        }
        if isTemporary { try? FileManager.default.removeItem(atPath: folder) }
    }

    func logPath(of node: DemoNode) -> String { "\(folder)/\(node.name).log" }

    func logTail(of node: DemoNode, lines: Int) -> String {
        guard let data = FileManager.default.contents(atPath: logPath(of: node)) else { return "(none)" }
        return String(decoding: data, as: UTF8.self).split(separator: "\n").suffix(lines).joined(separator: "\n")
    }

    private static func temporaryFolder() throws -> String {
        let base = ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"
        var template = Array("\(base)/syncline-demo-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else {
            throw DemoFailure("cannot create a folder under \(base): \(String(cString: strerror(errno)))")
        }
        return String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// Reserves a base whose ports are free: 7700 if it can be had, so that commands find the demo without being told.
    /// All bases are below the range from which the system gives ports to outgoing connections.
    static func reserveBase() throws -> Int {
        let start = Int(getpid()) % 200
        let bases = [7_700] + (0..<200).map { 10_000 + (start + $0) % 200 * 100 }
        let base = bases.first { base in
            // The nodes take their ports later. A spare port, held until this process ends, keeps other demos away.
            guard let reservation = listener(on: base + 8) else { return false }
            if [0, 1, 2, 9, 10, 11, 12, 20, 21, 22].allSatisfy({ isFree(base + $0) }) { return true }
            close(reservation)
            return false
        }
        guard let base else { throw DemoFailure("no free ports were found; choose some with --base-port") }
        return base
    }

    private static func isFree(_ port: Int) -> Bool {
        guard let descriptor = listener(on: port) else { return false }
        close(descriptor)
        return true
    }

    private static func listener(on port: Int) -> Int32? {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        var reuse: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        address.sin_port = UInt16(port).bigEndian
        let isBound = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
                bind(descriptor, generic, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
        if isBound, listen(descriptor, 1) == 0 { return descriptor }
        close(descriptor)
        return nil
    }
}
