// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import Testing

@Suite("Dead letters that return from a backup")
struct LetterRestoreTests {
    private func restore(_ message: PublishMessage, into queue: Name, from origin: Name, isDead: Bool) -> QueueCommand {
        let letter = DeadLetter(cause: .rejected, reason: "bad", origin: origin, attempts: 3, died: .max)
        let publish = Publish(queue: queue, messages: [message])
        return .restoreLetters(LetterRestore(publish: publish, letter: letter, isDead: isDead))
    }

    @Test(
        "each keeps its source, whatever else it has, and a redrive takes it there",
        arguments: [0, 60_000] as [UInt64]
    )
    func source(ttl: UInt64) {
        var world = QueueWorld()
        world.declare("{q}") { _ in }
        world.declare("{q}dead") { $0.ttlMilliseconds = ttl }
        let messages = [
            PublishMessage(body: [1]), PublishMessage(body: [2], key: "k"), PublishMessage(body: [3], key: "k"),
            PublishMessage(body: [4], schedule: .after(milliseconds: 10)), PublishMessage(body: [5], dedup: "id"),
        ]
        for message in messages + messages.suffix(1) {
            world.apply(restore(message, into: "{q}dead", from: "{q}", isDead: false))
        }
        let letter = DeadLetter(cause: .rejected, reason: "bad", origin: "{q}", attempts: 3, died: world.stamp)
        world.advance(10)
        #expect(world.peek("{q}dead", .ready).map(\.deadLetter) == Array(repeating: letter, count: 5))
        #expect(world.answer(.redrive(Redrive(queue: "{q}dead"))) == .redrive(moved: 5, left: 0))
        #expect(world.peek("{q}", .ready).count == 5)
    }

    @Test("one in the state dead is not delivered and takes no room", arguments: Overflow.allCases)
    func dead(overflow: Overflow) {
        var world = QueueWorld()
        world.declare("q") { ($0.maxLength, $0.overflow) = (1, overflow) }
        let live = world.publish("q")
        for key: Name in ["", "k"] {
            world.apply(restore(PublishMessage(body: [1], key: key), into: "q", from: "q", isDead: true))
        }
        #expect(world.peek("q", .dead).count == 2 && world.peek("q", .ready).map(\.id) == live)
        world.publish("q")
        #expect(world.peek("q", .ready).count == 1)
    }

    @Test("one in the state dead does not wait behind a delayed message of its FIFO group")
    func fifo() {
        var world = QueueWorld()
        world.declare("q.fifo") { _ in }
        let late = PublishMessage(body: [1], key: "k", schedule: .after(milliseconds: 50))
        world.apply(.publish(Publish(queue: "q.fifo", messages: [late])))
        world.apply(restore(PublishMessage(body: [2], key: "k"), into: "q.fifo", from: "q.fifo", isDead: true))
        world.advance(50)
        #expect(world.peek("q.fifo", .dead).count == 1 && world.peek("q.fifo", .ready).count == 1)
    }

    @Test("a refused one leaves no body behind")
    func refusals() {
        var world = QueueWorld()
        world.declare("q") { _ in }
        let late = PublishMessage(body: [1], schedule: .after(milliseconds: 50))
        for command in [
            restore(late, into: "none", from: "q", isDead: false), restore(late, into: "q", from: "", isDead: false),
            restore(late, into: "q", from: "q", isDead: true),
        ] {
            #expect(world.apply(command).deadBodies.count == 1)
        }
        #expect(world.state.messageCount == 0)
    }

    @Test("the log serves its body, and only the newest rules take it")
    func encoding() throws {
        let message = PublishMessage(body: [1, 2], key: "k")
        let command = restore(message, into: "q", from: "p#2", isDead: true)
        var writer = ByteWriter()
        command.encode(into: &writer)
        var reader = ByteReader(writer.bytes)
        #expect(try QueueCommand.stored(0, decoding: &reader).unpacked() == message)
        #expect(try QueueCommand(decoding: &reader) == command)
    }
}
