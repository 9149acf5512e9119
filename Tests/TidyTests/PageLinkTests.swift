// SPDX-License-Identifier: Apache-2.0
import Foundation
import Testing

@Suite("Links in the pages")
struct PageLinkTests {
    private let tree = SourceTree.shared
    private var pages: [SourceFile] { tree.files.filter { $0.path.hasSuffix(".md") } }

    @Test("every relative link leads to a file, and every anchor to a heading")
    func links() {
        #expect(!pages.isEmpty)
        for page in pages {
            let broken = brokenLinks(in: page)
            #expect(broken.isEmpty, "\(page.path) has broken links: \(broken)")
        }
    }

    @Test("the README's table names every page")
    func table() throws {
        let readme = try #require(pages.first { $0.path == "README.md" })
        let named = readme.lines.filter { $0.hasPrefix("| [") }.flatMap(targets)
        let missing = pages.map(\.path).filter { path in
            let isPage = path.hasPrefix("docs/") || path.hasPrefix("deploy/") || !path.contains("/")
            return isPage && path != readme.path && !named.contains(path)
        }
        #expect(missing.isEmpty, "the table of README.md lacks \(missing)")
    }

    @Test("missing files and headings are found, and code is not mistaken for either")
    func wrongPage() {
        let text = """
            ## The `LOCK.INFO` command, step-by-step
            [a](#the-lockinfo-command-step-by-step) [b](../README.md#syncline) [c](https://example.org) `[d](code)`
            [e](MISSING.md) [f](../README.md#missing) [g](#comment)
            ```sh
            # comment
            [h](code)
            ```
            """
        let broken = brokenLinks(in: SourceFile(path: "docs/WRONG.md", text: text))
        #expect(broken == ["MISSING.md", "../README.md#missing", "#comment"])
    }

    private func brokenLinks(in page: SourceFile) -> [String] {
        let folder = tree.root.appendingPathComponent(page.path).deletingLastPathComponent()
        return prose(of: page).flatMap(targets).filter { target in
            let parts = target.components(separatedBy: "#")
            let file = folder.appendingPathComponent(parts[0]).standardized.path
            guard parts.count > 1 else { return !FileManager.default.fileExists(atPath: file) }
            let linked = parts[0].isEmpty ? page : pages.first { tree.root.path + "/" + $0.path == file }
            return linked.map(anchors)?.contains(parts[1]) != true
        }
    }

    /// Returns the lines outside fenced code.
    private func prose(of page: SourceFile) -> [Substring] {
        var isCode = false
        return page.lines.filter { line in
            if line.hasPrefix("```") { isCode.toggle() }
            return !isCode
        }
    }

    /// Returns the targets of the line's relative links.
    private func targets(in line: Substring) -> [String] {
        guard line.contains("](") else { return [] }
        return line.matches(of: #/`[^`]*`|\]\(([^):]+)\)/#).compactMap { match in match.output.1.map { String($0) } }
    }

    /// Derives anchors from headings as GitHub does, which numbers those that repeat.
    private func anchors(of page: SourceFile) -> [String] {
        var seen: [String] = []
        return prose(of: page).filter { $0.hasPrefix("#") }.map { heading in
            let title = heading.drop { $0 == "#" || $0 == " " }.lowercased()
            let anchor = title.filter { $0.isLetter || $0.isNumber || " -_".contains($0) }.replacing(" ", with: "-")
            let earlier = seen.count { $0 == anchor }
            seen.append(anchor)
            return earlier == 0 ? anchor : "\(anchor)-\(earlier)"
        }
    }
}
