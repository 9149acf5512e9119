// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A message as it stands in the log, still encoded: what a body store keeps and a consumer's node unpacks.
package struct StoredMessage: Sendable, Hashable {
    package let bytes: [UInt8]

    package init(bytes: [UInt8]) { self.bytes = bytes }

    /// - Throws: when the bytes are not those of a message: they were damaged.
    package func unpacked() throws(DecodingError) -> PublishMessage {
        var reader = ByteReader(bytes)
        let message = try PublishMessage(decoding: &reader)
        try reader.expectEnd()
        return message
    }
}

extension StoredMessage: ByteCodable {
    package func encode(into writer: inout ByteWriter) { writer.blob(bytes) }

    package init(decoding reader: inout ByteReader) throws(DecodingError) { bytes = try reader.blob("message") }
}

/// A reader of the messages of an encoded publish, which goes forwards and decodes none: how the log serves bodies.
package struct StoredMessages: Sendable {
    private var reader: ByteReader
    /// Zero when the command is no publish.
    package private(set) var count = 0
    /// The lowest ordinal that can still be read.
    package private(set) var next = 0

    /// - Parameter command: stands before an encoded `QueueCommand`.
    package init(_ command: ByteReader) throws(DecodingError) {
        reader = command
        let tag = try reader.u8()
        guard tag == QueueCommand.publishTag || tag == QueueCommand.transferTag || tag == QueueCommand.restoreTag else {
            return
        }
        _ = try Publish.decodeHead(&reader)
        count = try reader.count(limit: MessageID.perEntry, "messages")
    }

    /// Returns where a message lies among the bytes of the command's reader.
    package mutating func range(of ordinal: Int) throws(DecodingError) -> Range<Int> {
        guard ordinal >= next, ordinal < count else { throw .invalidValue(what: "ordinal") }
        var length = 0
        while next <= ordinal {
            length = try reader.count(limit: DecodeLimit.body, "message")
            try reader.skip(length)
            next += 1
        }
        return reader.offset - length..<reader.offset
    }

    package mutating func message(_ ordinal: Int) throws(DecodingError) -> StoredMessage {
        let range = try range(of: ordinal)
        return StoredMessage(bytes: Array(reader.bytes[range]))
    }
}

extension QueueCommand {
    /// The message of an encoded publish that has this ordinal, without decoding the others. Throws `invalidValue` when
    /// the command is no publish or has fewer messages.
    package static func stored(_ ordinal: Int, decoding reader: inout ByteReader) throws(DecodingError)
        -> StoredMessage
    {
        var messages = try StoredMessages(reader)
        return try messages.message(ordinal)
    }
}
