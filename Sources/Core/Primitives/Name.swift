// SPDX-License-Identifier: Apache-2.0

/// A name that a client chose: UTF-8 text compared, hashed and ordered by its bytes.
///
/// `String` compares by Unicode canonical equivalence, whose tables change with the Swift version; two replicas
/// built with different toolchains could then disagree whether two names are the same. Bytes cannot disagree.
package struct Name: Sendable, CustomStringConvertible, ExpressibleByStringLiteral {
    package let text: String

    package init(_ text: String) { self.text = text }

    package init(stringLiteral text: String) { self.text = text }

    package var description: String { text }

    package var byteCount: Int { text.utf8.count }
    /// The memory beside the value itself, in which a short name fits.
    package var heapBytes: Int { byteCount < 16 ? 0 : byteCount + 48 }

    /// The number of bytes before the first slash, if there is one.
    package var slashOffset: Int? {
        var text = text
        return text.withUTF8 { $0.firstIndex(of: UInt8(ascii: "/")) }
    }
}

extension Name: Hashable {
    package static func == (left: Name, right: Name) -> Bool {
        guard left.text.utf8.count == right.text.utf8.count else { return false }
        var (left, right) = (left.text, right.text)
        return left.withUTF8 { left in
            right.withUTF8 { right in equal(UnsafeRawBufferPointer(left), UnsafeRawBufferPointer(right)) }
        }
    }

    /// Compares eight bytes at a time. The last word may overlap the one before it.
    private static func equal(_ left: UnsafeRawBufferPointer, _ right: UnsafeRawBufferPointer) -> Bool {
        guard left.count >= 8 else { return left.elementsEqual(right) }
        return stride(from: 0, to: left.count, by: 8).allSatisfy {
            let offset = min($0, left.count - 8)
            return left.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                == right.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
        }
    }

    package func hash(into hasher: inout Hasher) {
        var text = text
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }
}

extension Name: Comparable {
    package static func < (left: Name, right: Name) -> Bool {
        left.text.utf8.lexicographicallyPrecedes(right.text.utf8)
    }
}
