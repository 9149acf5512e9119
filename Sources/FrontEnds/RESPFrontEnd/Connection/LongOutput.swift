// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCollectionCore
import SynclineLoopSupport
import SynclineRESP
import SynclineRedisCommands
import SynclineScriptCore
import SynclineServices

/// RESP output that shares its long values, so that they are copied piece by piece when the socket has room for them.
struct LongOutput {
    private enum Shared {
        case bytes(ArraySlice<UInt8>)
        case members(MemberElements)
    }

    /// The most members that are written for one piece.
    private static let pieceMembers = 16_384
    /// The most output that is copied and sent in one go, which leaves room for the longest value.
    static let copiedBytes = 9 << 20
    /// The length from which sharing a value costs less than copying it.
    static let sharedBytes = 256

    /// Everything but the shared values.
    var writer = RESPWriter()
    /// The output's part of the node's budget.
    var share: Budget.Part?
    /// The command to which the time for its pieces is added.
    var charge: CommandCharge?
    /// The shared values, each with its place in the writer's buffer.
    private var values = CircularBuffer<(place: Int, shared: Shared)>()
    private var valueBytes = 0

    init(version: RESPVersion) { writer.version = version }

    init(_ buffer: ByteBuffer) { writer.buffer = buffer }

    /// The bytes, with an estimate for the members that are not written yet.
    var count: Int { writer.buffer.readableBytes + valueBytes }

    /// Moves about `limit` bytes from the front to `buffer`, and returns how many they were.
    mutating func move(_ limit: Int, to buffer: inout ByteBuffer) -> Int {
        buffer.reserveCapacity(minimumWritableBytes: min(limit, count))
        var left = limit
        while left > 0, count > 0 {
            let between = (values.first?.place ?? writer.buffer.writerIndex) - writer.buffer.readerIndex
            if between > 0, let text = writer.buffer.readSlice(length: min(between, left)) {
                left -= buffer.writeImmutableBuffer(text)
                continue
            }
            switch values.removeFirst() {
            case (let place, .bytes(let bytes)):
                let moved = buffer.writeBytes(bytes.prefix(left))
                if moved < bytes.count { values.prepend((place, .bytes(bytes.dropFirst(moved)))) }
                left -= moved
                valueBytes -= moved
            case (let place, .members(var rest)):
                var first = rest
                first.members = rest.members.takeFirst(Self.pieceMembers, maxBytes: left)
                if rest.members.count > 0 { values.prepend((place, .members(rest))) }
                var piece = RESPWriter(version: writer.version)
                piece.elements(first)
                left -= buffer.writeImmutableBuffer(piece.buffer)
                valueBytes -= first.members.weight
                if limit != .max { return limit - left }
            }
        }
        return limit - left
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
    mutating func set(_ count: Int) { writer.set(count) }
    mutating func map(_ count: Int) { writer.map(count) }
    mutating func nullArray() { writer.nullArray() }
    mutating func double(digits: [UInt8]) { writer.double(digits: digits) }
    mutating func bulk(_ bytes: UnsafeRawBufferPointer) { writer.bulk(bytes) }
    var isRESP3: Bool { writer.isRESP3 }

    mutating func elements(_ elements: MemberElements) {
        guard elements.members.weight >= RequestBudget.unit else { return writer.elements(elements) }
        values.append((writer.buffer.writerIndex, .members(elements)))
        valueBytes += elements.members.weight
    }

    mutating func bulk(_ bytes: [UInt8]) {
        guard bytes.count >= Self.sharedBytes else { return writer.bulk(bytes) }
        writer.buffer.writeString("$\(bytes.count)\r\n")
        values.append((writer.buffer.writerIndex, .bytes(bytes[...])))
        valueBytes += bytes.count
        writer.buffer.writeStaticString("\r\n")
    }
}
