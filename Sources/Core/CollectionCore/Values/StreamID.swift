// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

package struct StreamID: Sendable, Hashable, Comparable, CustomStringConvertible {
    package let time: UInt64
    package let sequence: UInt64

    package static let zero = StreamID(time: 0, sequence: 0)
    package static let last = StreamID(time: .max, sequence: .max)

    package init(time: UInt64, sequence: UInt64) {
        self.time = time
        self.sequence = sequence
    }

    package init(bytes: Bytes) { self.init(time: bytes.head, sequence: Bytes(rebasing: bytes.dropFirst(8)).head) }

    package var bytes: [UInt8] { time.bigEndianBytes + sequence.bigEndianBytes }
    package var description: String { "\(time)-\(sequence)" }

    package var next: StreamID? {
        guard sequence == .max else { return StreamID(time: time, sequence: sequence + 1) }
        return time == .max ? nil : StreamID(time: time + 1, sequence: 0)
    }

    package var previous: StreamID? {
        guard sequence == 0 else { return StreamID(time: time, sequence: sequence - 1) }
        return time == 0 ? nil : StreamID(time: time - 1, sequence: .max)
    }

    package static func < (left: StreamID, right: StreamID) -> Bool {
        (left.time, left.sequence) < (right.time, right.sequence)
    }
}

extension StreamID: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.put(time, sequence) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        try self.init(time: reader.read(), sequence: reader.read())
    }
}

/// The fields and values of a stream's entry, as one member's value.
package enum StreamFields {
    package static func pack(_ words: ArraySlice<[UInt8]>) -> [UInt8] {
        var writer = ByteWriter(capacity: words.reduce(0) { $0 + $1.count + 1 })
        for word in words { writer.blob(word) }
        return writer.bytes
    }

    package static func unpack(_ value: Bytes) -> [[UInt8]] {
        var reader = ByteReader(Array(value))
        var words: [[UInt8]] = []
        while !reader.isAtEnd, let word = try? reader.blob() { words.append(word) }
        return words
    }
}
