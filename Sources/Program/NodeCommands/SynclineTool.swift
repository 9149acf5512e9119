// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
import FoundationEssentials
import NIOCore
import SynclineBenchCommands
import SynclineClientCommands
import SynclineCommandSupport
import SynclineEngine
import SynclinePorts
import SynclineSecrets
import SynclineTLS
import SynclineTelemetry

/// The command line: `main` parses the arguments, runs the command and ends the process with its exit status.
package struct SynclineTool: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "syncline",
        abstract: "Syncline serves locks, work queues and a coherent cache from a replicated cluster.",
        discussion: ExitStatus.discussion,
        version: SynclineVersion.text,
        subcommands: [
            ClientCommand.dev, InitCommand.self, NodeCommand.self, ClientCommand.demo, ClientCommand.lock,
            ClientCommand.locks, ClientCommand.sessions, ClientCommand.backup, RestoreCommand.self, ClientCommand.queue,
            ClientCommand.cache, ClusterTool.self, ClientCommand.token, BenchCommand.self, ClientCommand.health,
            ClientCommand.doctor, ClientCommand.top, ConfigCommand.self, CertsCommand.self, ClientCommand.audit,
            CompletionCommand.self, ManualCommand.self, VersionCommand.self,
        ]
    )

    package init() {}

    package static func main() async {
        // A write to a pipe whose reader has gone is an error to handle, not a reason to die without a word.
        Signals.ignoreBrokenPipes()
        Signals.endFirstProcess()
        InheritedDescriptors.remember()
        do {
            var command = try parseAsRoot()
            if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
        } catch let status as ExitStatus {
            Self.exit(withError: ExitCode(status.rawValue))
        } catch let error where error is CocoaError || error is IOError {
            Console.error(error.inWords)
            Self.exit(withError: ExitCode.failure)
        } catch {
            // The parser's messages repeat arguments.
            let (text, code) = (fullMessage(for: error), exitCode(for: error))
            if code.isSuccess || text.isEmpty { Self.exit(withError: error) }
            Console.note(Secret.masking(text))
            Self.exit(withError: code)
        }
    }
}

struct VersionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version",
        abstract: "Print the version, and the newest data formats and protocol that it supports."
    )

    func run() { Console.out("\(SynclineVersion.text)\n\(ProgramFormats.current)") }
}
