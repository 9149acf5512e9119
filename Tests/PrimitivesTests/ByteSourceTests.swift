// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineTestSupport
import Testing

@Suite("Reading from a source")
struct ByteSourceTests {
    @Test("values may span pieces, and what has been read is forgotten", arguments: [1, 7, 100])
    func pieces(length: Int) throws {
        var writer = ByteWriter()
        for number in 0..<200 as Range<UInt64> { writer.put(number << 30, Fixed(number), "text \(number)") }
        var reader = ByteReader(ByteSource(writer.bytes, inPiecesOf: length))
        #expect(reader.remaining == writer.count)
        for number in 0..<200 as Range<UInt64> {
            #expect(try (reader.varint(), reader.u64(), reader.text()) == (number << 30, number, "text \(number)"))
            reader.release()
            #expect(reader.bytes.count <= 2 * length + 60)
        }
        try reader.expectEnd()
        #expect(throws: DecodingError.truncated) { try reader.u8() }
    }
}
