// SPDX-License-Identifier: Apache-2.0

/// A reader of commands with two arguments that follow each other and differ only in the last, such as
/// `QUEUE.PUBLISH orders body`. Like `RESPPlainCommand`, it leaves to the parser all that it does not recognise.
package struct RESPRun {
    private static let arrayHead: StaticString = "*3\r\n"

    private let bytes: UnsafeRawBufferPointer
    private let limits: RESPLimits
    /// Where the commands' name and their first argument stand in the input.
    package let name: Range<Int>
    package let subject: Range<Int>
    /// The end of the commands that were taken.
    package private(set) var end = 0
    package private(set) var count = 0

    /// - Parameter bytes: the input, which begins with a command.
    package init?(_ bytes: UnsafeRawBufferPointer, _ limits: RESPLimits) {
        let size = Self.arrayHead.utf8CodeUnitCount
        guard limits.arguments >= 3, bytes.count > size,
            bytes.loadUnaligned(as: UInt32.self)
                == UnsafeRawPointer(Self.arrayHead.utf8Start).loadUnaligned(as: UInt32.self),
            let name = RESPPlainCommand.bulk(bytes, after: 0..<size - 2, limits),
            let subject = RESPPlainCommand.bulk(bytes, after: name, limits)
        else { return nil }
        (self.bytes, self.limits, self.name, self.subject) = (bytes, limits, name, subject)
    }

    /// Takes commands while they are whole and `isTaken` accepts their last argument.
    ///
    /// - Parameter maxBytes: no command is taken that ends beyond this.
    package mutating func take(maxCount: Int, maxBytes: Int, while isTaken: (UnsafeRawBufferPointer) -> Bool) {
        while count < maxCount, repeatsHead,
            let last = RESPPlainCommand.bulk(bytes, after: end..<end + subject.upperBound, limits),
            last.upperBound + 2 <= min(maxBytes, end + min(maxBytes, limits.commandBytes)),
            isTaken(UnsafeRawBufferPointer(rebasing: bytes[last]))
        {
            end = last.upperBound + 2
            count += 1
        }
    }

    /// Whether the input goes on with the same bytes as the first command has before its last argument.
    private var repeatsHead: Bool {
        let size = subject.upperBound + 2
        guard bytes.count - end >= size else { return false }
        func isSame(at offset: Int) -> Bool {
            bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                == bytes.loadUnaligned(fromByteOffset: end + offset, as: UInt64.self)
        }
        // The head has at least 16 bytes, and its last word may overlap the one before.
        return stride(from: 0, to: size - 8, by: 8).allSatisfy(isSame) && isSame(at: size - 8)
    }
}
