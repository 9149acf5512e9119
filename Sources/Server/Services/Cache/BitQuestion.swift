// SPDX-License-Identifier: Apache-2.0

/// What BITCOUNT or BITPOS asks of a string.
package struct BitQuestion: Sendable, Equatable {
    /// The bit whose first place is wanted, or nil for the number of set bits.
    package let sought: Bool?
    /// Both ends are included, and negative ones count from the string's end.
    package var start = 0
    package var end: Int?
    package var countsBits = false

    package init(sought: Bool?) { self.sought = sought }

    func answer(for value: UnsafeRawBufferPointer?) -> Int {
        guard let value else { return sought == true ? -1 : 0 }
        let unit = countsBits ? 1 : 8
        let length = value.count * 8 / unit
        let first = max(0, start < 0 ? length + start : start)
        let last = min(length - 1, end.map { max(0, $0 < 0 ? length + $0 : $0) } ?? length)
        guard let sought else {
            let isReversed = start < 0 && end ?? 0 < start
            return first > last || isReversed ? 0 : count(in: value, bits: first * unit..<(last + 1) * unit)
        }
        guard first <= last else { return -1 }
        let bits = first * unit..<(last + 1) * unit
        // Without an end, the string counts as followed by zeros.
        return place(of: sought, in: value, bits: bits) ?? (sought || end != nil ? -1 : bits.upperBound)
    }

    private func count(in value: UnsafeRawBufferPointer, bits: Range<Int>) -> Int {
        let first = bits.lowerBound / 8
        let last = (bits.upperBound - 1) / 8
        let before = value[first] & ~(0xff >> (bits.lowerBound % 8))
        let behind = value[last] & 0x7f >> ((bits.upperBound - 1) % 8)
        var count = -before.nonzeroBitCount - behind.nonzeroBitCount
        var place = first
        while place + 3 * blockBytes <= last {
            // Adding three blocks bit by bit leaves two to count, and counting is what takes time.
            let one = value.block(at: place)
            let two = value.block(at: place + blockBytes)
            let three = value.block(at: place + 2 * blockBytes)
            let (ones, twos) = (one ^ two ^ three, one & two | three & (one ^ two))
            count &+= Int(truncatingIfNeeded: (ones.nonzeroBitCount &+ twos.nonzeroBitCount &<< 1).wrappedSum())
            place += 3 * blockBytes
        }
        return value[place...last].reduce(count) { $0 &+ $1.nonzeroBitCount }
    }

    private func place(of bit: Bool, in value: UnsafeRawBufferPointer, bits: Range<Int>) -> Int? {
        let other: UInt8 = bit ? 0 : 0xff
        let last = (bits.upperBound - 1) / 8
        var byte = bits.lowerBound / 8
        var found = (value[byte] ^ other) & 0xff >> (bits.lowerBound % 8)
        while found == 0, byte < last {
            byte += 1
            while byte + blockBytes <= last, value.block(at: byte) == Block(repeating: bit ? 0 : .max) {
                byte += blockBytes
            }
            found = value[byte] ^ other
        }
        let place = byte * 8 + found.leadingZeroBitCount
        return found != 0 && bits.contains(place) ? place : nil
    }
}

private typealias Block = SIMD8<UInt64>
private var blockBytes: Int { MemoryLayout<Block>.size }

extension UnsafeRawBufferPointer {
    @inline(__always) fileprivate func block(at offset: Int) -> Block {
        loadUnaligned(fromByteOffset: offset, as: Block.self)
    }
}
