// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineClient
import SynclineCommandSupport
import SynclineStorage

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#endif

/// Takes one backup, and lets it count only once it is safely stored.
struct BackupJob: Sendable {
    let path: String
    let addresses: [Endpoint]
    let withoutQuorum: Bool

    func write() async throws -> BackupReport {
        let (header, totals) = try await write(to: path)
        // Nobody here knows what becomes of the bytes in a pipe.
        if path != "-", !withoutQuorum { await record(header) }
        return BackupReport(header, totals)
    }

    func writeIntoFolder(keeping count: Int, upload command: String?) async throws -> BackupReport {
        let style = Date.ISO8601FormatStyle(
            dateSeparator: .omitted,
            timeSeparator: .omitted,
            includingFractionalSeconds: true
        )
        let folder = try BackupFolder(path: path, date: Date().formatted(style))
        _ = try await write(to: folder.pendingPath)
        let (header, totals) = try BackupReader.verify(path: folder.pendingPath)
        try folder.removeEarlierPending(ofCluster: header.clusterID)
        if let command {
            try await upload(folder.pendingPath, by: command)
            guard (try? BackupReader.verify(path: folder.pendingPath)) != nil else {
                throw BackupError(
                    "the upload has moved or changed the file, so this backup does not count",
                    "upload with a command that only reads the file"
                )
            }
        }
        var report = BackupReport(header, totals)
        report.removed = try folder.accept(keeping: count, ofCluster: header.clusterID)
        report.file = folder.finalPath
        await record(header)
        return report
    }

    private func write(to file: String) async throws -> (header: BackupHeader, totals: BackupTotals) {
        let writer = try BackupWriter(path: file)
        let header = try await BackupRun.write(to: writer, addresses, withoutQuorum: withoutQuorum)
        try writer.finish()
        return (header, writer.totals)
    }

    private func upload(_ file: String, by command: String) async throws {
        var environment = ProcessInfo.processInfo.environment
        environment["SYNCLINE_AUTH_TOKEN"] = nil
        // Standard output is the report's. The shell gets the name as an argument, so no part of it is taken for code.
        let script = "exec >&2 </dev/null\n" + command.replacing("{}", with: #""$1""#)
        // Not every sh can be told that a pipe fails with any of its commands.
        let arguments = ["bash", "-o", "pipefail", "-c", script, "bash", file]
        let child = try ChildProcess(.init(arguments: arguments, environment: environment))
        let outcome: String
        switch await child.events.first(where: { $0 != .stopped }) {
        case .exited(0): return
        case .exited(let status): outcome = "ended with status \(status)"
        case .signalled(let number): outcome = "was ended by \(Signals.name(number))"
        case .stopped, nil:
            child.signalGroup(SIGKILL)
            outcome = "was interrupted"
        }
        throw BackupError(
            "the upload \(outcome), so this backup does not count and no old one was removed",
            "repair the upload and run the command again; until then the backup is in \(file)"
        )
    }

    /// The backup is good even if no node can be told of it.
    private func record(_ header: BackupHeader) async {
        do {
            try await BackupRun.record(header, at: addresses)
        } catch {
            let cause = (error as? HTTPError)?.message ?? "\(error)"
            Console.error("the backup is stored, but no node has noted its time for monitoring (\(cause))")
        }
    }
}
