// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCommandSupport
package import SynclineStorage

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Copy a running cluster into one file, as it was at one moment.",
        discussion: "This command must reach the HTTP port of every node that leads a shard. It learns the addresses "
            + "from the cluster; where those do not work from here, name each node or their balancer with --http."
    )

    @Argument(help: "The file to write, or - for standard output.", completion: .file())
    var file: String

    @Flag(
        help:
            "Whether to take what the survivors have after a majority was lost for good. It may lack the last writes."
    )
    var withoutQuorum = false

    @Flag(help: "Whether to take no backup, but read the file (or standard input) and check that it is whole.")
    var verify = false

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if verify, withoutQuorum { throw ValidationError("--verify asks no node, so leave out --without-quorum") }
        if file == "-", !verify, Console.outIsTerminal {
            throw ValidationError("a backup is binary; name a file, or send the output into a pipe")
        }
    }

    func run() async throws {
        try await Failure.reporting {
            let report = verify ? try check() : try await take()
            guard file == "-", !verify else { return connection.report(report.text, report) }
            Console.note(connection.output == .json ? JSONText.encode(report) : report.text)
        }
    }

    private func check() throws -> BackupReport {
        var reader = try BackupReader(path: file)
        let header = try reader.header()
        for _ in 0..<header.shardCount { try reader.skipShard() }
        try reader.finish()
        return BackupReport(header, reader.totals)
    }

    private func take() async throws -> BackupReport {
        let addresses = try http.addresses(connection)
        // A write into a stalled pipe cannot be cancelled, and there is no file to remove, so a signal just ends it.
        let signals = file == "-" ? nil : Signals.terminations()
        let work = Task { [file, withoutQuorum] in
            let writer = try BackupWriter(path: file)
            let header = try await BackupRun.write(to: writer, addresses, withoutQuorum: withoutQuorum)
            try writer.finish()
            return BackupReport(header, writer.totals)
        }
        if let signals { _ = await Signals.cancel(work, on: signals) }
        do {
            return try await work.value
        } catch is CancellationError {
            throw BackupError("the backup was interrupted, so none was written", "run the command again")
        }
    }
}

package struct BackupReport: Encodable, Sendable {
    let cluster: String
    let taken: String
    let consistent: Bool
    let memory: String
    let shards: UInt32
    let keys: Int
    let messages: Int
    let bytes: Int
    let level: UInt64?
    let sealed: [String]?

    package init(_ header: BackupHeader, _ totals: BackupTotals) {
        (cluster, taken) = (header.clusterText, dateText(Int64(header.time) * 1_000))
        (consistent, memory, shards) = (!header.isSalvaged, header.usesRedis ? "redis" : "cluster", header.shardCount)
        (keys, messages, bytes) = (Int(clamping: totals.keys), Int(clamping: totals.messages), totals.bytes)
        level = header.features?.level
        sealed = header.features?.encryptedPrefixes
    }

    package var text: String {
        "the backup holds \(counted(keys, "key")) and \(counted(messages, "message")) in \(counted(bytes, "byte"))"
            + "\nit was taken from cluster \(cluster) at \(taken)"
            + (consistent ? "" : "\nit had no quorum, so it may lack the last writes")
            + (memory == "redis" ? "\nit lacks the values that only Redis has, so back up Redis too" : "")
            + encryptionText
    }

    private var encryptionText: String {
        guard let sealed, !sealed.isEmpty else { return "" }
        return "\nits values under \(sealed.map { $0 + "*" }.joined(separator: ", ")) need the cluster's cache-keys"
    }
}
