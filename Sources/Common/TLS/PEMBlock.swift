// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import SynclineSecrets

/// One block of a PEM file. The libraries' readers want lines of 64 characters and little else, which many files lack.
struct PEMBlock {
    let type: Substring
    /// The content, or nil if the block is cut off or has more than base 64.
    let bytes: [UInt8]?

    static func all(in text: String) -> [PEMBlock] {
        let pieces = text.split(separator: "-----BEGIN ", omittingEmptySubsequences: false)
        return zip(pieces, pieces.dropFirst()).compactMap { before, block in
            // A block may be indented or follow another without a line end. Behind anything else it is a comment.
            let line = before.suffix(before.reversed().prefix { !$0.isNewline }.count).drop(while: \.isWhitespace)
            guard line.isEmpty || line.hasPrefix("-----END ") else { return nil }
            let parts = block.split(separator: "-----", maxSplits: 2, omittingEmptySubsequences: false)
            guard parts.count == 3, parts[2].hasPrefix("END ") else { return PEMBlock(type: parts[0], bytes: nil) }
            let digits = Data(parts[1].utf8.filter { $0 > UInt8(ascii: " ") })
            return PEMBlock(type: parts[0], bytes: Data(base64Encoded: digits).map(Array.init))
        }
    }
}

extension Secret {
    /// Leaves out all but ASCII, because the text between the blocks may have any encoding.
    init(pemFile path: String) throws(CertificateError) {
        guard let data = try? Data(contentsOf: URL(filePath: path)) else {
            throw CertificateError("\(path) cannot be read")
        }
        self.init(String(decoding: data.filter { (1...127).contains($0) }, as: UTF8.self))
    }
}
