// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import Testing

@Suite("Plain messages in one buffer")
struct MessageListTests {
    /// A frame's length and its body's length each grow by a byte among these.
    private static let plain = [0, 1, 125, 126, 127, 128, 16_380, 16_381, 16_383, 16_384].map {
        PublishMessage(body: Array(repeating: UInt8(truncatingIfNeeded: $0), count: $0))
    }
    private static let keyed = PublishMessage(body: [7], key: "k")

    /// Setting a message makes a list keep each by itself, as it does those that are not plain.
    private func unpacked(_ messages: [PublishMessage]) -> MessageList {
        var list = MessageList(messages)
        list[0] = messages[0]
        return list
    }

    private func encoded(_ list: MessageList) -> [UInt8] {
        var writer = ByteWriter()
        list.encode(into: &writer)
        return writer.bytes
    }

    private func decoded(_ bytes: [UInt8]) throws -> MessageList {
        var reader = ByteReader([9] + bytes, from: 1, to: bytes.count + 1)
        let list = try MessageList(decoding: &reader)
        try reader.expectEnd()
        return list
    }

    @Test("they have the bytes that each has by itself, however the list was put together", arguments: 0..<4)
    func bytes(variant: Int) throws {
        let first = Self.plain + (variant & 1 == 0 ? [] : [Self.keyed])
        let second = (variant & 2 == 0 ? [] : [Self.keyed]) + Self.plain
        var (joined, single) = (MessageList(first), MessageList())
        joined.append(contentsOf: MessageList(second))
        for message in first + second { single.append(message) }
        let bytes = encoded(unpacked(first + second))
        for list in [joined, single, try decoded(bytes)] {
            #expect(Array(list) == first + second && encoded(list) == bytes)
            #expect(list.storedBytes == (first + second).reduce(0) { $0 + $1.storedBytes })
        }
    }

    @Test("a frame that is cut off, or whose lengths disagree, is an error")
    func damaged() {
        let bytes = encoded([PublishMessage(body: [1, 2]), PublishMessage(body: [3])])
        #expect(bytes == [2, 4, 0, 2, 1, 2, 3, 0, 1, 3])
        for length in bytes.indices {
            #expect(throws: DecodingError.self) { try decoded(Array(bytes.prefix(length))) }
        }
        #expect(throws: DecodingError.invalidValue(what: "message length")) { try decoded([1, 4, 0, 1, 1, 2]) }
    }

    @Test("storing them at once leaves the same state as storing each", arguments: [UInt64(0), 5_000])
    func applied(ttl: UInt64) {
        var settings = QueueSettings()
        (settings.ttlMilliseconds, settings.maxLength, settings.overflow) = (ttl, 25, .dropOldest)
        let worlds = [MessageList(Self.plain), unpacked(Self.plain)].map { messages in
            var world = QueueWorld()
            world.apply(.declare("q", settings))
            for _ in 0..<4 {
                world.apply(.publish(Publish(queue: "q", run: messages)))
                world.nack("q", world.receive("q", 2))
            }
            return world
        }
        #expect(worlds[0].state.totals.published == 40 && worlds[0].state.totals.dropped == 15)
        #expect(worlds[0].encoded() == worlds[1].encoded() && worlds[0].state.digest == worlds[1].state.digest)
    }

    @Test("the live messages of an entry are found without those of its neighbours")
    func live() {
        var world = QueueWorld()
        let entries = (0..<3).map { _ in world.publish("q", 3)[0].entry }
        world.settle("q", world.receive("q", 4))
        #expect(entries.map { world.state.liveOrdinals(of: $0) } == [[], [1, 2], [0, 1, 2]])
    }
}
