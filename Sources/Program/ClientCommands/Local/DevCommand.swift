// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import Glibc
import SynclineCommandSupport
import SynclineSettings
import SynclineTLS

struct DevCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev",
        abstract: "Run a temporary server on this machine, for development and tests.",
        discussion: """
            The nodes listen on loopback only, and their URLs are printed once they serve. A node that is killed \
            starts again after five seconds. Ctrl-C stops the nodes and removes their data, unless --data-dir names a \
            folder.
            """
    )

    /// This is long enough for the other nodes to take over.
    private static let restartPause = Duration.seconds(5)
    /// The settings that would take a node away from where this command looks for it.
    private static let ownSettings = [
        "node-id", "host", "peers", "seeds", "client-port", "peer-port", "advertise", "data-pool", "config", "tls",
        "tls-cert", "tls-server-cert",
    ]
    /// What to do about the flags that are usually given to `redis-server` and `redis-cli`.
    private static let redisFlags = [
        "-p": "use --port", "--requirepass": "use --password", "--dir": "use --data-dir",
        "--maxmemory": "use --cache-store-bytes", "--maxmemory-policy": "use --cache-store-policy",
        "--save": "leave it out, since every write is logged",
        "--appendonly": "leave it out, since every write is logged",
        "--bind": "leave it out, since the nodes listen on loopback", "--daemonize": "end the command with & instead",
    ]

    @Option(
        help: ArgumentHelp(
            "The port for Redis clients, or 0 for free ports. Each further node adds 10 to it.",
            valueName: "port"
        )
    )
    var port = LocalPorts.usualBase

    @Option(
        help: ArgumentHelp(
            "The port for HTTP and SQS, or 0 for a free one. The default is the one after --port.",
            valueName: "port"
        )
    )
    var httpPort: Int?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp("The password that clients must give, like requirepass in Redis.", valueName: "password")
    )
    var password = ""

    @Option(
        help: ArgumentHelp(
            "The number of nodes, from 1 to 3. The default is 1, or the number that --data-dir holds.",
            valueName: "count"
        )
    )
    var nodes: Int?

    @Option(help: ArgumentHelp("The folder in which data and logs are kept for the next start.", valueName: "folder"))
    var dataDir: String?

    @Flag(help: "Whether to print the URLs as one line of JSON.")
    var json = false

    @Argument(
        parsing: .allUnrecognized,
        help: "Further flags of syncline node, such as --cache-store-policy allkeys-lru."
    )
    var settings: [String] = []

    func validate() throws {
        try check("--port", port, in: 0...65_500)
        try check("--http-port", httpPort, in: 0...65_500)
        try check("--nodes", nodes, in: 1...3)
        _ = try DevPassword(password)
        if dataDir?.isEmpty == true { throw ValidationError("--data-dir must name a folder") }
        let names = settings.map { $0.prefix { $0 != "=" } }
        if let own = Self.ownSettings.first(where: { names.contains("--\($0)") }) {
            throw ValidationError("syncline dev does not take --\(own); use syncline node for such a node")
        }
        for name in names {
            guard let remedy = Self.redisFlags[String(name)] else { continue }
            throw ValidationError("\(name) is a flag of Redis; \(remedy)")
        }
    }

    func run() async throws {
        let signals = Signals.terminations()
        let temporary: TemporaryFolder
        let nodes: [LocalCluster.Node]
        do {
            nodes = try chooseNodes()
            temporary = try TemporaryFolder()
        } catch let failure as LocalFailure {
            throw ExitStatus.failure.reporting(failure.description)
        }
        try await ensuring {
            try await serve(nodes, temporaryFolder: temporary.path, until: signals)
        } cleanUp: {
            await temporary.remove()
        }
    }

    private func serve(_ nodes: [LocalCluster.Node], temporaryFolder: String, until signals: AsyncStream<Int32>)
        async throws
    {
        let password = try DevPassword(password)
        let cluster = try LocalCluster(
            nodes: nodes,
            folder: dataDir ?? temporaryFolder,
            settings: settings,
            variables: try password?.write(to: temporaryFolder) ?? [:]
        )
        do throws(SettingsError) {
            _ = try Settings.resolve(flags: cluster.flags(of: nodes[0]), environment: cluster.environment)
        } catch {
            for problem in error.problems { Console.error("\(problem)") }
            throw ExitStatus.usage
        }
        let service = Task {
            try await cluster.start(nodes)
            let report = DevReport(cluster, password: password)
            Console.out(json ? JSONText.encode(report, isOneLine: true) : report.text(keepsData: dataDir != nil))
            try await withThrowingDiscardingTaskGroup { group in
                for node in nodes { group.addTask { try await Self.keepRunning(node, of: cluster) } }
            }
        }
        let signal = await Signals.cancel(service, on: signals)
        // Only data that is kept needs the moment in which the nodes write what they hold in memory.
        await cluster.stop(grace: dataDir == nil ? .zero : .milliseconds(500))
        guard signal == nil, case .failure(let error) = await service.result else { return }
        cluster.report(error.inWords, at: (error as? LocalFailure)?.node)
        throw ExitStatus.failure
    }

    /// Starts the node again whenever it is killed or stopped. One that has failed by itself would only fail again.
    private static func keepRunning(_ node: LocalCluster.Node, of cluster: LocalCluster) async throws {
        while let ending = await cluster.ending(of: node) {
            if case .exited(let status) = ending, status != 0 {
                throw LocalFailure("\(node.name) has failed", at: node)
            }
            Console.note("\(node.name) has ended, and starts again in \(restartPause.components.seconds) seconds.")
            try await Task.sleep(for: restartPause)
            try cluster.launch(node)
            Console.note("\(node.name) has started again as process \(cluster.process(of: node)?.pid ?? 0).")
        }
    }

    private func chooseNodes() throws -> [LocalCluster.Node] {
        var chosen = LocalCluster.nodes(count: try nodeCount(), basePort: try LocalPorts.reserveBase())
        let firstHTTPPort = httpPort ?? (port == 0 ? 0 : port + 1)
        for index in chosen.indices {
            let offset = index * LocalPorts.stride
            if port != 0 { chosen[index].clientPort = try free(port + offset, flag: "--port") }
            if firstHTTPPort != 0 { chosen[index].httpPort = try free(firstHTTPPort + offset, flag: "--http-port") }
        }
        guard Set(chosen.map(\.clientPort)).isDisjoint(with: chosen.map(\.httpPort)) else {
            throw LocalFailure("a port would serve both Redis clients and HTTP\n  → choose another --http-port")
        }
        return chosen
    }

    /// Another server on the port would otherwise be taken for the node.
    private func free(_ port: Int, flag: String) throws -> Int {
        if LocalPorts.isFree(port) { return port }
        let reason = String(cString: strerror(errno))
        throw LocalFailure("port \(port) cannot be used: \(reason)\n  → choose another with \(flag), or use \(flag) 0")
    }

    /// More nodes than a folder holds would start a second cluster, and fewer might never have a majority.
    private func nodeCount() throws -> Int {
        guard let dataDir else { return nodes ?? 1 }
        let stored = (0..<3).count { FileManager.default.fileExists(atPath: "\(dataDir)/node-\($0)") }
        guard let nodes, stored > 0, nodes != stored else { return nodes ?? max(stored, 1) }
        throw LocalFailure("\(dataDir) was made with --nodes \(stored)\n  → leave --nodes out, or name another folder")
    }
}
