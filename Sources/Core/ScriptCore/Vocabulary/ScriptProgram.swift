// SPDX-License-Identifier: Apache-2.0

/// A compiled script. It never changes, so any number of runs on any threads may share it.
package final class ScriptProgram: Sendable {
    /// Only the first has a meaning here.
    private static let flags = ["no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"]

    /// The name of the script: the SHA-1 of its text as 40 lower-case digits.
    package let sha: String
    /// Whether the header has the flag `no-writes`.
    package let isReadOnly: Bool
    /// Whether the text begins with `#!lua`. Redis refuses such a script in `EVAL_RO` unless it has `no-writes`.
    package let hasHeader: Bool
    /// About how many bytes the program takes.
    package var byteCount: Int { chunk.byteCount }
    let chunk: SharedChunk

    package init(source: [UInt8]) throws(ScriptError) {
        hasHeader = source.starts(with: "#!".utf8)
        guard let start = hasHeader ? source.firstIndex(of: UInt8(ascii: "\n")) : 0 else {
            throw ScriptError(message: "ERR Invalid script shebang")
        }
        isReadOnly = hasHeader ? try Self.flags(inHeader: source[..<start].line).contains("no-writes") : false
        do {
            chunk = try Compiler.compile(source, from: start, origin: "@user_script")
        } catch {
            let code = source.count > ScriptLimits.source ? "LIMIT" : "ERR"
            throw ScriptError(
                message: "\(code) Error compiling script (new function): \(Array(error.message.utf8).line)"
            )
        }
        sha = SHA1.hexadecimal(source)
    }

    private static func flags(inHeader header: String) throws(ScriptError) -> [String] {
        let words = header.split { $0 == " " || $0 == "\t" }
        guard words.first == "#!lua" else {
            throw ScriptError(message: "ERR Unexpected engine in script shebang: \(words.first ?? "")")
        }
        var found: [String] = []
        for word in words.dropFirst() {
            guard word.hasPrefix("flags=") else {
                throw ScriptError(message: "ERR Unknown lua shebang option: \(word)")
            }
            found += word.dropFirst("flags=".count).split(separator: ",").map(String.init)
        }
        if let unknown = found.first(where: { !flags.contains($0) }) {
            throw ScriptError(message: "ERR Unexpected flag in script shebang: \(unknown)")
        }
        return found
    }
}
