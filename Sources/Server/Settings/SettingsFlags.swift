// SPDX-License-Identifier: Apache-2.0
import SynclineFormats

/// The flags of `syncline node`, read by the settings table itself so that every setting is a flag.
struct SettingsFlags {
    /// Setting keys and values; the last of a repeated flag wins, unless it takes a list.
    private(set) var values: [String: String] = [:]
    private(set) var configPath: String?

    init(_ arguments: [String], table: [SettingDefinition] = SettingDefinition.all) throws(SettingsError) {
        var problems: [SettingProblem] = []
        var rest = arguments[...]
        while let argument = rest.popFirst() {
            guard argument.hasPrefix("--"), argument.count > 2 else {
                // It is named by its place, because it may be a secret whose flag was mistyped.
                let place = "argument \(arguments.count - rest.count)"
                problems.append(SettingProblem(place, "it is not a flag", "write --key value; see --help"))
                continue
            }
            var name = String(argument.dropFirst(2))
            var value: String?
            if let equals = name.firstIndex(of: "=") {
                value = String(name[name.index(after: equals)...])
                name = String(name[..<equals])
            }
            if let problem = take(name, value, rest: &rest, table: table) { problems.append(problem) }
        }
        guard problems.isEmpty else { throw SettingsError(problems) }
    }

    private mutating func take(
        _ name: String,
        _ given: String?,
        rest: inout ArraySlice<String>,
        table: [SettingDefinition]
    ) -> SettingProblem? {
        var value = given
        let definition = table.first { $0.key == name }
        if definition == nil, name != "config" {
            if name.hasPrefix("no-"), given == nil, let negated = table.first(where: { $0.key == name.dropFirst(3) }),
                negated.kind == .boolean
            {
                values[negated.key] = "false"
                return nil
            }
            if given == nil, let next = rest.first, !next.hasPrefix("--") { rest.removeFirst() }
            let known = table.map(\.key) + ["config"]
            let nearest = Suggestion.nearest(to: name, in: known)
            let secret = table.first { name == $0.key + "-file" ? $0.isSecret : $0.isFileOnly && $0.key == nearest }
            let suggestion = nearest.map { "did you mean --\($0)? " } ?? ""
            return SettingProblem(
                "--\(SettingDefinition.mention(name))",
                "there is no such flag",
                secret?.fileRemedy ?? suggestion + "syncline node --help lists them all"
            )
        }
        if value == nil, definition?.kind == .boolean {
            let isValue = rest.first.map { ["true", "false"].contains($0.lowercased()) } ?? false
            value = isValue ? rest.popFirst() : "true"
        } else if value == nil, let next = rest.first, !next.hasPrefix("--") {
            value = rest.popFirst()
        }
        guard let value else {
            let form = definition?.kind.summary ?? "path"
            return SettingProblem("--\(name)", "its value is missing", "write --\(name) with \(form)")
        }
        if definition?.kind.isList == true, values[name] ?? value != value {
            return SettingProblem("--\(name)", "it is given twice", "give it once, with commas between the items")
        }
        if definition == nil { configPath = value } else { values[name] = value }
        return nil
    }
}
