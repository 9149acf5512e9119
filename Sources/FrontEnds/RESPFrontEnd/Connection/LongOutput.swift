// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport
import SynclineRESP
import SynclineScriptCore

/// RESP output that shares its long values, so that they are copied piece by piece when the socket has room for them.
struct LongOutput {
    /// The most output that is copied and sent in one go, which leaves room for the longest value.
    static let copiedBytes = 9 << 20
    /// The length from which sharing a value costs less than copying it.
    static let sharedBytes = 256

    /// Everything but the shared values.
    var writer = RESPWriter()
    /// The output's part of the node's budget.
    var share: Budget.Part?
    /// The shared values, each with its place in the writer's buffer.
    private var values = CircularBuffer<(place: Int, bytes: ArraySlice<UInt8>)>()
    private var valueBytes = 0

    init(version: RESPVersion) { writer.version = version }

    init(_ buffer: ByteBuffer) { writer.buffer = buffer }

    var count: Int { writer.buffer.readableBytes + valueBytes }

    /// Moves up to `limit` bytes from the front to `buffer`, and returns how many they were.
    mutating func move(_ limit: Int, to buffer: inout ByteBuffer) -> Int {
        let total = min(limit, count)
        buffer.reserveCapacity(minimumWritableBytes: total)
        var left = total
        while left > 0 {
            let between = (values.first?.place ?? writer.buffer.writerIndex) - writer.buffer.readerIndex
            if between > 0, let text = writer.buffer.readSlice(length: min(between, left)) {
                left -= buffer.writeImmutableBuffer(text)
            } else if let (place, bytes) = values.popFirst() {
                let moved = buffer.writeBytes(bytes.prefix(left))
                if moved < bytes.count { values.prepend((place, bytes.dropFirst(moved))) }
                (left, valueBytes) = (left - moved, valueBytes - moved)
            }
        }
        return total
    }

    mutating func write(_ reply: ScriptReply) {
        if case .bulk(let bytes) = reply { return bulk(bytes) }
        for element in writer.begin(reply) { write(element) }
    }
}

extension LongOutput: ReplySink {
    mutating func simple(_ text: StaticString) { writer.simple(text) }
    mutating func error(_ message: String) { writer.error(message) }
    mutating func integer(_ value: Int) { writer.integer(value) }
    mutating func null() { writer.null() }
    mutating func array(_ count: Int) { writer.array(count) }

    mutating func bulk(_ bytes: [UInt8]) {
        guard bytes.count >= Self.sharedBytes else { return writer.bulk(bytes) }
        writer.buffer.writeString("$\(bytes.count)\r\n")
        values.append((writer.buffer.writerIndex, bytes[...]))
        valueBytes += bytes.count
        writer.buffer.writeStaticString("\r\n")
    }
}
