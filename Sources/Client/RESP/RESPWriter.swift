// SPDX-License-Identifier: Apache-2.0
package import NIOCore

/// Writes RESP into a buffer: replies in the version the connection speaks, or commands.
/// Types that RESP2 lacks are written as Redis writes them to RESP2 clients.
package struct RESPWriter {
    package var buffer: ByteBuffer
    package var version: RESPVersion

    package init(buffer: ByteBuffer = ByteBuffer(), version: RESPVersion = .two) {
        self.buffer = buffer
        self.version = version
    }

    /// `text` must be one line.
    package mutating func simple(_ text: StaticString) {
        let count = text.utf8CodeUnitCount
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: count + 3) { target in
            target[0] = UInt8(ascii: "+")
            UnsafeMutableRawBufferPointer(rebasing: target[1...]).copyMemory(
                from: .init(start: text.utf8Start, count: count)
            )
            target[count + 1] = 0x0d
            target[count + 2] = 0x0a
            return count + 3
        }
    }

    package mutating func simple(_ text: String) {
        byte("+")
        line(text)
        endLine()
    }

    /// An error whose first word is its code. Line ends inside `message` become blanks: they would break the framing.
    package mutating func error(_ message: String) {
        byte("-")
        line(message)
        endLine()
    }

    package mutating func integer(_ value: Int) { header(":", value) }

    /// Values above 2^63 - 1 do not exist in RESP and are written as that bound.
    package mutating func integer(_ value: UInt64) { integer(Int(clamping: value)) }

    /// Bytes that are RESP already.
    package mutating func written(_ bytes: [UInt8]) { buffer.writeBytes(bytes) }

    package mutating func bulk(_ text: String) {
        header("$", text.utf8.count)
        buffer.writeString(text)
        endLine()
    }

    /// Header, bytes and line end in one look at the buffer: what an answer of one value takes.
    package mutating func bulk(_ bytes: UnsafeRawBufferPointer) {
        buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: bytes.count + 25) { target in
            var position = Self.header(UInt8(ascii: "$"), bytes.count, into: target)
            UnsafeMutableRawBufferPointer(rebasing: target[position..<position + bytes.count])
                .copyMemory(from: bytes)
            position += bytes.count
            target[position] = 0x0d
            target[position + 1] = 0x0a
            return position + 2
        }
    }

    /// Writes a type's character, a number that is not negative and the line's end. Returns their length.
    @inline(__always)
    private static func header(_ type: UInt8, _ value: Int, into target: UnsafeMutableRawBufferPointer) -> Int {
        var end = 2
        var rest = value.magnitude / 10
        while rest > 0 {
            end &+= 1
            rest /= 10
        }
        rest = value.magnitude
        for place in (1..<end).reversed() {
            target[place] = UInt8(truncatingIfNeeded: 0x30 &+ rest % 10)
            rest /= 10
        }
        target[0] = type
        target[end] = 0x0d
        target[end &+ 1] = 0x0a
        return end &+ 2
    }

    package mutating func bulk(_ bytes: [UInt8]) { bytes.withUnsafeBytes { bulk($0) } }

    package mutating func bulk(_ bytes: some Collection<UInt8>) {
        header("$", bytes.count)
        buffer.writeBytes(bytes)
        endLine()
    }

    package mutating func bulk(_ bytes: ByteBuffer) {
        header("$", bytes.readableBytes)
        buffer.writeImmutableBuffer(bytes)
        endLine()
    }

    package mutating func null() {
        buffer.writeStaticString(version == .three ? "_\r\n" : "$-1\r\n")
    }

    /// Begins an array; `count` values must follow.
    package mutating func array(_ count: Int) { header("*", count) }

    /// Begins a set; an array under RESP2.
    package mutating func set(_ count: Int) { header(version == .three ? "~" : "*", count) }

    /// Begins a map of `count` pairs; a flat array under RESP2.
    package mutating func map(_ count: Int) {
        if version == .three { header("%", count) } else { header("*", count * 2) }
    }

    /// Begins a message that answers no command; exists only in RESP3.
    package mutating func push(_ count: Int) { header(version == .three ? ">" : "*", count) }

    package mutating func bool(_ value: Bool) {
        if version == .three {
            buffer.writeStaticString(value ? "#t\r\n" : "#f\r\n")
        } else {
            integer(value ? 1 : 0)
        }
    }

    package mutating func double(digits: [UInt8]) {
        guard version == .three else { return bulk(digits) }
        byte(",")
        buffer.writeBytes(digits)
        endLine()
    }

    /// Text meant for people, as `txt`; a bulk string under RESP2.
    package mutating func verbatim(_ text: String) {
        guard version == .three else { return bulk(text) }
        header("=", text.utf8.count + 4)
        buffer.writeStaticString("txt:")
        buffer.writeString(text)
        endLine()
    }

    /// A command as clients send it.
    package mutating func command(_ arguments: some Collection<String>) {
        array(arguments.count)
        for argument in arguments { bulk(argument) }
    }

    private mutating func byte(_ character: StaticString) { buffer.writeStaticString(character) }

    private mutating func endLine() { buffer.writeInteger(0x0d0a as UInt16) }

    private mutating func header(_ type: StaticString, _ count: Int) {
        guard count < 0 else {
            buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: 22) {
                Self.header(type.utf8Start[0], count, into: $0)
            }
            return
        }
        byte(type)
        buffer.writeString(String(count))
        endLine()
    }

    private mutating func line(_ text: String) {
        if text.utf8.contains(where: { $0 == 0x0d || $0 == 0x0a }) {
            buffer.writeBytes(text.utf8.map { $0 == 0x0d || $0 == 0x0a ? 0x20 : $0 })
        } else {
            buffer.writeString(text)
        }
    }

}
