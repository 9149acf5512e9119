// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineClientCommands
import SynclineCommandSupport
import SynclineFormats
import SynclineNode
import SynclineSettings

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Fill a node's empty data directory from a backup.",
        usage: "syncline restore <file> [--time <seconds>] [--config <path>] [--<setting> <value> …]",
        discussion: "Stop the old cluster first. Then run this for every node of the new cluster, with the same file "
            + "and time and with that node's settings, and start the nodes. Their names and number may differ."
    )

    /// An old time could issue versions again, and a future one would make the next restore do so.
    private static let maxAge: UInt64 = 3_600
    private static let maxLead: UInt64 = 60

    @Argument(help: "The backup, or - for standard input.", completion: .file())
    var file: String

    @Option(
        help: ArgumentHelp(
            "The Unix time from which versions and ids continue. Run date +%s once, after the old cluster has "
                + "stopped, and give its result to all nodes. A cluster of one needs none.",
            valueName: "seconds"
        )
    )
    var time: UInt64?

    @Argument(parsing: .allUnrecognized, help: "The flags that syncline node would be given.")
    var flags: [String] = []

    func run() async throws {
        let settings = try SettingsLoading.resolve(flags)
        guard !settings.startsBySeeds else {
            throw ExitStatus.usage.reporting(
                "with seeds alone, each restored node would be a cluster of its own"
                    + "\n  → name the nodes to be restored with --peers; they may start with their seeds afterwards"
            )
        }
        let now = UInt64(clamping: WallClock.milliseconds / 1_000)
        guard let time = time ?? (settings.peers.count > 1 ? nil : now), time <= now + Self.maxLead,
            time + Self.maxAge >= now
        else {
            throw ExitStatus.usage.reporting(
                "all nodes must be restored with the same --time, which is at most an hour old and not in the future"
                    + "\n  → if this is the first node, add --time \(now) here and for every other node"
            )
        }
        try await Failure.reporting {
            let restore = try Restore(path: file, settings: settings)
            let outcome = try restore.run(time: time, now: now)
            Console.out(BackupReport(restore.header, outcome.totals).text)
            if outcome.undone > 0 {
                Console.out("the restore undoes \(counted(outcome.undone, "transaction")) that some shards lack")
            }
            if !outcome.isCertain {
                Console.out("the shards do not remember enough, so a transaction over several may be restored in part")
            }
            if outcome.mayLackKeys {
                Console.out("keys were moving between shards during the backup, so some of them may be missing")
            }
            if !outcome.lackingPrefixes.isEmpty {
                Console.error(
                    "this node will refuse the encrypted keys under "
                        + outcome.lackingPrefixes.map { $0 + "*" }.joined(separator: ", ")
                        + "\n  → give every node the cache-sealed and the cache-keys of the backup's cluster"
                )
            }
            // Whoever restores after this command has ended must read a later time from the clock.
            try await waitUntil { WallClock.milliseconds / 1_000 > time }
            Console.out("once this cluster has served, another restore with --time \(time) would repeat its versions")
            Console.out("\(settings.nodeID) is restored in \(settings.dataDirectory); start it with the same settings")
        }
    }
}
