// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import Testing

@Suite("What messages and queues keep from rule set 6 on")
struct QueueHistoryTests {
    @Test("a transferred letter keeps its UUID and its dates, and a redrive clears the first delivery")
    func origin() throws {
        var (source, target) = (QueueWorld(), QueueWorld())
        (source.keepsContents, target.state, target.index) = (true, QueueState(shard: ShardID(8)), 50)
        source.declare("q") { $0.deadLetter = "graves" }
        let uuid = MessageUUID(shard: ShardID(7), lane: 0, id: source.publish("q")[0])
        source.advance(10)
        source.nack("q", source.receive("q"))
        source.advance(10)
        source.settle("q", source.receive("q"), .reject(reason: ""))
        target.apply(.transfer(try #require(source.transfer(from: "q"))))
        target.restart()
        let letter = try #require(target.peek("graves", .ready).first)
        #expect(letter.origin?.uuid == uuid && letter.origin?.published == 100_001)
        #expect(letter.origin?.firstDelivered == 100_011)
        #expect(target.state.query(.find("graves", uuid), stamp: 0) == .message(letter))

        target.apply(.redrive(Redrive(queue: "graves")))
        source.apply(.transfer(try #require(target.transfer(from: "graves"))))
        let back = source.receive("q")
        #expect(back.map(\.origin?.uuid) == [uuid] && back.map(\.origin?.firstDelivered) == [nil])
        #expect(back.map(\.firstDelivered) == [100_020])
    }

    @Test("a transfer is bounded in letters and in bytes", arguments: [(1, 300, 256), (400_000, 3, 2)])
    func batch(bytes: Int, count: Int, expected: Int) {
        var world = QueueWorld()
        world.declare("q") { $0.deadLetter = "graves" }
        world.publish("q", count) { $0.body = Array(repeating: 0, count: bytes) }
        world.settle("q", world.receive("q", 300), .reject(reason: ""))
        #expect(world.transfer(from: "q")?.items.count == expected)
    }

    @Test("labels are bounded for a queue and for its shard, and a refusal changes nothing")
    func labelBounds() {
        var limits = QueueLimits()
        limits.queueLabelBytes = 40_000
        var world = QueueWorld(limits: limits)
        func isRefused(_ command: QueueCommand) -> Bool {
            if case .refused(.limit) = world.answer(command) { true } else { false }
        }
        let large: QueueLabels = ["a": String(repeating: "x", count: 32_767)]
        var (many, one) = (QueueLabels(), QueueAmendment())
        for number in 0..<96 { many["\(number)"] = "" }
        (one.labels, one.maxAttempts) = (["b": ""], 3)
        let commands: [QueueCommand] = [
            .create("many", QueueSettings(), many), .amend("many", one), .create("p", QueueSettings(), large),
            .amend("p", one), .create("q", QueueSettings(), large), .delete("p"), .create("r", QueueSettings(), large),
        ]
        #expect(commands.map(isRefused) == [false, true, false, true, true, false, false])
        #expect(world.view("q") == nil && world.view("many")?.settings == QueueSettings())
    }

    @Test("a UUID has version 8 and is read only in its own form")
    func uuid() {
        let uuid = MessageUUID(shard: ShardID(0xab), lane: 3, id: MessageID(rawValue: 0x1234_5678_9abc_def0))
        #expect(uuid.text(mark: 0) == "00ab0003-1234-8000-8000-56789abcdef0")
        #expect(uuid.text(mark: 0xfe_dcba) == "00ab0003-1234-8fed-8cba-56789abcdef0")
        for mark: UInt32 in [0, 0xfe_dcba] { #expect(MessageUUID(uuid.text(mark: mark).uppercased()) == uuid) }
        #expect(MessageUUID("00ab0003-1234-4000-8000-56789abcdef0") == nil && MessageUUID("12-0") == nil)
    }
}
