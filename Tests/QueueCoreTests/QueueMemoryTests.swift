// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineQueueCore

@Suite("The memory of queues")
struct QueueMemoryTests {
    private var world = QueueWorld()

    private mutating func setLifetime(_ milliseconds: UInt64) {
        var settings = QueueSettings()
        settings.ttlMilliseconds = milliseconds
        world.answer(world.view("q") == nil ? .declare("q", settings) : .update("q", settings))
    }

    @Test("stored messages keep their time, without a record since 0.13.0", arguments: [RuleSet.release7, .release13])
    mutating func retention(rules: RuleSet) {
        world.state.rules = rules
        for lifetime: UInt64 in [3_000, 0, 3_000, 1_000] {
            setLifetime(lifetime)
            world.publish("q")
            world.publish("other")
            world.advance(100)
        }
        world.publish("q") { $0.tenant = "t" }
        #expect(world.state.store.extras.count == (rules == .release7 ? 4 : 0))
        world.state.rules = .newest
        world.restart()
        #expect(world.peek("q", .ready).map(\.expires) == [103_000, nil, 103_200, 101_300, 101_400])
        for (wait, left): (UInt64, UInt64) in [(899, 5), (1, 4), (100, 3), (1_600, 2), (200, 1)] {
            world.advance(wait)
            #expect(world.view("q")?.depth.ready == left)
        }
        #expect(world.state.nextDue == nil && world.view("other")?.depth.ready == 4)
    }

    @Test("dedup ids in hexadecimal take less room, and all come back as they were")
    func packedIDs() {
        let digits = String(repeating: "0123456789abcdef", count: 4)
        let sizes = [digits, digits.uppercased(), digits + "0", digits + "0g", "ff"].map { text in
            var window = DedupWindow()
            window.insert(.init(name: Name(text), message: .zero, expires: 1))
            var shown: [Name] = []
            window.visit { shown.append($0.name) }
            #expect(shown == [Name(text)] && window.find(Name(text), at: 0) == .zero)
            return window.memoryBytes
        }
        #expect(sizes[1] - sizes[0] == 31)
    }

    @Test("a message with a key needs no timer while it waits, and still runs out")
    mutating func keyed() {
        setLifetime(1_000)
        world.publish("q", 3) { $0.key = "k" }
        world.nack("q", world.receive("q"))
        #expect(world.state.queues[0].expiries.count == 1)
        world.advance(1_000)
        #expect(world.view("q")?.totals.expired == 3)
    }

    @Test("ids that are freed behind an older one give their room back, and the others stay")
    func freedIDs() {
        var window = DedupWindow()
        for number in 1...20_000 as ClosedRange<UInt64> {
            window.insert(.init(name: Name("id-\(number)"), message: MessageID(rawValue: number), expires: 9))
            if number > 1, number % 5_000 != 2 { window.free(MessageID(rawValue: number - 1)) }
        }
        var kept: [UInt64] = []
        window.visit { kept.append($0.message.rawValue) }
        #expect(kept == [1, 5_001, 10_001, 15_001, 20_000] && window.memoryBytes < 16_000)
        #expect(window.find("id-5001", at: 0)?.rawValue == 5_001 && window.find("id-5002", at: 0) == nil)
    }

    @Test("a ready list drops the retries that have left it")
    mutating func leftoverRetries() {
        world.checksSnapshots = false
        world.checksInvariants = false
        world.declare("q") { $0.maxAttempts = 0 }
        let kept = world.publish("q")
        world.nack("q", world.receive("q") { $0.terms = .sqs() })
        for _ in 0..<8 {
            world.publish("q", 1_000)
            let taken = world.receive("q", 1_024) { $0.terms = .sqs() }
            world.nack("q", taken)
            world.settle("q", taken.filter { $0.id != kept[0] }, .remove)
        }
        for _ in 0..<5_000 {
            guard let last = world.publish("q").first else { break }
            world.apply(.cancelMessage("q", last))
        }
        world.state.checkInvariants()
        #expect(world.state.queues[0].tenants[0].lists[0].reservedBytes < 64_000)
        #expect(world.receive("q", 9).map(\.id) == kept)
    }

