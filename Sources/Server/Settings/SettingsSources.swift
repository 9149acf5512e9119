// SPDX-License-Identifier: Apache-2.0
import SynclineFormats

/// The three places where a value can be written: flags, the environment and the settings file.
struct SettingsSources {
    private var flags: [String: String] = [:]
    private let variables: [String: String]
    private var entries: [SettingsEntry] = []
    private let filePath: String

    init(
        flags arguments: [String],
        environment variables: [String: String],
        file: SettingsFile?,
        table: [SettingDefinition]
    ) throws(SettingsError) {
        var problems: [SettingProblem] = []
        self.variables = variables
        filePath = file?.path ?? ""
        do {
            flags = try SettingsFlags(arguments, table: table).values
        } catch {
            problems += error.problems
        }
        do {
            entries = try file?.entries(table: table) ?? []
        } catch {
            problems += error.problems
        }
        problems += unknownVariables(table) + unknownKeys(table) + table.filter(\.isFileOnly).compactMap(inlineSecret)
        guard problems.isEmpty else { throw SettingsError(problems) }
    }

    private func inlineSecret(_ definition: SettingDefinition) -> SettingProblem? {
        lookup(definition).map {
            let cause = "this secret is read only from a file of its own, because others could see it here"
            return SettingProblem(subject(definition, $0.origin), cause, definition.fileRemedy)
        }
    }

    /// The values that are used as they stand, although the operator may have meant something else.
    var warnings: [SettingProblem] {
        entries.compactMap { entry in entry.doubt.map { SettingProblem(subject(entry), $0.cause, $0.remedy) } }
    }

    /// Whether the value comes from the file, with a warning.
    func doubts(_ row: ResolvedSetting) -> Bool {
        row.origin == .file(path: filePath) && entry(row.definition)?.doubt != nil
    }

    /// Returns the text that takes precedence for this setting and its origin, or nil if it is written nowhere.
    func lookup(_ definition: SettingDefinition) -> (text: String, origin: SettingOrigin)? {
        if let text = flags[definition.key] { return (text, .flag(definition.flag)) }
        if let text = variables[definition.environmentName] { return (text, .environment(definition.environmentName)) }
        return entry(definition).map { ($0.value, .file(path: filePath)) }
    }

    private func entry(_ definition: SettingDefinition) -> SettingsEntry? { entries.first { $0.key == definition.key } }

    private func subject(_ entry: SettingsEntry) -> String {
        "\(SettingDefinition.mention(entry.written)) in \(filePath), line \(entry.line)"
    }

    /// Names a setting as the operator wrote it, so that it can be found and corrected.
    func subject(_ definition: SettingDefinition, _ origin: SettingOrigin) -> String {
        switch origin {
        case .flag(let flag): flag
        case .environment(let variable): variable
        case .file(let path):
            "\(definition.fileKey) in \(path)" + (entry(definition).map { ", line \($0.line)" } ?? "")
        case .derived, .default: definition.key
        }
    }

    /// Returns the file that `SYNCLINE_X_Y_FILE` or `x.y.file` names for a secret, unless a value takes precedence.
    func secretPath(_ definition: SettingDefinition) -> (path: String, subject: String, origin: SettingOrigin)? {
        guard definition.isSecret, flags[definition.key] == nil, variables[definition.environmentName] == nil else {
            return nil
        }
        let variable = definition.environmentName + "_FILE"
        if let path = variables[variable] { return (path, variable, .environment(variable)) }
        return entries.first { $0.key == definition.pathKey }.map { ($0.value, subject($0), .file(path: filePath)) }
    }

    /// The variables of the command line, the children of `syncline lock`, the build and the tests.
    private static let foreign = [
        "SYNCLINE_CONFIG", "SYNCLINE_ENDPOINTS", "SYNCLINE_HTTP", "SYNCLINE_TOKEN", "SYNCLINE_SESSION", "SYNCLINE_LOCK",
        "SYNCLINE_STRICT", "SYNCLINE_TESTING", "SYNCLINE_BINARY", "SYNCLINE_REWRITE", "SYNCLINE_EXHAUSTIVE",
        "SYNCLINE_AUTH_TOKEN", "SYNCLINE_AUTH_TOKEN_FILE", "SYNCLINE_DB", "SYNCLINE_TIER",
    ]

    private func unknownVariables(_ table: [SettingDefinition]) -> [SettingProblem] {
        let files = table.filter(\.isSecret).map { $0.environmentName + "_FILE" }
        let known = table.map(\.environmentName) + files + Self.foreign
        return variables.keys.sorted().filter { $0.hasPrefix("SYNCLINE_") }.compactMap { name in
            guard !known.contains(name), !Self.isServiceLink(name, variables[name] ?? "") else { return nil }
            if name.hasSuffix("_FILE"), known.contains(String(name.dropLast(5))) {
                return SettingProblem(name, "only secrets can be read from a file", "set \(name.dropLast(5)) itself")
            }
            let suggestion = Suggestion.nearest(to: name, in: known).map { "did you mean \($0)? " } ?? ""
            return SettingProblem(
                name,
                "no setting has this variable",
                "\(suggestion)unset it, or see syncline config docs"
            )
        }
    }

    /// Kubernetes sets variables such as SYNCLINE_SERVICE_HOST and SYNCLINE_PORT_7700_TCP_ADDR for a service named
    /// `syncline`; the operator has not mistyped them.
    private static func isServiceLink(_ name: String, _ value: String) -> Bool {
        if name.hasSuffix("_SERVICE_HOST") || name.contains("_SERVICE_PORT") { return true }
        if name.hasSuffix("_PORT") { return value.contains("://") }
        let words = name.split(separator: "_")
        guard let port = words.firstIndex(of: "PORT"), port + 2 < words.endIndex else { return false }
        return Int(words[port + 1]) != nil && ["TCP", "UDP", "SCTP"].contains(words[port + 2])
    }

    private func unknownKeys(_ table: [SettingDefinition]) -> [SettingProblem] {
        entries.compactMap { entry in
            if let secret = table.first(where: { $0.pathKey == entry.key }) {
                guard self.entry(secret) != nil else { return nil }
                return SettingProblem(subject(entry), "\(secret.fileKey) is set as well", "keep one of the two")
            }
            guard !table.contains(where: { $0.key == entry.key }) else { return nil }
            let nearest = Suggestion.nearest(to: entry.key, in: table.map(\.key) + table.compactMap(\.pathKey))
            let suggestion = nearest.map { "did you mean \($0.replacing("-", with: "."))? " } ?? ""
            return SettingProblem(
                subject(entry),
                "no setting has this key",
                "\(suggestion)remove it, or see syncline config docs"
            )
        }
    }
}
