// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineCommandSupport
import SynclineSecrets
import SynclineSettings
import SynclineTLS

struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Write the certificates, secrets and settings of a cluster with TLS and tokens.",
        discussion: """
            Each node gets a folder that holds all it needs and can be copied to its machine. Start the node with \
            syncline node --config and the node.conf in that folder. Nodes connect to each other's peer ports, and the \
            other two ports lie just below: a node with peer port 7702 serves Redis clients on 7700 and HTTP on 7701.
            """
    )

    @Argument(
        help: ArgumentHelp("The folder to write, which must be missing or empty, except with --add.", valueName: "dir")
    )
    var folder: String

    @Option(help: ArgumentHelp("The name, host and peer port of each node.", valueName: "name=host:port,…"))
    var peers = "node-0=127.0.0.1:7702,node-1=127.0.0.1:7712,node-2=127.0.0.1:7722"

    @Option(
        help: ArgumentHelp(
            "The new nodes to add to a cluster that init has already written to <dir>. Each gets a folder, "
                + "and joins the cluster when you start it.",
            valueName: "name=host:port,…"
        )
    )
    var add: String?

    @Option(
        help: ArgumentHelp(
            "A DNS name that has the addresses of all nodes, for every certificate, also those of --add.",
            valueName: "host"
        )
    )
    var sharedName: [String] = []

    private static let sqsKeys = "sqs.keys"
    private static let sqsSetting = """

        # The credentials of SQS clients are derived from this key. All nodes need the same one.
        sqs.key.file = \(sqsKeys)

        """

    func run() throws {
        guard !folder.isEmpty else { throw ValidationError("the name of the folder is empty") }
        if let add { return try extend(by: add) }
        let plan: ClusterPlan
        let files: [(name: String, text: String)]
        // Everything is made before anything is written, so that a mistake leaves nothing behind.
        do {
            plan = try ClusterPlan(peers: peers)
            files = try self.files(plan)
        } catch {
            throw ExitStatus.usage.reporting(error.inWords)
        }
        guard (try? FileManager.default.contentsOfDirectory(atPath: folder))?.isEmpty ?? true else {
            throw ExitStatus.failure.reporting(
                "\(folder) is not empty and is never overwritten\n  → name another folder"
            )
        }
        try write(files)
        var lines = ["The cluster's files are in \(folder). Keep ca.key away from nodes and clients."] + starts(plan)
        if plan.isLocal {
            lines += ["Or start them all from Syncline's sources:", "  make cluster PROTECTED=\(word(""))"]
        }
        lines += [
            "Then use the cluster as its administrator:", "  source \(word("/client.env"))",
            "  syncline cluster status",
        ]
        for line in lines { Console.out(line) }
    }

    /// The added nodes get their secrets from the folder of a node that is there already.
    private func extend(by list: String) throws {
        let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).sorted()
        let members = names.map { "\(folder)/\($0)" }.filter {
            FileManager.default.fileExists(atPath: $0 + "/node.conf")
        }
        guard let model = members.first else {
            throw ExitStatus.failure.reporting(
                "\(folder) holds no node's folder\n  → name the folder that syncline init wrote for the cluster"
            )
        }
        let plan: ClusterPlan
        let files: [(name: String, text: String)]
        do {
            let settings = try members.map { member in
                let file = try SettingsFile.load(flags: ["--config", member + "/node.conf"], environment: [:])
                return try Settings.resolve(flags: [], environment: [:], file: file)
            }
            plan = try ClusterPlan(adding: list, to: settings)
            // A cluster without an SQS key gets none here, because only the added nodes would know it.
            let optional = [Self.sqsKeys].filter { FileManager.default.fileExists(atPath: "\(model)/\($0)") }
            let shared = try (["ca.pem", "admin.token", "cache.keys"] + optional).map {
                ($0, try String(contentsOfFile: "\(model)/\($0)", encoding: .utf8))
            }
            let authority = try Credentials(certificateFile: "\(folder)/ca.pem", keyFile: "\(folder)/ca.key")
            let inherited = Self.sharedNames(of: settings, in: folder)
            files = try folders(plan, authority, shared, sharedNames: sharedName + inherited, beside: names)
        } catch {
            throw ExitStatus.usage.reporting(error.inWords)
        }
        try write(files)
        Console.out("If you have changed the settings of the other nodes, change those of the added ones alike.")
        for line in starts(plan) { Console.out(line) }
    }

    /// Returns the names that all nodes' certificates have beyond those that they get anyway.
    private static func sharedNames(of members: [Settings], in folder: String) -> [String] {
        let certificates = members.compactMap { member in
            try? CertificateBundle(file: "\(folder)/\(member.nodeID)/\(member.nodeID).pem").certificates.first
        }
        let lists = certificates.map { $0.dnsNames + $0.addresses }
        let own = members.flatMap(\.namesAndHosts)
        return (lists.first ?? []).filter { name in
            lists.allSatisfy { $0.contains(name) } && !own.contains(name) && !Loopback.contains(name)
        }
    }

    private func write(_ files: [(name: String, text: String)]) throws {
        for (name, text) in files {
            let isSecret = [".key", ".keys", ".token"].contains(where: name.hasSuffix)
            try NewFile.create("\(folder)/\(name)", text, mode: isSecret ? 0o600 : 0o644)
        }
    }

    private func starts(_ plan: ClusterPlan) -> [String] {
        [plan.isLocal ? "Start each node in \(folder):" : "Copy each node's folder to its machine, and run beside it:"]
            + plan.nodes.map { "  syncline node --config \($0.name)/node.conf" }
    }

    private func files(_ plan: ClusterPlan) throws -> [(name: String, text: String)] {
        let authority = try Credentials.authority(name: "Syncline authority", days: Credentials.authorityDays)
        let shared = [("ca.pem", authority.certificate), ("admin.token", Self.randomLine())]
        let variables = """
            export SYNCLINE_ENDPOINTS=\(Self.quoted(plan.nodes.map(\.endpoint).joined(separator: ",")))
            export SYNCLINE_TLS=required
            export SYNCLINE_TLS_CA=\(word("/ca.pem"))
            export SYNCLINE_AUTH_TOKEN_FILE=\(word("/admin.token"))

            """
        let files = [(".gitignore", "*\n"), ("ca.key", authority.key.revealed), ("client.env", variables)] + shared
        let secrets = shared + [("cache.keys", Self.randomLine()), (Self.sqsKeys, Self.randomLine())]
        return try files + folders(plan, authority, secrets, sharedNames: sharedName, beside: files.map(\.0))
    }

    private func folders(
        _ plan: ClusterPlan,
        _ authority: Credentials,
        _ shared: [(String, String)],
        sharedNames: [String],
        beside taken: [String]
    ) throws -> [(String, String)] {
        let sqs = shared.contains { $0.0 == Self.sqsKeys } ? Self.sqsSetting : ""
        // Peers know each other by the names in their certificates.
        let nodeNames = (plan.nodes.map(\.name) + taken).map { $0.lowercased() }
        if let name = sharedNames.first(where: { nodeNames.contains($0.lowercased()) }) {
            throw ValidationError("the shared name cannot be \(name), because a node has that name")
        }
        return try plan.nodes.flatMap { node in
            guard !taken.contains(node.name), !taken.contains(node.name + ".pem") else {
                throw ValidationError("a node cannot be called \(node.name), because a file has that name")
            }
            let own = try authority.issue(node: node.name, hosts: [node.host] + sharedNames, days: Credentials.nodeDays)
            let contents = [
                ("\(node.name).pem", own.certificate), ("\(node.name).key", own.key.revealed),
                ("node.conf", node.settings + sqs),
            ]
            return (shared + contents).map { ("\(node.name)/\($0)", $1) }
        }
    }

    private static func randomLine() -> String {
        Cryptography.randomBytes(32).hexadecimal + "\n"
    }

    /// Returns an absolute path into the folder as one word of a shell.
    private func word(_ suffix: String) -> String {
        Self.quoted((folder.hasPrefix("/") ? "" : FileManager.default.currentDirectoryPath + "/") + folder + suffix)
    }

    private static func quoted(_ text: String) -> String {
        let isPlain = text.allSatisfy { $0.isLetter || $0.isNumber || "/._-:,".contains($0) }
        return isPlain ? text : "'" + text.replacing("'", with: #"'\''"#) + "'"
    }
}
