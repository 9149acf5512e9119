// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials

extension Settings {
    /// A node makes its folder, so a misread path would put the data beside the volume that was meant for it. Every
    /// other path must exist. A folder that is there already may hold a node's data, however odd its name is.
    func folderProblems(_ sources: SettingsSources) -> [SettingProblem] {
        resolved.compactMap { row in
            guard ["data-dir", "data-pool"].contains(row.definition.key), values.isWritten(row.definition.key),
                let path = row.text, Self.looksMisread(path) || sources.doubts(row),
                !FileManager.default.fileExists(atPath: path)
            else { return nil }
            return SettingProblem(
                sources.subject(row.definition, row.origin),
                "the node would make the folder `\(path)`, with every quote, blank and other sign in that name",
                "write one path and nothing else, without ~ and variables; or make the folder yourself if you mean it"
            )
        }
    }

    private static func looksMisread(_ path: String) -> Bool {
        guard let first = path.first, let last = path.last, path == path.trimmingSpaces else { return true }
        return "\"'`“‘[{(<~$=".contains(first) || "\"'`”’;,".contains(last)
            || ["${", ";", ",/", ", /"].contains { path.contains($0) }
    }
}
