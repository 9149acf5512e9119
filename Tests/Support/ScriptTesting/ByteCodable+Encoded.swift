// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

extension ByteCodable {
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.put(self)
        return writer.bytes
    }

    package init(encoded: [UInt8]) throws {
        var reader = ByteReader(encoded)
        self = try reader.read()
        try reader.expectEnd()
    }
}
