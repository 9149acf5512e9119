// SPDX-License-Identifier: Apache-2.0

/// The number of a sorted set's member, in a form whose bytes sort as the numbers do.
package struct Score: Sendable, Equatable {
    private let bits: UInt64

    package static let zero = Score(bytes: [0x80])

    /// Returns nil for NaN. Minus zero becomes zero.
    package init?(_ number: Double) {
        guard !number.isNaN else { return nil }
        bits = number < 0 ? ~number.bitPattern : number.bitPattern | 1 << 63
    }

    package init(bytes: Bytes) { bits = bytes.head }

    package init(bytes: [UInt8]) { bits = bytes.withUnsafeBytes { $0.head } }

    package var number: Double { Double(bitPattern: bits >> 63 == 0 ? ~bits : bits ^ 1 << 63) }

    package var bytes: [UInt8] { bits.bigEndianBytes }

    /// The key that follows all members with this score.
    package var end: [UInt8] { (bits &+ 1).bigEndianBytes }

    static func isValid(_ bytes: [UInt8]) -> Bool {
        bytes.count == 8 && Score(Score(bytes: bytes).number) == Score(bytes: bytes)
    }
}
