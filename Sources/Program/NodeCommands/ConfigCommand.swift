// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import SynclineCommandSupport
import SynclineNode
import SynclineSettings

struct ConfigCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config",
        abstract: "Show, check or document a node's settings.",
        subcommands: [Print.self, Check.self, Docs.self]
    )

    struct Print: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print each setting and where it comes from; secrets are hidden.",
            discussion: "This command takes the flags of syncline node."
        )

        @Argument(parsing: .captureForPassthrough, help: "The flags that syncline node would be given.")
        var flags: [String] = []

        func run() throws { Console.raw(SettingsReport.table(try SettingsLoading.resolve(flags).resolved)) }
    }

    struct Check: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check the settings without starting anything.",
            discussion: "This command takes the flags of syncline node."
        )

        @Argument(parsing: .captureForPassthrough, help: "The flags that syncline node would be given.")
        var flags: [String] = []

        func run() throws {
            let settings = try SettingsLoading.resolve(flags)
            do {
                for warning in try settings.checkTLSFiles() { Console.error(warning) }
            } catch {
                throw ExitStatus.failure.reporting("\(error)")
            }
            let role =
                switch (settings.startsBySeeds, settings.bootstrapExpect) {
                case (true, let count?): "which joins the cluster of its seeds or founds one of \(count) or more"
                case (true, nil): "which joins the cluster of its seeds and founds none"
                case (false, _): settings.peers.isEmpty ? "a cluster of one" : "one of \(settings.peers.count) nodes"
                }
            let name = settings.dataPool.map { "a node in \($0)" } ?? settings.nodeID
            Console.out("the settings of \(name), \(role), are valid")
        }
    }

    struct Docs: ParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Print the settings as a Markdown page.")

        func run() { Console.raw(SettingsReport.markdown()) }
    }
}
