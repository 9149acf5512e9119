// SPDX-License-Identifier: Apache-2.0

/// The settings table as text, for people.
package enum SettingsReport {
    /// Returns what `syncline config docs` prints and `docs/CONFIGURATION.md` holds.
    package static func markdown() -> String {
        """
        # Settings of a node

        `syncline config docs` prints this page, and a test keeps the two equal.

        A flag overrides the environment, which overrides the settings file, which overrides the default.
        `syncline config print` shows each value and where it came from. `syncline config check` finds mistakes
        without starting anything. An unknown flag, `SYNCLINE_…` variable or file key is an error.

        `--config PATH` or `SYNCLINE_CONFIG` names the settings file. It holds either a JSON object (with nested
        objects or dotted keys) or lines of `key = value`, and it may have comments. Dots and dashes in its keys mean
        the same, and letter case does not matter.
        A text value, such as a directory, is everything after `=` on its line, including any `#`, so put
        its comment on the line above. A node refuses to make a data directory whose name seems to hold a comment,
        quotes, `~` or a variable.

        Write a list with commas, as in `card:,user:`, or as JSON, as in `["card:", "user:"]`, and give its flag only
        once. A key prefix may have letters, digits, `:_-./@=+%~!&`, a `#` that does not come first, and the braces
        of a hash tag. Any other character needs a backslash before it, as in `list\\[1\\]:`, so that a list in another
        notation is refused instead of matching no key.

        In the settings file, a secret's key followed by `.file`, such as `admin.token.file`, names the file that holds
        the secret. These paths, and those of `tls.cert`, `tls.key` and `tls.ca`, are relative to the settings file.
        All other paths are relative to the working directory.

        If the container or machine has less than 3 GiB of memory, or less than 128 MiB for each shard, the node lowers
        the defaults of `cache-bytes`, `cache-dirty-bytes`, `cache-store-bytes`, `snapshot-log-bytes` and
        `wal-segment-bytes`. A node that has used 85 % of its memory (less, if it has little) refuses new work as busy.
        It still serves reads and every request that ends or releases something.

        ## How an empty node finds its cluster

        | Settings | What a node with an empty data directory does |
        |---|---|
        | Neither `peers` nor `seeds` | It starts a cluster of its own, which others can join. |
        | `peers` | It starts the cluster of those nodes once all have answered, or joins it once it has formed. |
        | `seeds` | It waits until a member answers at one of their addresses, and joins that cluster. |
        | `seeds` and `bootstrap-expect` | It joins likewise, or bootstraps one if every address answers as empty. |

        Nodes that bootstrap need the same `bootstrap-expect`, `replicas` and fixed settings. They refuse when they find
        twice `bootstrap-expect` nodes that may bootstrap, because only so many could start two clusters. A joining node
        takes over the fixed settings that it has left at their defaults, and ends with an error if another one
        differs. While a node waits, `/readyz` and its log say for what, and how to go on.

        A member keeps the members' addresses on its disk, so it starts without `peers` and `seeds`. It asks its
        `seeds` again while a member is missing, so all nodes may come back with other addresses at the same time.

        ## Common settings

        \(markdownTable(SettingDefinition.all.filter { !$0.isAdvanced }))
        ## Settings that few need

        \(markdownTable(SettingDefinition.all.filter(\.isAdvanced)))
        """
    }

    private static func markdownTable(_ rows: [SettingDefinition]) -> String {
        var text = "| flag | environment | file key | values | default | meaning |\n|---|---|---|---|---|---|\n"
        for row in rows {
            let defaultText = row.defaultText.map { "`\($0)`" } ?? "—"
            let variable = "`\(row.environmentName)`" + (row.isSecret ? ", `\(row.environmentName)_FILE`" : "")
            var cells = ["`\(row.flag)`", variable, "`\(row.fileKey)`", row.kind.summary, defaultText, row.summary]
            if row.isFileOnly { cells[..<4] = ["—", "`\(row.environmentName)_FILE`", "`\(row.fileKey).file`", "path"] }
            text += "| \(cells.joined(separator: " | ")) |\n"
        }
        return text
    }

    /// The flags of `syncline node --help`.
    package static func help() -> String {
        var text = """
            OVERVIEW: Run one node.

            USAGE: syncline node [--config <path>] [--<setting> <value> …]

            A flag overrides its environment variable (SYNCLINE_CLIENT_PORT for --client-port), which overrides the
            settings file, which overrides the default.

            SETTINGS:

            """
        let rows = SettingDefinition.all.filter { !$0.isFileOnly }
        let width = (rows.map { $0.flag.count }.max() ?? 0) + 2
        text += "  \("--config".padded(to: width))A file with JSON or lines of key = value. (SYNCLINE_CONFIG)\n"
        let indent = String(repeating: " ", count: width + 2)
        for row in rows {
            let defaultText = row.defaultText.map { "; default: \($0)" } ?? ""
            text += "  \(row.flag.padded(to: width))\(wrapped(row.summary, indent: indent))\n"
            text += "\(indent)\(wrapped("(\(row.kind.summary)\(defaultText))", indent: indent))\n"
        }
        text += "\nSECRETS (a variable or a key of the settings file names the file that holds each):\n"
        for row in SettingDefinition.all where row.isFileOnly {
            text += "  \(row.environmentName)_FILE, \(row.fileKey).file\n"
            text += "\(indent)\(wrapped(row.summary, indent: indent))\n"
        }
        return text
    }

    /// Breaks a text that begins behind `indent` into lines of at most 100 columns.
    private static func wrapped(_ text: String, indent: String) -> String {
        var lines: [Substring] = []
        for word in text.split(separator: " ") {
            if let last = lines.last, indent.count + last.count + word.count < 100 {
                lines[lines.count - 1] += " \(word)"
            } else {
                lines.append(word)
            }
        }
        return lines.joined(separator: "\n" + indent)
    }

    /// Returns what `syncline config print` prints: key, value and origin in columns, secrets hidden.
    package static func table(_ resolved: [ResolvedSetting]) -> String {
        let keys = (resolved.map { $0.definition.key.count }.max() ?? 0) + 2
        let values = (resolved.map { $0.shownText.count }.max() ?? 0) + 2
        return resolved.map { row in
            "\(row.definition.key.padded(to: keys))\(row.shownText.padded(to: values))\(row.origin)\n"
        }.joined()
    }
}

extension String {
    fileprivate func padded(to width: Int) -> String { self + String(repeating: " ", count: max(0, width - count)) }
}
