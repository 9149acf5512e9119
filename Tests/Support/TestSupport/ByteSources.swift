// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension ByteSource {
    package convenience init(_ bytes: [UInt8], inPiecesOf length: Int = 7) {
        self.init(count: bytes.count) { Array(bytes[$0...].prefix(length)) }
    }

    /// All its bytes, or nil if they cannot be read.
    package var all: [UInt8]? {
        var reader = ByteReader(self)
        return try? reader.raw(count)
    }
}
