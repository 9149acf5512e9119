// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The counts of the keys of one database, in one shard or in several.
package struct KeyFigures: FieldList, Sendable, Equatable {
    package static let vacant = KeyFigures()

    package var count: UInt64
    /// The number of keys that expire, and the milliseconds that they have left on average.
    package private(set) var expiring: UInt64
    package private(set) var meanLife: UInt64

    package init(count: UInt64 = 0, expiring: UInt64 = 0, meanLife: UInt64 = 0) {
        self.count = count
        self.expiring = expiring
        self.meanLife = meanLife
    }

    package init(_ held: StoreFigures, stamp: UInt64) {
        let meanExpiry = UInt64(clamping: held.expirySum / UInt128(max(1, held.expiringCount)))
        self.init(
            count: UInt64(held.count),
            expiring: UInt64(held.expiringCount),
            meanLife: max(meanExpiry, stamp) - stamp
        )
    }

    package mutating func add(_ other: KeyFigures) {
        let life = UInt128(meanLife) * UInt128(expiring) &+ UInt128(other.meanLife) * UInt128(other.expiring)
        count &+= other.count
        expiring &+= other.expiring
        meanLife = UInt64(clamping: life / UInt128(max(1, expiring)))
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&count)
        try coder.field(&expiring)
        try coder.field(&meanLife)
    }
}
