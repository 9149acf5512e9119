// SPDX-License-Identifier: Apache-2.0

/// What BITCOUNT or BITPOS asks of a string.
package struct BitQuestion: Equatable {
    /// The bit whose first place is wanted, or nil for the number of set bits.
    var sought: Bool?
    /// Both ends are included, and negative ones count from the string's end.
    var start = 0
    var end: Int?
    var countsBits = false

    func answer(for value: [UInt8]?) -> Int {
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

    private func count(in value: [UInt8], bits: Range<Int>) -> Int {
        let first = bits.lowerBound / 8
        let last = (bits.upperBound - 1) / 8
        let before = value[first] & ~(0xff >> (bits.lowerBound % 8))
        let behind = value[last] & 0x7f >> ((bits.upperBound - 1) % 8)
        return value[first...last].reduce(0) { $0 &+ $1.nonzeroBitCount } - before.nonzeroBitCount
            - behind.nonzeroBitCount
    }

    private func place(of bit: Bool, in value: [UInt8], bits: Range<Int>) -> Int? {
        let other: UInt8 = bit ? 0 : 0xff
        let first = bits.lowerBound / 8
        let head = (value[first] ^ other) & 0xff >> (bits.lowerBound % 8)
        let byte = head != 0 ? first : value[first...(bits.upperBound - 1) / 8].dropFirst().firstIndex { $0 != other }
        guard let byte else { return nil }
        let place = byte * 8 + (head != 0 ? head : value[byte] ^ other).leadingZeroBitCount
        return bits.contains(place) ? place : nil
    }
}
