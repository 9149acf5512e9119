// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineServices

/// RESP written straight into room that was set aside, for answers of many small fields: a `ByteBuffer` costs far more
/// for each write. Types are those of `RESPWriter`, byte for byte.
struct ReplyBytes {
    /// No number, header or message id takes more bytes than this, with its type and its line ends.
    static let numberBytes = 48

    private let room: UnsafeMutableRawBufferPointer
    private var count = 0
    private let isThree: Bool

    /// - Parameter capacity: at least as many bytes as `body` writes.
    @inline(__always)
    static func write(into writer: inout RESPWriter, capacity: Int, _ body: (inout ReplyBytes) -> Void) {
        let isThree = writer.version == .three
        writer.buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: capacity) { room in
            var reply = ReplyBytes(room: room, isThree: isThree)
            body(&reply)
            return reply.count
        }
    }

    mutating func map(_ count: Int) {
        line(isThree ? UInt8(ascii: "%") : UInt8(ascii: "*"), UInt64(isThree ? count : 2 * count))
    }

    mutating func push(_ count: Int) { line(isThree ? UInt8(ascii: ">") : UInt8(ascii: "*"), UInt64(count)) }

    mutating func bulk(_ value: StaticString) {
        bulk(bytes: UnsafeRawBufferPointer(start: value.utf8Start, count: value.utf8CodeUnitCount))
    }

    mutating func bulk(_ value: String) {
        var value = value
        value.withUTF8 { bulk(bytes: UnsafeRawBufferPointer($0)) }
    }

    mutating func bulk(_ value: [UInt8]) { value.withUnsafeBytes { bulk(bytes: $0) } }

    /// Writes its `description`.
    mutating func bulk(_ id: QueueMessageID) {
        let (entry, ordinal, lane) = (id.id.entry.rawValue, UInt64(id.id.ordinal), UInt64(id.lane))
        let length = Self.digits(entry) + 1 + Self.digits(ordinal) + (lane == 0 ? 0 : 1 + Self.digits(lane))
        line(UInt8(ascii: "$"), UInt64(length))
        decimal(entry)
        byte(UInt8(ascii: "-"))
        decimal(ordinal)
        if lane > 0 {
            byte(UInt8(ascii: "-"))
            decimal(lane)
        }
        endLine()
    }

    mutating func pair(_ key: StaticString, _ value: String) {
        bulk(key)
        bulk(value)
    }

    /// Values above 2^63 - 1 do not exist in RESP and are written as that bound.
    mutating func pair(_ key: StaticString, _ value: UInt64) {
        bulk(key)
        line(UInt8(ascii: ":"), min(value, UInt64(Int64.max)))
    }

    mutating func pair(_ key: StaticString, _ value: UInt64?) {
        if let value { return pair(key, value) }
        bulk(key)
        for character in (isThree ? "_" : "$-1").utf8 { byte(character) }
        endLine()
    }

    private mutating func bulk(bytes: UnsafeRawBufferPointer) {
        line(UInt8(ascii: "$"), UInt64(bytes.count))
        take(bytes.count).copyMemory(from: bytes)
        endLine()
    }

    private mutating func line(_ type: UInt8, _ value: UInt64) {
        byte(type)
        decimal(value)
        endLine()
    }

    private mutating func endLine() {
        byte(0x0d)
        byte(0x0a)
    }

    private mutating func byte(_ value: UInt8) { take(1)[0] = value }

    private mutating func decimal(_ value: UInt64) {
        let places = take(Self.digits(value))
        var rest = value
        for place in places.indices.reversed() {
            places[place] = UInt8(truncatingIfNeeded: 0x30 + rest % 10)
            rest /= 10
        }
    }

    private static func digits(_ value: UInt64) -> Int {
        var (count, rest) = (1, value)
        while rest >= 10 { (count, rest) = (count + 1, rest / 10) }
        return count
    }

    @inline(__always)
    private mutating func take(_ size: Int) -> UnsafeMutableRawBufferPointer {
        invariant(size <= room.count - count, "an answer is longer than the room that was set aside for it")
        count += size
        return UnsafeMutableRawBufferPointer(rebasing: room[count - size..<count])
    }

    private init(room: UnsafeMutableRawBufferPointer, isThree: Bool) { (self.room, self.isThree) = (room, isThree) }
}
