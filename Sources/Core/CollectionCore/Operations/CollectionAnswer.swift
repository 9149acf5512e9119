// SPDX-License-Identifier: Apache-2.0

package enum CollectionAnswer: Sendable, Equatable {
    /// The lack of the key or the member, or a condition that did not hold.
    case nothing
    case done
    case count(Int)
    case counts([Int])
    case values([[UInt8]?])
    case members(Members)
    case page(Members, next: UInt64)
    case rank(Int, Score)
    case id(StreamID)
    /// What XAUTOCLAIM has claimed, where it would go on, and the pending entries that the stream no longer has.
    indirect case claimed(Members, next: StreamID, deleted: [StreamID])
    indirect case report(StreamReport)
    case refused(CollectionRefusal)

    package var bytes: Int {
        switch self {
        case .counts(let counts): 8 * counts.count
        case .values(let values): values.reduce(0) { $0 + 1 + ($1?.count ?? 0) }
        case .members(let members), .page(let members, _): members.bytes
        case .claimed(let entries, _, let deleted): entries.bytes + 16 * deleted.count
        case .report(let report): report.bytes
        case .nothing, .done, .count, .rank, .id, .refused: 0
        }
    }
}

/// Why an operation has changed nothing.
package enum CollectionRefusal: UInt8, Error, Sendable, CaseIterable {
    case wrongType = 1
    case notInteger = 2
    case notFloat = 3
    case overflow = 4
    case notFinite = 5
    case scoreNotNumber = 6
    case noKey = 7
    case noIndex = 8
    case idTooLow = 9
    case idsExhausted = 10
    case memberTooLong = 11
    case collectionTooLarge = 12
    case readTooLong = 13
    case writeTooLong = 14
    case sampleTooLarge = 15
    /// An operation that no command makes.
    case invalid = 16
    case tooMuchToCombine = 17
    case tooMuchToMatch = 18
    case noGroup = 19
    case groupExists = 20
    /// The three refusals of XSETID.
    case idBelowLastEntry = 21
    case idBelowDeleted = 22
    case fewerAddedThanKept = 23
    /// The member around which a search is to be made is not there.
    case noCenter = 24

    /// Whether Redis would have carried the operation out.
    package var isLimit: Bool {
        switch self {
        case .memberTooLong, .collectionTooLarge, .readTooLong, .writeTooLong, .sampleTooLarge, .tooMuchToCombine,
            .tooMuchToMatch:
            true
        default: false
        }
    }

    /// Whether a `CollectionProgram` can do what one operation was refused.
    package var needsProgram: Bool { self == .writeTooLong || self == .sampleTooLarge }
}

/// Bounds that must be the same on every node.
package struct CollectionLimits: Sendable {
    /// The size up to which a scan has one page.
    static let smallMembers = 256
    static let smallBytes = 16 << 10
    static let pageMembers = 10_000
    static let pageBytes = 1 << 20
    /// The lower bits of a cursor that no page needs. Without them it has 14 digits, which Lua's `tostring` keeps.
    package static let spareCursorBits: UInt64 = 6
    /// The most members that one entry of the log names or draws, so that it does not hold up its loop.
    package static let handledMembers = 8_192
    /// The number of pushed elements that count as one of those, because they need no search.
    package static let pushesPerMember = 4
    /// The most members that one command combines, and that it draws at random.
    package static let combinedMembers = 2 << 20
    package static let drawnMembers = 1 << 20
    /// The most members of a pop that is taken to fit the answer of one entry.
    package static let shortPopMembers = 255
    /// The most bytes of names that one command looks up, since each source hashes them anew.
    package static let searchedBytes = 256 << 20
    /// The most comparisons of bytes for the pattern of one page.
    static let matchSteps = 16 << 20

    /// The length of a member's name and value together.
    package var memberBytes = 8 << 20
    package var collectionBytes = 512 << 20
    package var readBytes = 128 << 20
    /// The length of a write's answer, and of what one entry stores. The longest member fits.
    package var writeBytes = 8 << 20 + 1 << 10
    /// The members that a long command handles at a time.
    package var batchMembers = 1_024

    package init() {}

    /// The limits for applying an entry of the log, which must stay those of the earlier releases.
    package static var logged: CollectionLimits {
        var limits = CollectionLimits()
        limits.readBytes = 64 << 20
        return limits
    }
}
