// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineReplica

package enum FrameType: UInt8, Sendable {
    /// First frame of the side that dialled: `Hello`.
    case hello = 1
    /// First frame of the side that accepted: `HelloReply`.
    case helloReply = 2
    /// Any number of `PeerMessage`s.
    case messages = 3
    /// The only frame of a side that dialled without wanting a link: `DiscoveryRequest`.
    case discovery = 4
    case discoveryAnswer = 5
}

/// The nine bytes before every body on a peer connection: length u32, type u8, CRC-32C u32 of type and body.
package struct FrameHeader: Equatable, Sendable {
    package static let byteCount = 9

    package var type: FrameType
    /// Bytes that follow the header; at most the cap that the header was read with.
    package var bodyBytes: Int
    package var checksum: UInt32
}

/// Frames between nodes. A body holds messages up to its end, so a frame is cut off wherever it is large enough.
package enum PeerFrame {
    /// The length above which a body is refused from its header, before anything is allocated for it.
    package static let defaultMaxFrameBytes = 64 << 20

    /// The size at which `encode` ends a frame, so that a heartbeat does not wait long for the frame ahead of it.
    package static let targetFrameBytes = 256 << 10

    /// Appends as few frames as `targetFrameBytes` allows; none for no messages.
    ///
    /// - Throws: `WireError.frameTooLarge` when one message alone exceeds `maxFrameBytes`; `writer` then ends before
    ///   the frame that would have held it.
    package static func encode(
        _ messages: [PeerMessage],
        into writer: inout ByteWriter,
        maxFrameBytes: Int = defaultMaxFrameBytes
    ) throws(WireError) {
        // Not through the array, which would copy each message.
        let messages = messages.span
        var next = 0
        while next < messages.count {
            let start = begin(.messages, into: &writer)
            repeat {
                let before = writer.count
                messages[next].encode(into: &writer)
                // What fits no more opens the next frame, unless it is alone.
                let body = start + FrameHeader.byteCount
                if writer.count - body > maxFrameBytes, before > body {
                    writer.bytes.removeLast(writer.count - before)
                    break
                }
                next += 1
            } while next < messages.count && writer.count - start < targetFrameBytes
            try finish(.messages, start, into: &writer, maxFrameBytes: maxFrameBytes)
        }
    }

    /// Reads a header at `offset`; nil while fewer than nine bytes are there.
    package static func header(
        _ bytes: [UInt8],
        at offset: Int = 0,
        maxFrameBytes: Int = defaultMaxFrameBytes
    ) throws(WireError) -> FrameHeader? {
        guard offset >= 0, bytes.count >= offset, bytes.count - offset >= FrameHeader.byteCount else { return nil }
        return try bytes.withUnsafeBytes { bytes in
            Result { () throws(WireError) in
                try header(UnsafeRawBufferPointer(rebasing: bytes[offset...]), maxFrameBytes: maxFrameBytes)
            }
        }.get()
    }

    /// - Precondition: There are nine bytes or more.
    package static func header(_ bytes: UnsafeRawBufferPointer, maxFrameBytes: Int) throws(WireError) -> FrameHeader {
        let (length, rawType) = (UInt32(littleEndian: bytes.loadUnaligned(as: UInt32.self)), bytes[4])
        let checksum = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: 5, as: UInt32.self))
        guard UInt64(length) <= UInt64(maxFrameBytes) else {
            throw .frameTooLarge(length: UInt64(length), limit: maxFrameBytes)
        }
        guard let type = FrameType(rawValue: rawType) else { throw .unknownFrameType(rawType) }
        return FrameHeader(type: type, bodyBytes: Int(length), checksum: checksum)
    }

    /// The messages of a body whose header was read before.
    package static func decode(_ header: FrameHeader, body: [UInt8]) throws(WireError) -> [PeerMessage] {
        var messages: [PeerMessage] = []
        try decode(header, body: body, into: &messages)
        return messages
    }

    /// Appends the messages. After an error, some of the frame's may have been appended.
    package static func decode(_ header: FrameHeader, body: [UInt8], into messages: inout [PeerMessage])
        throws(WireError)
    {
        guard header.type == .messages else { throw .unexpectedFrame(header.type) }
        try check(header, body: body)
        var reader = ByteReader(body)
        do throws(DecodingError) {
            while !reader.isAtEnd { messages.append(try PeerMessage(decoding: &reader)) }
        } catch {
            throw .malformed(error)
        }
    }

    /// Starts a frame: leaves room for its header and returns where it begins.
    static func begin(_ type: FrameType, into writer: inout ByteWriter) -> Int {
        let start = writer.count
        writer.u32(0)
        writer.u8(type.rawValue)
        writer.u32(0)
        return start
    }

    /// Fills in the header of the frame that began at `start`; takes the frame back when it is too large.
    static func finish(
        _ type: FrameType,
        _ start: Int,
        into writer: inout ByteWriter,
        maxFrameBytes: Int
    ) throws(WireError) {
        let length = writer.count - start - FrameHeader.byteCount
        guard length <= maxFrameBytes, length <= Int(UInt32.max) else {
            writer.bytes.removeLast(writer.count - start)
            throw .frameTooLarge(length: UInt64(length), limit: maxFrameBytes)
        }
        let body = start + FrameHeader.byteCount
        let checksum = Checksum.crc32c(writer.bytes, from: body, to: writer.count, seed: seed(type))
        writer.patch32(UInt32(length), at: start)
        writer.patch32(checksum, at: start + 5)
    }

    static func check(_ header: FrameHeader, body: [UInt8]) throws(WireError) {
        guard body.count == header.bodyBytes else { throw .malformed(.truncated) }
        let found = Checksum.crc32c(body, seed: seed(header.type))
        guard found == header.checksum else {
            throw .checksumMismatch(expected: header.checksum, found: found)
        }
    }

    private static func seed(_ type: FrameType) -> UInt32 {
        type == .messages ? messagesSeed : Checksum.crc32c([type.rawValue])
    }

    private static let messagesSeed = Checksum.crc32c([FrameType.messages.rawValue])
}
