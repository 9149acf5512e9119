// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclinePrimitives

/// The mode of a secret's file is not judged, because Docker and Kubernetes mount secrets that all can read.
package struct SecretFile: Sendable, Equatable {
    package enum Failure: Error, Equatable {
        case unreadable, notText
    }

    package let path: String

    package init(path: String) { self.path = path }

    package func read() throws(Failure) -> Secret {
        guard let data = try? Data(contentsOf: URL(filePath: path)) else { throw .unreadable }
        guard let bytes = try? TextDecoder.utf8(data), let text = String(validating: bytes, as: UTF8.self) else {
            throw .notText
        }
        // A file that has nothing else may hold a password of Redis that begins with `#`.
        let (whole, lines) = (Secret(text).trimmed, Secret(text).lines)
        guard !lines.isEmpty, lines != whole.filledLines else { return whole }
        return Secret(lines.map(\.revealed).joined(separator: "\n"))
    }
}

extension Secret {
    /// The tokens or keys of a file. Blank lines and comments are left out.
    package var lines: [Secret] { filledLines.filter { !$0.isComment } }

    package var isComment: Bool { revealed.utf8.first == UInt8(ascii: "#") }

    package var filledLines: [Secret] {
        revealed.split(whereSeparator: \.isNewline).map { Secret(String($0)).trimmed }.filter { !$0.revealed.isEmpty }
    }

    var trimmed: Secret {
        var text = revealed.drop(while: \.isWhitespace)
        while text.last?.isWhitespace == true { text.removeLast() }
        return Secret(String(text))
    }
}
