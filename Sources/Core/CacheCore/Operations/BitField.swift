// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// One step of BITFIELD: an integer somewhere in a string, and what is done with it.
package struct BitField: Sendable, Equatable {
    package enum Action: UInt8, ByteCodable, Sendable { case get, set, add }
    package enum Overflow: UInt8, ByteCodable, Sendable { case wrap, saturate, fail }

    package static let maxSteps = 4_096

    private let isSigned: Bool
    private let width: Int
    private let offset: Int
    package var action = Action.get
    package var number: Int64 = 0
    package var overflow = Overflow.wrap

    /// Returns nil for a width or an offset that Redis does not have.
    package init?(isSigned: Bool, width: Int, offset: Int) {
        guard (1...(isSigned ? 64 : 63)).contains(width), (0..<1 << 32).contains(offset) else { return nil }
        self.isSigned = isSigned
        self.width = width
        self.offset = offset
    }

    /// Returns the length that the writes among the steps give a string at least.
    static func length(for steps: [BitField]) -> Int {
        steps.reduce(0) { $1.action == .get ? $0 : max($0, ($1.offset + $1.width + 7) / 8) }
    }

    /// Bits behind the string's end are zero.
    package func read(from bytes: UnsafeRawBufferPointer) -> Int64 {
        let bits = (offset..<offset + width).reduce(Int64(0)) { bits, place in
            bits << 1 | (place / 8 < bytes.count ? Int64(bytes[place / 8] >> (7 - place % 8) & 1) : 0)
        }
        return isSigned ? (bits << (64 - width)) >> (64 - width) : bits
    }

    func read(from bytes: [UInt8]) -> Int64 { bytes.withUnsafeBytes { read(from: $0) } }

    /// Returns the step's answer, which is nil after an overflow that is to fail.
    func carryOut(on bytes: inout [UInt8]) -> Int64? {
        let old = read(from: bytes)
        guard action != .get else { return old }
        let highest: Int128 = 1 << (isSigned ? width - 1 : width) - 1
        // Redis takes a negative value for an unsigned field as a very large one.
        let exact =
            action == .add
            ? Int128(old) + Int128(number) : isSigned ? Int128(number) : Int128(UInt64(bitPattern: number))
        let nearest = min(max(exact, isSigned ? -highest - 1 : 0), highest)
        guard exact == nearest || overflow != .fail else { return nil }
        let new = overflow == .wrap ? exact : nearest
        for place in offset..<offset + width {
            let mask = UInt8(0x80) >> (place % 8)
            if new >> (offset + width - 1 - place) & 1 == 1 {
                bytes[place / 8] |= mask
            } else {
                bytes[place / 8] &= ~mask
            }
        }
        return action == .set ? old : read(from: bytes)
    }
}

extension BitField: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.put(isSigned, width, offset)
        writer.put(action, number, overflow)
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        guard let field = try BitField(isSigned: reader.read(), width: reader.read(), offset: reader.read()) else {
            throw .invalidValue(what: "bit field")
        }
        self = field
        action = try reader.read()
        number = try reader.read()
        overflow = try reader.read()
    }
}
