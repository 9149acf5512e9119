// SPDX-License-Identifier: Apache-2.0

/// The lines of `sqs-key`, by which a token's digest yields credentials for AWS Signature Version 4.
package final class SQSKeys: Sendable, CustomReflectable {
    package static let flaw = "it must have one or two lines of 64 hexadecimal digits"
    private static let idPrefix = "SYNC"

    private let keys: [[UInt8]]

    package init?(_ text: Secret) {
        keys = text.lines.compactMap(\.keyBytes)
        guard (1...2).contains(keys.count), keys.count == text.lines.count else { return nil }
    }

    package var customMirror: Mirror { Mirror(self, children: []) }

    /// Returns a secret access key for each line. The first is the one to issue.
    package func secrets(of digest: [UInt8]) -> [Secret] {
        keys.map { Secret(Cryptography.hmac(digest, key: $0).prefix(20).hexadecimal) }
    }

    /// Returns the access key id, which is no secret.
    package static func id(of digest: [UInt8]) -> String { idPrefix + digest.prefix(8).hexadecimal.uppercased() }

    /// Returns the number that the digest's id spells.
    package static func number(of digest: [UInt8]) -> UInt64 { digest.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }

    /// Returns nil for an id of another form.
    package static func number(ofID id: Substring) -> UInt64? {
        guard id.utf8.count == 20, id.utf8.starts(with: idPrefix.utf8) else { return nil }
        return UInt64(Substring(id.utf8.suffix(16)), radix: 16)
    }
}
