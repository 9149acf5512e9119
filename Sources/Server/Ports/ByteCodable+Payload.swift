// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The form of the questions and answers between nodes.
extension ByteCodable {
    package var payload: [UInt8] {
        var writer = ByteWriter()
        encode(into: &writer)
        return writer.bytes
    }

    package init?(payload: [UInt8]) {
        var reader = ByteReader(payload)
        do { try self.init(decoding: &reader) } catch { return nil }
    }
}
