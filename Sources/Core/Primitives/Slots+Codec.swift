// SPDX-License-Identifier: Apache-2.0

extension ByteWriter {
    /// Slots are written plus one, so that "none" is zero.
    package mutating func slot(_ slot: Slot) { varint(UInt64(UInt32(bitPattern: slot &+ 1))) }

    package mutating func table<Record: ByteCodable>(_ table: Slots<Record>) { table.encode(into: &self) }
}

extension ByteReader {
    package mutating func slot() throws(DecodingError) -> Slot {
        Slot(try count(limit: Int(Slot.max), "slot")) - 1
    }

    package mutating func table<Record: SlotRecord & ByteCodable>(_ what: String) throws(DecodingError) -> Slots<Record>
    {
        try Slots(decoding: &self, what: what)
    }
}
