// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
import SynclineSecrets

/// An error names keys on one line, whatever bytes they have, and no more of them than a person reads.
package enum KeyList {
    package static let maxKeys = 16
    static let maxBytes = 64

    package static func text(_ keys: [CacheKey]) -> String {
        var parts = keys.prefix(maxKeys).map(text)
        if keys.count > maxKeys { parts.append("and \(keys.count - maxKeys) more") }
        return parts.joined(separator: ", ")
    }

    private static func text(_ key: CacheKey) -> String {
        var text = "'"
        for byte in key.name.prefix(maxBytes) {
            switch byte {
            case UInt8(ascii: "'"), UInt8(ascii: "\\"): text += "\\" + String(UnicodeScalar(byte))
            case 0x20...0x7e: text.unicodeScalars.append(UnicodeScalar(byte))
            default: text += "\\x" + [byte].hexadecimal
            }
        }
        return text + (key.name.count > maxBytes ? "…'" : "'")
    }
}
