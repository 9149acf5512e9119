// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The messages of a publish. While all are *plain*, which means that they have nothing but a body, they stay in one
/// buffer, in the form that they have in the log: no step on their way then allocates or counts references for each.
package struct MessageList: Sendable {
    /// The plain messages as they are encoded, and where each body lies among these bytes.
    private var frames = ByteWriter()
    private(set) var bodies: [Range<Int>] = []
    /// All messages if one of them is not plain, and otherwise none.
    private(set) var detailed: [PublishMessage] = []

    package init() {}

    package init(_ messages: some Collection<PublishMessage>) {
        guard messages.allSatisfy(\.isPlain) else {
            detailed = Array(messages)
            return
        }
        reserve(messages.count, bodyBytes: messages.reduce(0) { $0 + $1.body.count })
        for message in messages { append(message) }
    }

    var isPlain: Bool { detailed.isEmpty }

    /// What counts against a queue's limit of bytes.
    package var storedBytes: Int {
        bodies.reduce(0) { $0 + $1.count } + detailed.reduce(0) { $0 + $1.storedBytes }
    }

    /// Makes room for so many plain messages.
    package mutating func reserve(_ count: Int, bodyBytes: Int) {
        // A frame has a byte for its fields, and two lengths.
        frames.bytes.reserveCapacity(bodyBytes + count * (1 + 2 * Self.bytes(ofLength: bodyBytes + 6)))
        bodies.reserveCapacity(count)
    }

    package mutating func append(body: UnsafeRawBufferPointer) {
        guard isPlain else { return detailed.append(PublishMessage(body: Array(body))) }
        frames.varint(UInt64(1 + Self.bytes(ofLength: body.count) + body.count))
        frames.u8(0)
        frames.varint(UInt64(body.count))
        frames.bytes.append(contentsOf: body)
        bodies.append(frames.count - body.count..<frames.count)
    }

    package mutating func append(_ message: PublishMessage) {
        guard !isPlain || !message.isPlain else { return message.body.withUnsafeBytes { append(body: $0) } }
        unpack()
        detailed.append(message)
    }

    package mutating func append(contentsOf other: MessageList) {
        guard isPlain, other.isPlain else {
            unpack()
            return detailed.append(contentsOf: other)
        }
        let shift = frames.count
        frames.raw(other.frames.bytes, from: 0, to: other.frames.count)
        for body in other.bodies { bodies.append(body.lowerBound + shift..<body.upperBound + shift) }
    }

    private mutating func unpack() {
        guard !bodies.isEmpty else { return }
        detailed = Array(self)
        (frames, bodies) = (ByteWriter(), [])
    }

    private static func bytes(ofLength length: Int) -> Int { (Int.bitWidth + 6 - (length | 1).leadingZeroBitCount) / 7 }
}

extension MessageList: RandomAccessCollection, MutableCollection {
    package var startIndex: Int { 0 }
    package var endIndex: Int { bodies.count + detailed.count }

    /// A plain message is copied out.
    package subscript(position: Int) -> PublishMessage {
        get { isPlain ? PublishMessage(body: Array(frames.bytes[bodies[position]])) : detailed[position] }
        set {
            unpack()
            detailed[position] = newValue
        }
    }
}

extension MessageList: Equatable, ExpressibleByArrayLiteral {
    package init(arrayLiteral messages: PublishMessage...) { self.init(messages) }

    package static func == (left: MessageList, right: MessageList) -> Bool { left.elementsEqual(right) }
}

extension MessageList: ByteCodable {
    package func encode(into writer: inout ByteWriter) {
        writer.varint(UInt64(count))
        writer.raw(frames.bytes, from: 0, to: frames.count)
        for message in detailed { message.frame(into: &writer) }
    }

    package init(decoding reader: inout ByteReader) throws(DecodingError) {
        var ahead = reader
        if (try? readPlain(&ahead)) == true {
            reader = ahead
        } else {
            // This also says what is wrong with damaged bytes.
            bodies = []
            detailed = try reader.list(limit: DecodeLimit.entries, "messages", PublishMessage.init(framed:))
        }
    }

    /// Returns false at the first message that is not plain.
    private mutating func readPlain(_ reader: inout ByteReader) throws(DecodingError) -> Bool {
        let count = try reader.count(limit: DecodeLimit.entries, "messages")
        let start = reader.offset
        for _ in 0..<count {
            let length = try reader.count(limit: DecodeLimit.body, "message")
            let end = reader.offset + length
            guard try reader.u8() == 0 else { return false }
            let size = try reader.count(limit: DecodeLimit.body, "body")
            try reader.skip(size)
            guard reader.offset == end else { return false }
            if bodies.isEmpty { bodies.reserveCapacity(Swift.min(count, MessageID.perEntry)) }
            bodies.append(end - size - start..<end - start)
        }
        frames.raw(reader.bytes, from: start, to: reader.offset)
        return true
    }
}
