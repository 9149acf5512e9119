// SPDX-License-Identifier: Apache-2.0
package import SynclineCollectionCore

/// One atomic change of one key. What it does is `evaluate`, wherever it runs: at the shard's replicas, or in the
/// owner's line when the mode is not logged.
package enum CacheOperation: Sendable, Equatable {
    /// SET and its kin. Answers `done` or `notDone`; with `wantsOld`, `value` with what stood there.
    case set(value: [UInt8], expiry: ExpiryChange, condition: CacheCondition, wantsOld: Bool)
    /// DEL, GETDEL. Answers `count` 0 or 1; with `wantsOld`, `value`.
    case remove(condition: CacheCondition, wantsOld: Bool)
    /// EXPIRE, PERSIST, GETEX. Answers `count` 0 or 1; with `wantsValue`, `value`.
    case expire(ExpiryChange, condition: ExpiryCondition, wantsValue: Bool)
    /// INCR, DECR, INCRBY, DECRBY. Answers `count` with the new number.
    case add(Int64)
    /// INCRBYFLOAT; the addend as it was written. Answers `number` with the new one.
    case addDecimal([UInt8])
    /// APPEND. Answers `count` with the new length.
    case append([UInt8])
    /// SETRANGE. Answers `count` with the new length.
    case setRange(offset: UInt64, [UInt8])
    /// BITFIELD with a write among its steps. Answers `numbers`.
    case bitField([BitField])
    /// PFADD. Answers `count` with 1 if the HyperLogLog is new or has changed.
    case raise([HyperLogLog.Mark])
    /// A command for a hash, set, sorted set, list or stream. Answers `collection`.
    indirect case collection(CollectionOperation)
    /// The replacement of whatever the key has. Answers `done`.
    indirect case setCollection(CollectionValue, expiry: ExpiryChange)
}

package enum ExpiryChange: Sendable, Equatable {
    /// As it is (KEEPTTL).
    case keep
    /// Never (plain SET, PERSIST).
    case never
    /// In so many milliseconds from when the change is carried out; zero or less: at once, which removes the key.
    case after(Int64)
    /// At this date, in milliseconds since 1970, however late the change is carried out. It needs feature level 8.
    /// A negative number is no date, but the `Expiry` of another key with its mark, counted like a span.
    case at(Int64)

    /// The expiry of another key, which has so much time left at that date.
    package init(left: UInt64?, today: @autoclosure () -> UInt64) {
        guard let left else {
            self = .never
            return
        }
        self =
            Expiry.isDate(left)
            ? .at(Expiry.date(after: left, from: Int64(clamping: today()))) : .after(Int64(clamping: left))
    }
}

/// What must hold of the key for a change to be made.
package enum CacheCondition: Sendable, Equatable {
    case always
    /// NX
    case absent
    /// XX
    case present
    /// IFEQ: there is such a value. IFNE: there is none, or another.
    case equals([UInt8])
    case differs([UInt8])
    /// IFVERSION, HTTP If-Match: there is a value, and its version is this. Never met where there is none (RFC 9110
    /// section 13.1.1), whatever version the absent key has.
    case version(CacheVersion)
}

/// NX, XX, GT and LT of EXPIRE. A key without expiry counts as one that never expires.
package enum ExpiryCondition: UInt8, Sendable {
    case always = 0
    case hasNone = 1
    case hasOne = 2
    case greater = 3
    case less = 4
    /// XX with GT or LT: there is one, and it is earlier or later.
    case hasOneAndGreater = 5
    case hasOneAndLess = 6
}

/// What stands under a key when an operation comes.
package struct CacheCurrent: Sendable, Equatable {
    /// Nil: the key is absent.
    package var value: [UInt8]?
    package var version: CacheVersion
    /// The `Expiry` in the clock of `evaluate`'s `now`.
    package var expiresAt: UInt64
    package var collection: CacheCollection?

    package init(value: [UInt8]?, version: CacheVersion, expiresAt: UInt64 = 0, collection: CacheCollection? = nil) {
        self.collection = collection
        self.value = value
        self.version = version
        self.expiresAt = expiresAt
    }
}

/// What an operation makes of a key.
package enum CacheEffect: Sendable, Equatable {
    case none
    case store([UInt8], expiresAt: UInt64)
    indirect case edit(CollectionChange)
    case remove
}

package struct CacheChange: Sendable, Equatable {
    package var answer: CacheAnswer
    package var effect: CacheEffect

    package init(_ answer: CacheAnswer, _ effect: CacheEffect = .none) {
        self.answer = answer
        self.effect = effect
    }
}

package enum CacheAnswer: Sendable, Equatable {
    case done
    /// A condition did not hold; nothing changed.
    case notDone
    case count(Int64)
    /// `wasApplied` tells SET … NX GET with a value from one whose condition held.
    case value([UInt8]?, wasApplied: Bool)
    case number([UInt8])
    case numbers([Int64?])
    indirect case collection(CollectionAnswer, isChange: Bool)
    /// What `get` finds under a key with a collection.
    case stub(CacheCollection)
    case refused(CacheRefusal)
    /// Nothing was done, and the lock has to be checked again with the shard's count for a `FenceWitness`. That is nil
    /// if the key is in another shard than the node thought.
    case fenceUnknown(losses: UInt64?)
}

/// What one operation of several answered, with the key's version after it.
package struct CacheOutcome: Sendable, Equatable {
    package var answer: CacheAnswer
    package var version: CacheVersion

    package init(_ answer: CacheAnswer, _ version: CacheVersion) {
        self.answer = answer
        self.version = version
    }
}

/// Why nothing was done; Redis' own reasons first.
package enum CacheRefusal: UInt8, Error, Sendable, Equatable, CaseIterable {
    /// "value is not an integer or out of range"
    case notInteger = 1
    /// "increment or decrement would overflow"
    case overflow = 2
    /// "value is not a valid float"
    case notFloat = 3
    /// "increment would produce NaN or Infinity"
    case notFinite = 4
    /// "string exceeds maximum allowed size"
    case tooLong = 5
    case keyTooLong = 6
    /// The store holds as much as it may.
    case outOfMemory = 7
    /// The lock's token is not, or is no longer, its current one.
    case fenced = 8
    /// Too much waits to be written back.
    case tooDirty = 9
    /// The backing store (Redis) cannot be reached and the value is nowhere else.
    case backingStoreDown = 10
    case wrongType = 11
    /// An answer for which the message has no room. The node asks again in another way.
    case answerTooLong = 12
    /// An operation on a collection with too many members or bytes.
    case operationTooLong = 13
    /// New members under an encrypted prefix.
    case encrypted = 14
    case notHyperLogLog = 15
    case damagedHyperLogLog = 16
}

/// The bounds of single keys and values; the same on every node.
package enum CacheLimits {
    package static let keyBytes = 4_096
    static var storedKeyBytes: Int { keyBytes + CacheDatabase.markBytes }
    package static let valueBytes = 8 << 20
}
