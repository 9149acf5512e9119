// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclineServices

/// What the answer to a command of the cache looks like.
package enum ReplyShape: Equatable {
    /// The kind of the answer decides its shape.
    case plain
    /// The catalogue says how this command is answered.
    case catalogued(CommandID)
    // Of a read.
    case value
    case length
    /// Both ends are included, and negative ones count from the end.
    case range(Int64, Int64)
    case type
    case encoding, references
    case bit(BitField)
    case bitFields([BitField])
    indirect case bits(BitQuestion)
    /// The estimate of one HyperLogLog, or of several together.
    case estimate
    case usage(keyBytes: Int)
    /// The answer is the time that is left, -1 for a key that never expires, or -2 for no key.
    case timeToLive(isSeconds: Bool)
    /// The answer is the expiry in Unix time, or -1 or -2 as above.
    case expiry(isSeconds: Bool)
    // Of several reads.
    case existing
    // Of a write.
    case isDone
    // Of several writes.
    case sum

    // Of a list of keys.
    case oneKey
    // Of a command for collections.
    case members(MemberShape)

    var needsString: Bool {
        switch self {
        case .value, .length, .range, .bit, .bitFields, .bits: true
        default: false
        }
    }

    /// What it shows of a value, if that is less than all of it.
    package var part: ReadPart? {
        switch self {
        case .type, .timeToLive, .expiry, .existing: .presence
        case .length: .length
        case .bit(let field): .fields([field])
        case .bitFields(let fields): .fields(fields)
        case .range(let start, let end): .range(start, end)
        case .bits(let question): .bits(question)
        default: nil
        }
    }
}
