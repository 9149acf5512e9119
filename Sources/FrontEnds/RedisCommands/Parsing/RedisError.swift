// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore
package import SynclineCollectionCore
package import SynclineServices

/// The refusal of a command. One that Redis makes too has Redis' own words, because its clients look for them.
///
/// No other begins with ERR, for which PhpRedis merely returns false.
package struct RedisError: Error, Equatable {
    package let line: String

    package init(line: String) { self.line = line }
    package init(_ text: String, code: String = "ERR") { line = "\(code) \(text)" }
    package init(_ refusal: CacheRefusal) { line = Problem(refusal).line }

    package static let syntax = RedisError("syntax error")
    package static let notInteger = RedisError(CacheRefusal.notInteger)
    static let notFloat = RedisError(CacheRefusal.notFloat)
    static let arityInScript = RedisError("Wrong number of args calling Redis command from script")
    static let notPositive = RedisError("value is out of range, must be positive")

    package static func limit(_ text: String) -> Self { Self(text, code: "LIMIT") }
    package static func unsupported(_ text: String) -> Self { Self(text, code: "UNSUPPORTED") }

    package static func arity(_ command: String) -> Self {
        Self("wrong number of arguments for '\(command.lowercased())' command")
    }
}

extension RedisError {
    package init(_ refusal: CollectionRefusal) {
        let limits = CollectionLimits()
        let text =
            switch refusal {
            case .wrongType: "Operation against a key holding the wrong kind of value"
            case .notInteger: "hash value is not an integer"
            case .notFloat: "hash value is not a float"
            case .overflow: "increment or decrement would overflow"
            case .notFinite: "increment would produce NaN or Infinity"
            case .scoreNotNumber: "resulting score is not a number (NaN)"
            case .noKey: "no such key"
            case .noIndex: "index out of range"
            case .idTooLow: "The ID specified in XADD is equal or smaller than the target stream top item"
            case .idsExhausted: "The stream has exhausted the last possible ID, unable to add more items"
            case .memberTooLong: "a member may have \(limits.memberBytes >> 20) MiB, so split it; nothing was done"
            case .collectionTooLarge:
                "a collection may have \(limits.collectionBytes >> 20) MiB, so use several keys; nothing was done"
            case .readTooLong: "a read may return \(limits.readBytes >> 20) MiB, so ask for fewer members"
            case .writeTooLong:
                "a write may return \(limits.writeBytes >> 20) MiB, so do it in parts; nothing was done"
            case .sampleTooLarge:
                "a command may draw \(CollectionLimits.drawnMembers) members, so ask for fewer; nothing was done"
            case .tooMuchToCombine:
                "a command may combine \(CollectionLimits.combinedMembers) members and look up "
                    + "\(CollectionLimits.searchedBytes >> 20) MiB of them, so scan them instead; nothing was done"
            case .tooMuchToMatch: "the pattern takes more than 16 million comparisons, so use a shorter one"
            case .noGroup: "No such consumer group"
            case .groupExists: "Consumer Group name already exists"
            case .idBelowLastEntry: "The ID specified in XSETID is smaller than the target stream top item"
            case .idBelowDeleted: "The ID specified in XSETID is smaller than current max_deleted_entry_id"
            case .fewerAddedThanKept: "The entries_added specified in XSETID is smaller than the target stream length"
            case .noCenter: "could not decode requested zset member"
            case .invalid: "the operation does not suit the type of its collection"
            }
        switch refusal {
        case .wrongType: self.init(text, code: "WRONGTYPE")
        case .noGroup: self.init(text, code: "NOGROUP")
        case .groupExists: self.init(text, code: "BUSYGROUP")
        case _ where refusal.isLimit: self = .limit(text)
        default: self.init(text)
        }
    }
}

extension Problem {
    package static let noDatabase = Problem(
        .unsupported,
        "SELECT was refused, because there are only databases 0 to 15; the cache takes no commands until one of them "
            + "is selected, so nothing was done"
    )
}
