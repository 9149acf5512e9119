// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineFormats
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// The table of a node, which adds Syncline's own commands to those of Redis.
extension CommandTable {
    static let shared = CommandTable(adding: uncatalogued + Catalogue.sections.flatMap(rows))

    /// Syncline's commands that the connection answers.
    static let uncatalogued: [Command] = [
        Command(
            "LOCK.WATCH [NAMESPACE ns] name [name …]",
            flags: [.pubsub, .noMulti, .own],
            family: .lock,
            does: "Pushes the events of the named locks (RESP3) and returns how many names are watched."
        ),
        Command(
            "LOCK.UNWATCH [NAMESPACE ns] [name …]",
            flags: [.pubsub, .noMulti, .own],
            family: .lock,
            does: "Stops watching the named locks, or all, and returns how many names are still watched."
        ),
        Command(
            "QUEUE.UNSUBSCRIBE name",
            flags: [.pubsub, .noMulti, .own],
            family: .queue,
            does: "Ends a subscription and returns how many are left. Its messages can still be settled."
        ),
        Command(
            "NODES",
            flags: [.loading, .fast, .report, .own],
            family: .cluster,
            does: "Returns cluster_id, this node's state, and nodes with name, address, state, connected and serve. "
                + "Without the grant read node:*, only this node's state is told."
        ),
    ]

    private static func rows(of section: Catalogue.Section) -> [Command] {
        var rows: [Command] = []
        for operation in section.operations {
            guard let name = operation.commandName, !rows.contains(where: { $0.name == name }) else { continue }
            let forms = section.operations.filter { $0.commandName == name }.map { RESPOperation($0).syntax }
            let syntax = forms.joined(separator: "|")
            let row = Command(
                syntax.isEmpty ? name : "\(name) \(syntax)",
                flags: CommandFlags(words: operation.command?.flags ?? "").union([.noMulti, .own]),
                keys: section.family == .cache && syntax == "key" ? .first : .keyless,
                arity: forms.count > 1 ? forms.map { -abs(Command.arity(of: "\(name) \($0)")) }.max() : nil,
                family: section.family,
                does: forms.count > 1 ? "Manages \(section.name)." : operation.summary
            )
            rows.append(row)
        }
        return rows
    }
}

extension APIOperation {
    /// The name of its command, without the subcommand.
    var commandName: String? { command.map { String($0.name.prefix { $0 != " " }) } }
}

extension CommandID {
    private static let allOperations: [[RESPOperation]] = {
        let byName = Dictionary(grouping: Catalogue.sections.flatMap(\.operations), by: \.commandName)
        return CommandTable.shared.commands.map { byName[$0.name, default: []].map(RESPOperation.init) }
    }()

    /// A command of the catalogue has one operation, or one for each subcommand.
    var operations: [RESPOperation] { Self.allOperations[Int(number)] }

    /// Returns nil for a command that is not in the catalogue.
    func operation(for arguments: RESPArguments) throws(BadRequest) -> RESPOperation? {
        guard case let operations = operations, operations.count > 1 else { return operations.first }
        let word = String(decoding: arguments[1].prefix(32), as: UTF8.self).uppercased()
        if let operation = operations.first(where: { $0.subcommand == word }) { return operation }
        throw .unknownOption(word, suggestion: Suggestion.nearest(to: word, among: operations.compactMap(\.subcommand)))
    }
}
