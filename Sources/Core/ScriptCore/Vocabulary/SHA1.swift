// SPDX-License-Identifier: Apache-2.0

/// FIPS 180-4. Redis names scripts by it; no secret depends on it.
package struct SHA1 {
    static let blockSize = 64

    private var state: [UInt32] = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476, 0xc3d2_e1f0]
    private var words = [UInt32](repeating: 0, count: 80)
    private var absorbed = 0

    /// The digest as 40 lower-case digits.
    package static func hexadecimal(_ message: [UInt8]) -> String {
        var hash = SHA1()
        while hash.absorbBlock(of: message) {}
        return String(decoding: hash.finish(message), as: UTF8.self)
    }

    package static func hexadecimal(_ text: String) -> String { hexadecimal(Array(text.utf8)) }

    /// Takes the next whole block of the message, if there is one.
    mutating func absorbBlock(of message: [UInt8]) -> Bool {
        guard message.count - absorbed >= Self.blockSize else { return false }
        absorb(message, from: absorbed)
        absorbed += Self.blockSize
        return true
    }

    mutating func finish(_ message: [UInt8]) -> [UInt8] {
        var rest = Array(message[absorbed...]) + [0x80]
        while rest.count % Self.blockSize != 56 { rest.append(0) }
        let bits = UInt64(message.count) * 8
        for shift in stride(from: 56, through: 0, by: -8) { rest.append(UInt8(truncatingIfNeeded: bits >> shift)) }
        for start in stride(from: 0, to: rest.count, by: Self.blockSize) { absorb(rest, from: start) }

        var digits: [UInt8] = []
        digits.reserveCapacity(40)
        for word in state {
            for shift in stride(from: 28, through: 0, by: -4) {
                let digit = UInt8(word >> shift & 0xf)
                digits.append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") - 10 + digit)
            }
        }
        return digits
    }

    private mutating func absorb(_ bytes: [UInt8], from start: Int) {
        for index in 0..<16 {
            var word: UInt32 = 0
            for place in 0..<4 { word = word << 8 | UInt32(bytes[start + index * 4 + place]) }
            words[index] = word
        }
        for round in 16..<80 {
            words[round] = rotate(words[round - 3] ^ words[round - 8] ^ words[round - 14] ^ words[round - 16], 1)
        }
        var (a, b, c, d, e) = (state[0], state[1], state[2], state[3], state[4])
        for round in 0..<80 {
            let (mixed, constant): (UInt32, UInt32) =
                switch round / 20 {
                case 0: (b & c | ~b & d, 0x5a82_7999)
                case 1: (b ^ c ^ d, 0x6ed9_eba1)
                case 2: (b & c | b & d | c & d, 0x8f1b_bcdc)
                default: (b ^ c ^ d, 0xca62_c1d6)
                }
            let next = rotate(a, 5) &+ mixed &+ e &+ constant &+ words[round]
            (a, b, c, d, e) = (next, a, rotate(b, 30), c, d)
        }
        for (index, value) in [a, b, c, d, e].enumerated() { state[index] &+= value }
    }

    private func rotate(_ value: UInt32, _ places: UInt32) -> UInt32 { value << places | value >> (32 - places) }
}
