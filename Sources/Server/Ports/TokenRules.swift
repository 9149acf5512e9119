// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
package import SynclineSecrets

/// What a secret must be like to serve as a token.
package enum TokenRules {
    package static let shortestSecret: Int = 32
    private static let longestSecret: Int = 1_024

    /// Returns why the value of `admin-token` cannot be used.
    package static func flaw(ofAdminTokens secret: Secret, mayBeWeak: Bool) -> String? {
        guard (1...Principal.maxTokens).contains(secret.lines.count) else {
            return "it must have one or two lines that do not begin with #"
        }
        guard !mayBeWeak else {
            return secret.lines.allSatisfy { $0.revealed.utf8.count <= longestSecret }
                ? nil : "a token has at most \(longestSecret) bytes"
        }
        return secret.lines.lazy.compactMap(flaw(ofToken:)).first
    }

    package static func flaw(ofToken token: Secret) -> String? {
        guard !token.isComment else { return "a token does not begin with #, which makes it a comment in a file" }
        let bytes = token.revealed.utf8
        let isPrintable = bytes.allSatisfy { $0 > 0x20 && $0 < 0x7f }
        if isPrintable, (shortestSecret...longestSecret).contains(bytes.count) { return nil }
        return "a token has \(shortestSecret) to \(longestSecret) ASCII characters and no blanks"
    }
}

extension String {
    /// The word as an error may repeat it: only if it is too short for a token, since clients log errors.
    package var unlessToken: String { utf8.count < TokenRules.shortestSecret ? self : "(hidden)" }
}
