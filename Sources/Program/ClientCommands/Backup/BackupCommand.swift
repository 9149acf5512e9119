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

    @Argument(help: "The file to write, - for standard output, or with --keep a folder.", completion: .file())
    var file: String

    @Flag(
        help:
            "Whether to take what the survivors have after a majority was lost for good. It may lack the last writes."
    )
    var withoutQuorum = false

    @Flag(help: "Whether to take no backup, but read the file (or standard input) and check that it is whole.")
    var verify = false

    @Flag(help: "Whether to tell the cluster that the verified backup is stored, as one from a pipe needs.")
    var record = false

    @Option(
        help: .number(
            "The number of backups to keep in the folder. The new one gets a dated name, and is verified before older "
                + "ones are removed."
        )
    )
    var keep: Int?

    @Option(
        help: ArgumentHelp(
            "A shell command that copies the verified file {} elsewhere, such as "
                + "'rclone copy --s3-no-check-bucket {} s3:backups'. If it fails, the backup does not count.",
            valueName: "command"
        )
    )
    var upload: String?

    @OptionGroup var http: HTTPOptions
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if verify, withoutQuorum { throw ValidationError("--verify asks no node, so leave out --without-quorum") }
        if file == "-", !verify, Console.outIsTerminal {
            throw ValidationError("a backup is binary; name a file, or send the output into a pipe")
        }
        if record, !verify { throw ValidationError("--record needs --verify; a new file is recorded anyway") }
        try check("--keep", keep, in: 1...Int.max)
        if keep != nil, file == "-" || verify || withoutQuorum {
            throw ValidationError("--keep needs a folder, and goes with neither --verify nor --without-quorum")
        }
        guard let upload else { return }
        if keep == nil { throw ValidationError("--upload needs a folder and --keep") }
        if !upload.contains("{}") { throw ValidationError("the command in --upload needs {} in place of the file") }
    }

    func run() async throws {
        try await Failure.reporting {
            let report = verify ? try await verified() : try await take()
            guard file == "-", !verify else { return connection.report(report.text, report) }
            Console.note(connection.output == .json ? JSONText.encode(report) : report.text)
        }
    }

    private func verified() async throws -> BackupReport {
        let (header, totals) = try BackupReader.verify(path: file)
        if record { try await BackupRun.record(header, at: http.addresses(connection)) }
        return BackupReport(header, totals)
    }

    private func take() async throws -> BackupReport {
        let addresses = try http.addresses(connection)
        // A write into a stalled pipe cannot be cancelled, and there is no file to remove, so a signal just ends it.
        let signals = file == "-" ? nil : Signals.terminations()
        let job = BackupJob(path: file, addresses: addresses, withoutQuorum: withoutQuorum)
        let work = Task { [keep, upload] in
            if let keep { try await job.writeIntoFolder(keeping: keep, upload: upload) } else { try await job.write() }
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
    /// The new file in a folder, and the old ones that it has replaced.
    var file: String?
    var removed: [String]?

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
            + encryptionText + folderText
    }

    private var folderText: String {
        guard let file else { return "" }
        return "\nit is stored as \(file)" + (removed ?? []).map { "\n\($0) was removed" }.joined()
    }

    private var encryptionText: String {
        guard let sealed, !sealed.isEmpty else { return "" }
        return "\nits values under \(sealed.map { $0 + "*" }.joined(separator: ", ")) need the cluster's cache-keys"
    }
}