    @Test("a ready list drops the ids that messages have left behind, and keeps the order of the rest")
    mutating func leftovers() {
        world.checksSnapshots = false
        world.checksInvariants = false
        let kept = world.publish("q", 3)
        for _ in 0..<5_000 { world.settle("q", world.receive("q"), .giveBack(delayMilliseconds: 0)) }
        for id in world.publish("q", 4_000) { world.apply(.cancelMessage("q", id)) }
        world.state.checkInvariants()
        #expect(world.state.queues[0].tenants[0].lists[0].reservedBytes < 32_000)
        #expect(world.receive("q", 9).map(\.id) == kept)
    }

    @Test("a message keeps its time through a delivery, and is not delivered after it")
    mutating func delivery() {
        setLifetime(1_000)
        world.publish("q", 2)
        world.nack("q", world.receive("q"))
        #expect(world.peek("q", .ready).map(\.expires) == [101_000, 101_000])
        world.stamp += 1_000
        let late = world.receive("q", 2)
        #expect(late.isEmpty && world.state.totals.expired == 2)
    }

    @Test("after too many changes of the setting, messages get records")
    mutating func manyChanges() {
        for change in 0..<UInt64(Retention.limit + 2) {
            setLifetime(1_000 + change)
            world.publish("q")
        }
        #expect(world.state.store.extras.count == 2)
        world.advance(2_000)
        #expect(world.state.messageCount == 0)
    }

    @Test("a tick passes over a bounded number of other queues' messages")
    mutating func boundedSearch() {
        var limits = QueueLimits()
        limits.workPerCommand = 2
        world = QueueWorld(limits: limits)
        setLifetime(1_000)
        for (queue, count) in [("q", 1), ("other", 500), ("q", 1)] { world.publish(queue, count) }
        let before = world.index
        world.advance(1_000)
        #expect(world.index - before >= 4 && world.state.messageCount == 500)
    }

    @Test("the oldest message is found behind many that expired without a consumer")
    mutating func expiredFront() {
        world.checksSnapshots = false
        world.checksInvariants = false
        setLifetime(1_000)
        for _ in 0..<3 { world.publish("q", 3_000) }
        world.advance(500)
        world.publish("q", 4_000)
        world.advance(500)
        #expect(world.view("q")?.oldestReadyMilliseconds == 500)
    }

    @Test(
        "groups and dedup ids of a purged burst go without another publish",
        arguments: [RuleSet.release7, .release13]
    )
    mutating func burst(rules: RuleSet) {
        world.state.rules = rules
        world.checksSnapshots = false
        world.declare("q") { $0.dedupMilliseconds = 1_000 }
        let empty = (memory: world.state.memoryBytes, snapshot: world.encoded().count)
        let messages = (0..<3_000).map { number in
            var message = QueueWorld.text("x")
            message.key = Name("group \(number)")
            message.dedup = Name("id \(number)")
            return message
        }
        world.apply(.publish(Publish(queue: "q", messages: messages)))
        #expect(world.state.memoryBytes > empty.memory + 3_000 * 150)
        world.apply(.purge("q"))
        world.advance(1_000 + QueueLimits.dedupSlackMilliseconds)
        #expect((world.state.memoryBytes < empty.memory + 10_000) == (rules == .release13))
        #expect((world.encoded().count < empty.snapshot + 100) == (rules == .release13))
    }

    @Test("a dedup window agrees with a list, also when expired ids come again")
    func dedupWindow() throws {
        var random = SeededRandom(seed: 1)
        var window = DedupWindow()
        var list: [DedupWindow.Entry] = []
        for now in 0..<3_000 as Range<UInt64> {
            let name = Name("é\(random.below(900))")
            let known = list.first { $0.name == name && $0.expires > now }?.message
            try #require(window.find(name, at: now) == known && window.firstExpiry == list.first?.expires)
            guard known == nil else { continue }
            let entry = DedupWindow.Entry(
                name: name,
                message: MessageID(rawValue: now),
                expires: now + random.below(500)
            )
            list = list.filter { $0.name != name } + [entry]
            window.insert(entry)
            let limit = Int(random.below(3))
            window.prune(at: now, limit: limit)
            list.removeFirst(list.prefix(limit).prefix { $0.expires <= now }.count)
        }
        var remembered: [DedupWindow.Entry] = []
        window.visit { remembered.append($0) }
        #expect(remembered == list)
    }
}
