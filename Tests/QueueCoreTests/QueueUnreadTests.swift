// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import Testing

/// A connection may look open although nobody reads it any more.
@Suite("Messages that nobody read")
struct QueueUnreadTests {
    private func wait(_ world: inout QueueWorld) -> RequestID {
        world.apply(.receive(Receive(queue: "q", waitMilliseconds: 3_600_000)))
        return QueueWorld.request(world.index)
    }

    @Test("one whose lease ran out goes to the receive that came last, however many dead ones stand before it")
    func lastComer() {
        var world = QueueWorld()
        world.declare("q") { $0.leaseMilliseconds = 1_000 }
        let dead = (0..<12).map { _ in wait(&world) }
        let live = wait(&world)
        let first = world.apply(.publish(Publish(queue: "q", messages: [QueueWorld.text("invoice")])))
        #expect(first.responses.contains { $0.request == dead[0] })
        #expect(world.advance(1_000).responses.map(\.request) == [live])
    }

    @Test("nor does a dead subscription keep it, which is always the last to come")
    func deadSubscription() {
        var world = QueueWorld()
        world.declare("q") { $0.leaseMilliseconds = 1_000 }
        _ = wait(&world)
        let live = wait(&world)
        world.publish("q")
        let dead = wait(&world)
        #expect(world.advance(1_000).responses.map(\.request) == [dead])
        _ = wait(&world)
        #expect(world.advance(1_000).responses.map(\.request) == [live])
    }

    @Test("by the first rules whoever has waited longest is served")
    func firstRules() {
        var world = QueueWorld()
        world.state.rules = .firstRelease
        world.declare("q") { $0.leaseMilliseconds = 1_000 }
        let waits = (0..<3).map { _ in wait(&world) }
        world.publish("q")
        #expect(world.advance(1_000).responses.map(\.request) == [waits[1]])
    }
}
