// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import Node
import Secrets
import TLS

struct InitCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Write the certificates, secrets and settings of a cluster with TLS and tokens.",
        discussion: """
            Each node gets a folder that holds all it needs and can be copied to its machine. A node serves Redis \
            clients two ports below its peer port, and HTTP one port below.
            """
    )

    @Argument(help: ArgumentHelp("The folder to write, which must be missing or empty.", valueName: "dir"))
    var folder: String

    @Option(help: ArgumentHelp("The nodes have these names and peer addresses.", valueName: "name=host:port,…"))
    var peers = "node-0=127.0.0.1:7702,node-1=127.0.0.1:7712,node-2=127.0.0.1:7722"

    func run() throws {
        guard !folder.isEmpty else { throw ValidationError("the name of the folder is empty") }
        let plan: ClusterPlan
        let files: [(name: String, text: String)]
        // Everything is made before anything is written, so that a mistake leaves nothing behind.
        do {
            plan = try ClusterPlan(peers: peers)
            files = try self.files(plan)
        } catch {
            throw ExitStatus.usage.reporting("\(error)")
        }
        guard (try? FileManager.default.contentsOfDirectory(atPath: folder))?.isEmpty ?? true else {
            throw ExitStatus.failure.reporting(
                "\(folder) is not empty and is never overwritten\n  → name another folder"
            )
        }
        for (name, text) in files {
            let isSecret = [".key", ".keys", ".token"].contains(where: name.hasSuffix)
            try NewFile.create("\(folder)/\(name)", text, mode: isSecret ? 0o600 : 0o644)
        }
        let place =
            plan.isLocal
            ? "Start each node in \(folder):" : "Copy each node's folder to its machine, and run beside it:"
        var lines = ["The cluster's files are in \(folder). Keep ca.key away from nodes and clients.", place]
        lines += plan.nodes.map { "  syncline node --config \($0.name)/node.conf" }
        if plan.isLocal {
            lines += ["Or start them all from Syncline's sources:", "  make cluster PROTECTED=\(word(""))"]
        }
        lines += [
            "Then use the cluster as its administrator:", "  source \(word("/client.env"))",
            "  syncline cluster status",
        ]
        for line in lines { Console.out(line) }
    }

    private func files(_ plan: ClusterPlan) throws -> [(name: String, text: String)] {
        let authority = try Credentials.authority(name: "Syncline authority", days: Credentials.authorityDays)
        let shared = [("ca.pem", authority.certificate), ("admin.token", Self.randomLine())]
        let cacheKeys = Self.randomLine()
        let variables = """
            export SYNCLINE_ENDPOINTS=\(Self.quoted(plan.nodes.map(\.endpoint).joined(separator: ",")))
            export SYNCLINE_TLS=required
            export SYNCLINE_TLS_CA=\(word("/ca.pem"))
            export SYNCLINE_AUTH_TOKEN_FILE=\(word("/admin.token"))

            """
        var files = [(".gitignore", "*\n"), ("ca.key", authority.key.revealed), ("client.env", variables)] + shared
        for node in plan.nodes {
            guard !files.contains(where: { [node.name, node.name + ".pem"].contains($0.0) }) else {
                throw ValidationError("a node cannot be called \(node.name), because a file has that name")
            }
            let own = try authority.issue(node: node.name, hosts: [node.host], days: Credentials.nodeDays)
            let contents = [
                ("\(node.name).pem", own.certificate), ("\(node.name).key", own.key.revealed),
                ("cache.keys", cacheKeys),
                ("node.conf", node.settings),
            ]
            files += (shared + contents).map { ("\(node.name)/\($0)", $1) }
        }
        return files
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
