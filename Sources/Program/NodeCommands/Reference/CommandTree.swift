// SPDX-License-Identifier: Apache-2.0
import ArgumentParser
import FoundationEssentials
import SynclineSettings

/// A command as the parser describes it. Completion and the man page are made from this, because the parser's own
/// generators do not know the flags that the settings table reads.
struct CommandTree: Decodable {
    struct Parameter: Decodable, Hashable {
        enum Kind: String, Decodable { case positional, option, flag }

        struct Name: Decodable, Hashable {
            var kind = "long"
            var name: String
        }

        var kind: Kind
        var names: [Name]?
        var valueName: String?
        var abstract: String?
        var defaultValue: String?
        var allValues: [String]?
        var parsingStrategy: String?
        var isOptional = true
        var isRepeating = false
        var shouldDisplay = true

        var spellings: [String] {
            (names ?? []).filter { $0.kind != "longWithSingleDash" }.map { ($0.kind == "long" ? "--" : "-") + $0.name }
        }

        var isPath: Bool { ["path", "file", "files", "dir", "folder", "out"].contains(valueName ?? "") }
        var followsTerminator: Bool { parsingStrategy == "postTerminator" }
        /// Commands hand this parameter to the settings table.
        var isSettings: Bool { kind == .positional && valueName == "flags" }
    }

    let commandName: String
    let abstract: String?
    let discussion: String?
    private let shouldDisplay: Bool
    private let superCommands: [String]?
    private let subcommands: [CommandTree]?
    private let arguments: [Parameter]?

    static func load(_ command: any ParsableCommand.Type = SynclineTool.self) throws -> CommandTree {
        struct Dump: Decodable { let command: CommandTree }
        return try JSONDecoder().decode(Dump.self, from: Data(command._dumpHelp().utf8)).command
    }

    var path: String { ((superCommands ?? []) + [commandName]).joined(separator: " ") }
    var children: [CommandTree] { (subcommands ?? []).filter(\.shouldDisplay) }
    var descendants: [CommandTree] { children.flatMap { [$0] + $0.descendants } }
    var parameters: [Parameter] { (arguments ?? []).filter { $0.shouldDisplay && !$0.isSettings } }
    var takesSettings: Bool { arguments?.contains(where: \.isSettings) ?? false }

    static var settings: [Parameter] {
        let summary = "This file holds the settings, as JSON or as lines of key = value."
        return [Parameter(kind: .option, names: [.init(name: "config")], valueName: "path", abstract: summary)]
            + SettingDefinition.all.filter { !$0.isFileOnly }.map { Parameter($0) }
    }
}

extension CommandTree.Parameter {
    fileprivate init(_ setting: SettingDefinition) {
        self.init(kind: .option, names: [Name(name: setting.key)], valueName: "value", abstract: setting.summary)
        defaultValue = setting.defaultText
        switch setting.kind {
        case .boolean: kind = .flag
        case .choice(let values): allValues = values
        case .integer, .integerOrAuto: valueName = "number"
        case .bytes: valueName = "bytes"
        case .zone: valueName = "name"
        case .peers: valueName = "name=host:port,…"
        case .address: valueName = "host:port"
        case .networks: valueName = "address/bits,…"
        case .addresses: valueName = "host:port,…"
        case .thousandths: valueName = "number"
        case .text where setting.key.contains("tls-") || setting.key.hasPrefix("data-"): valueName = "path"
        default: break
        }
    }
}
