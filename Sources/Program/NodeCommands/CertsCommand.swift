// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineCommandSupport
import SynclineSecrets
import SynclineTLS

struct CertsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certs",
        abstract: "Make an authority and the certificates of nodes, or show certificates.",
        subcommands: [Authority.self, Issue.self, Show.self]
    )

    struct Authority: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "ca",
            abstract: "Make an authority, as ca.pem and ca.key."
        )

        @Option(help: "The folder to write the files into.")
        var dir = "certs"

        @Option(help: "The authority's name.")
        var name = "Syncline authority"

        @Option(help: "The number of days for which the authority is valid.")
        var days = Credentials.authorityDays

        func run() throws {
            try reporting { try Credentials.authority(name: name, days: days) }.write(to: "\(dir)/ca")
            Console.out("Nodes and clients need \(dir)/ca.pem. Keep \(dir)/ca.key away from both.")
        }
    }

    struct Issue: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "node",
            abstract: "Make a node's certificate and key, as NAME.pem and NAME.key."
        )

        @Argument(help: "The node's node-id.")
        var name: String

        @Argument(help: "The names and addresses by which clients reach the node. Loopback is always included.")
        var hosts: [String] = []

        @Option(help: "The folder that holds the authority.")
        var dir = "certs"

        @Option(help: "The folder to write the files into, instead of the authority's.")
        var out: String?

        @Option(help: "The number of days for which the certificate is valid.")
        var days = Credentials.nodeDays

        func run() throws {
            let authority = try reporting(remedy: "make an authority with: syncline certs ca --dir \(dir)") {
                try Credentials(certificateFile: "\(dir)/ca.pem", keyFile: "\(dir)/ca.key")
            }
            let stem = "\(out ?? dir)/\(name)"
            try reporting { try authority.issue(node: name, hosts: hosts, days: days) }.write(to: stem)
            Console.out("Start \(name) with: --tls-cert \(stem).pem --tls-key \(stem).key --tls-ca \(dir)/ca.pem")
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Show the names and dates of certificates.")

        @Argument(help: "The PEM files to show. The default is every .pem file of the folder.")
        var files: [String] = []

        @Option(help: "The folder to look in.")
        var dir = "certs"

        func run() throws {
            let found = ((try? FileManager.default.contentsOfDirectory(atPath: dir)) ?? []).sorted()
            let paths = files.isEmpty ? found.filter { $0.hasSuffix(".pem") }.map { "\(dir)/\($0)" } : files
            guard !paths.isEmpty else {
                throw ExitStatus.failure.reporting("there is no .pem file in \(dir)\n  → name a file, or use --dir")
            }
            let rows = try paths.flatMap { path in
                let bundle = try reporting { try CertificateBundle(file: path) }
                if let kind = bundle.unsupported { Console.error("\(path) also holds \(kind)") }
                return bundle.certificates.map { certificate in
                    let names = (certificate.dnsNames + certificate.addresses).joined(separator: " ")
                    return [
                        path, certificate.serial, certificate.validFrom, certificate.validUntil, certificate.issuer,
                        certificate.isAuthority ? "(an authority)" : names,
                    ]
                }
            }
            Console.out(TextTable.render(["FILE", "SERIAL", "FROM", "UNTIL", "SIGNED BY", "NAMES"], rows))
        }
    }

    private static func reporting<Value>(remedy: String? = nil, _ body: () throws -> Value) throws -> Value {
        do {
            return try body()
        } catch {
            throw ExitStatus.failure.reporting("\(error)" + (remedy.map { "\n  → \($0)" } ?? ""))
        }
    }
}

extension Credentials {
    static let authorityDays = 3_650
    static let nodeDays = 825

    /// Creates both `stem.key` and `stem.pem`, or neither.
    func write(to stem: String) throws(ExitStatus) {
        try NewFile.create("\(stem).key", key.revealed)
        do {
            try NewFile.create("\(stem).pem", certificate, mode: 0o644)
        } catch {
            try? FileManager.default.removeItem(atPath: "\(stem).key")
            throw error
        }
    }
}
