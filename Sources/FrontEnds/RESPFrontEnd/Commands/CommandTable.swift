// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineCollectionCommands
import SynclineFormats
import SynclineRESP
import SynclineServices

/// A row of the command table has what dispatch, `COMMAND` and error texts know about a command.
struct CommandDescription: Sendable {
    let id: CommandID
    /// The usage is the name in upper case and the arguments, as documentation writes them.
    let usage: String
    let name: String
    let flags: [String]
    /// By Redis' convention this is the exact number of arguments with the name, or minus the least number.
    let arity: Int
    let keys: CommandKeys
    var family = CommandFamily.connection
    var summary = ""
    /// A command of the catalogue has one operation, or one for each subcommand.
    var operations: [RESPOperation] = []

    /// The arity and the keys follow from the usage unless they are given.
    init(_ id: CommandID, _ usage: String, _ flags: String, arity: Int? = nil, keys: CommandKeys? = nil) {
        self.id = id
        self.usage = usage
        self.flags = flags.split(separator: " ").map(String.init)
        name = String(usage.prefix { $0 != " " })
        self.arity = arity ?? CollectionCommand.arity(of: usage)
        self.keys = keys ?? CommandKeys(syntax: usage.dropFirst(name.count + 1))
    }

    func does(_ summary: String, _ family: CommandFamily? = nil) -> Self {
        var row = self
        (row.summary, row.family) = (summary, family ?? (id.isCache ? .cache : .connection))
        return row
    }

    var syntax: String { String(usage.dropFirst(name.count + 1)) }

    var arityError: String {
        "ERR wrong number of arguments for '\(name.lowercased())' command" + (id.isOfRedis ? "" : "; usage: \(usage)")
    }

    func accepts(count: Int) -> Bool { arity >= 0 ? count == arity : count >= -arity }
}

/// `COMMAND INFO` tells which arguments are keys by the first, the last (-1 is the last argument) and the step.
struct CommandKeys: Sendable, Equatable {
    var first = 1
    var last = 1
    var step = 1

    static let two = CommandKeys(syntax: "key newkey")
    static let second = CommandKeys(syntax: "subcommand key")

    init(syntax: Substring) {
        switch syntax {
        case "key [key …]": last = -1
        case "key value [key value …]": (last, step) = (-1, 2)
        case "key newkey": last = 2
        case "destination key [key …]": last = -1
        case "key [key …] timeout": last = -2
        case _ where syntax.hasPrefix("source destination"): last = 2
        case "subcommand key": (first, last) = (2, 2)
        default: if !syntax.hasPrefix("key") { (first, last, step) = (0, 0, 0) }
        }
    }

    /// Returns the positions of the keys among so many arguments, the name included.
    func positions(count: Int) -> [Int] {
        guard first > 0 else { return [] }
        return Array(stride(from: first, through: last < 0 ? count + last : min(last, count - 1), by: step))
    }
}

/// The table has the commands of the catalogue and those with parsers of their own.
struct CommandTable: Sendable {
    static let shared = CommandTable()

    /// A command's id is its position here.
    let commands: [CommandDescription]
    private let index: CommandIndex

    private init() {
        let rows =
            Self.connection + Self.pushes + Self.values + Self.collections + Self.transactions
            + Catalogue.sections.flatMap(Self.rows)
        commands = rows.sorted { $0.id.rawValue < $1.id.rawValue }
        index = CommandIndex(commands.map(\.name))
    }

    private static func rows(of section: Catalogue.Section) -> [CommandDescription] {
        Dictionary(grouping: section.operations) { $0.command?.id }.values.compactMap { operations in
            guard let (id, words, flags) = operations[0].command else { return nil }
            let name = words.prefix { $0 != " " }
            let forms = operations.map(RESPOperation.init)
            let syntax = forms.map(\.syntax).joined(separator: "|")
            let least = forms.map { -abs(CollectionCommand.arity(of: "\(name) \($0.syntax)")) }.max()
            let usage = syntax.isEmpty ? "\(name)" : "\(name) \(syntax)"
            var row = CommandDescription(id, usage, flags, arity: forms.count > 1 ? least : nil)
            row.operations = forms
            return row.does(forms.count > 1 ? "Manages \(section.name)." : operations[0].summary, section.family)
        }
    }

    subscript(id: CommandID) -> CommandDescription { commands[Int(id.rawValue)] }

    /// Finds a command by its name's bytes, in any case.
    func find(_ name: UnsafeRawBufferPointer) -> CommandID? {
        index.position(of: name).map { commands[$0].id }
    }

    func find(_ name: String) -> CommandDescription? {
        var name = name
        return name.withUTF8 { find(UnsafeRawBufferPointer($0)) }.map { self[$0] }
    }

    /// Returns nil for a command that is not in the catalogue.
    func operation(_ id: CommandID, _ arguments: RESPArguments) throws(BadRequest) -> RESPOperation? {
        let operations = commands[Int(id.rawValue)].operations
        guard operations.count > 1 else { return operations.first }
        let word = String(decoding: arguments[1].prefix(32), as: UTF8.self).uppercased()
        if let operation = operations.first(where: { $0.subcommand == word }) { return operation }
        throw .unknownOption(word, suggestion: Suggestion.nearest(to: word, among: operations.compactMap(\.subcommand)))
    }
}
