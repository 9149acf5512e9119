// SPDX-License-Identifier: Apache-2.0
package import NIOCore

/// One command as it arrived: a slice of the connection's input and where in it each argument lies.
/// Nothing is copied and no `String` is made until somebody asks for one.
package struct RESPCommand: Sendable, Equatable {
    package struct Slot: Sendable, Equatable {
        package var offset: Int
        package var count: Int

        package init(offset: Int, count: Int) {
            self.offset = offset
            self.count = count
        }
    }

    package let buffer: ByteBuffer
    /// One per argument, the command's name first; never empty. Offsets count from `buffer.readerIndex`.
    package let slots: [Slot]
    /// The limit that the command exceeds. It was read to its end, and only its name was kept, if that.
    package let refusal: RESPError?

    package init(buffer: ByteBuffer, slots: [Slot]) {
        self.buffer = buffer
        self.slots = slots
        refusal = nil
    }

    init(_ name: [UInt8], refused refusal: RESPError) {
        buffer = ByteBuffer(bytes: name)
        slots = [Slot(offset: 0, count: name.count)]
        self.refusal = refusal
    }

    /// Arguments, the name included.
    package var count: Int { slots.count }

    /// Lends the arguments' bytes for the length of `body`.
    @inlinable
    package func withArguments<Value, Failure: Error>(
        _ body: (RESPArguments) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let result: Result<Value, Failure> = buffer.withUnsafeReadableBytes { bytes in
            do throws(Failure) {
                return .success(try body(RESPArguments(bytes: bytes, slots: slots)))
            } catch {
                return .failure(error)
            }
        }
        return try result.get()
    }

    /// The argument as text, with U+FFFD for bytes that are not UTF-8.
    package func text(_ index: Int) -> String {
        withArguments { arguments in String(decoding: arguments[index], as: UTF8.self) }
    }

    /// All arguments as bytes; for tests and slow paths.
    package var arguments: [[UInt8]] {
        withArguments { arguments in (0..<arguments.count).map { [UInt8](arguments[$0]) } }
    }
}

/// The arguments of a command while their bytes are lent; must not outlive the call that lent them.
package struct RESPArguments {
    @usableFromInline package let bytes: UnsafeRawBufferPointer
    @usableFromInline package let slots: [RESPCommand.Slot]

    @usableFromInline
    package init(bytes: UnsafeRawBufferPointer, slots: [RESPCommand.Slot]) {
        self.bytes = bytes
        self.slots = slots
    }

    @inlinable package var count: Int { slots.count }

    @inlinable
    package subscript(index: Int) -> UnsafeRawBufferPointer {
        let slot = slots[index]
        return UnsafeRawBufferPointer(rebasing: bytes[slot.offset..<slot.offset + slot.count])
    }
}

extension UnsafeRawBufferPointer {
    /// Compares with an upper-case ASCII word, ignoring the case of the bytes.
    package func isOption(_ word: StaticString) -> Bool {
        guard count == word.utf8CodeUnitCount else { return false }
        let expected = UnsafeRawBufferPointer(start: word.utf8Start, count: word.utf8CodeUnitCount)
        for index in indices {
            let byte = self[index]
            if (byte >= 0x61 && byte <= 0x7a ? byte &- 0x20 : byte) != expected[index] { return false }
        }
        return true
    }
}
