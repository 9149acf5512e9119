// SPDX-License-Identifier: Apache-2.0

extension Sequence<UInt8> {
    /// Each byte becomes two lower-case digits.
    package var hexadecimal: String { Array(self).hexadecimal }
}

extension [UInt8] {
    /// The same without generic code, for the digests that every SQS message needs.
    package var hexadecimal: String {
        String(unsafeUninitializedCapacity: 2 * count) { text in
            func digit(_ value: UInt8) -> UInt8 { value + (value < 10 ? 0x30 : 0x57) }
            for (place, byte) in enumerated() {
                (text[2 * place], text[2 * place + 1]) = (digit(byte >> 4), digit(byte & 15))
            }
            return 2 * count
        }
    }
}

extension Secret {
    /// The 32 bytes of a key, or nil unless it is written as 64 hexadecimal digits.
    var keyBytes: [UInt8]? {
        let digits = revealed.utf8.compactMap { Character(Unicode.Scalar($0)).hexDigitValue.map { UInt8($0) } }
        guard revealed.utf8.count == 64, digits.count == 64 else { return nil }
        return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
    }
}
