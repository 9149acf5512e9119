// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica
import Testing

/// A router in front of one shard's queues, which apply each request as it is sent.
private struct RoutedQueues {
    private static let leader = NodeID(2)

    var state = QueueState(shard: .system)
    /// The commands that were applied, and the answers by caller.
    private(set) var entries: [QueueCommand] = []
    private(set) var answers: [Response?] = []
    private var router: Router
    private var effects = RouterEffects()

    init(limit: Int = 1 << 16, planted bug: PlantedGatheringBug? = nil) {
        var configuration = RouterConfiguration(node: NodeID(1), origin: 7, placement: [[Self.leader]])
        configuration.maxPendingPerShard = limit
        #if PLANTED_BUGS
            configuration.plantedGatheringBug = bug
        #endif
        router = Router(configuration: configuration)
        router.leaderChanged(.system, to: Self.leader, now: .zero, into: &effects)
    }

    mutating func submit(_ command: QueueCommand, timeout: UInt64 = 5_000) {
        let caller = CallerToken(UInt64(answers.count))
        answers.append(nil)
        router.submit(
            .queue(command),
            to: .system,
            caller: caller,
            timeout: .milliseconds(timeout),
            now: .zero,
            into: &effects
        )
    }

    /// Ends the turn, and carries out all that follows.
    mutating func finish() {
        repeat {
            router.flush(now: .zero, into: &effects) { _, _ in false }
            for (_, routed) in exchange(&effects.send, with: []) {
                guard case .queue(let command) = routed.request else { continue }
                entries.append(command)
                var applied = QueueEffects()
                let index = LogIndex(UInt64(entries.count))
                state.apply(
                    command,
                    ApplyContext(index: index, term: Term(1), stamp: 1, request: routed.id),
                    into: &applied
                )
                for (id, response) in applied.responses {
                    let reply = RoutedReply.answer(.queue(QueueAnswer(response)))
                    router.receive(reply, shard: .system, id: id, from: Self.leader, now: .zero, into: &effects)
                }
            }
        } while router.hasGathered || !effects.send.isEmpty
        collect()
    }

    /// Ends the turn, after which nobody answers for so long.
    mutating func wait(milliseconds: UInt64) {
        router.flush(now: .zero, into: &effects) { _, _ in false }
        router.tick(now: .zero + .milliseconds(milliseconds), into: &effects)
        effects.send = []
        collect()
    }

    private mutating func collect() {
        for (caller, response) in exchange(&effects.completed, with: []) {
            #expect(answers[Int(caller.rawValue)] == nil, "A caller is answered twice.")
            answers[Int(caller.rawValue)] = response
        }
    }

    @discardableResult
    mutating func ask(_ command: QueueCommand) -> QueueResponse? {
        submit(command)
        finish()
        return if case .queue(let answer) = answers[answers.count - 1] { answer.response } else { nil }
    }

    mutating func deliveries(_ count: UInt64, of queue: Name = "q") -> [Delivery] {
        if case .received(let all) = ask(.receive(Receive(queue: queue, count: count))) { all } else { [] }
    }
}

@Suite("Acks and runs in the router")
struct GatheringTests {
    private static let seeds = UInt64(1)...30

    private func ack(_ receipts: [Receipt], _ queue: Name = "q") -> QueueCommand {
        .settle(Settle(queue: queue, receipts: receipts, settlement: .ack))
    }

    private func run(_ sizes: [Int], key: Name = "") -> Publish {
        let messages = sizes.map { PublishMessage(body: Array(repeating: 1, count: $0), key: key) }
        return Publish(queue: "q", run: MessageList(messages))
    }

    private func said(_ response: QueueResponse) -> Response { .queue(QueueAnswer(response)) }

    private let unknown = Receipt(shard: .system, lane: 0, tag: 0, message: .zero, delivery: 1)

    @Test("one turn's acks of a queue are one entry, and each caller gets the outcomes of its own receipts")
    func acks() {
        var world = RoutedQueues()
        world.ask(.publish(run([1, 1, 1])))
        let receipts = world.deliveries(3).map(\.receipt)
        let commands = [
            ack([receipts[0]]), ack([unknown], "none"), ack([receipts[0], unknown, receipts[1]]),
            ack([unknown], "none"),
            ack([receipts[2]]),
        ]
        for command in commands { world.submit(command) }
        world.finish()
        let missing = QueueResponse.refused(.noQueue("none"))
        let expected = [.settled([.done]), missing, .settled([.gone, .foreign, .done]), missing, .settled([.done])]
        #expect(world.entries.count == 4 && Array(world.answers.suffix(5)) == expected.map(said))
    }

    @Test("removals gather too, but not with acks, which judge a receipt more strictly")
    func removals() {
        func removal(_ count: Int) -> QueueCommand {
            .settle(Settle(queue: "q", receipts: Array(repeating: unknown, count: count), settlement: .remove))
        }
        var world = RoutedQueues()
        for command in [removal(1), removal(1), ack([unknown]), removal(1)] { world.submit(command) }
        world.finish()
        #expect(world.entries == [removal(2), ack([unknown]), removal(1)])
    }

    @Test("acks keep their own deadlines, and an unknown outcome is unknown to all who share it")
    func deadlines() {
        var world = RoutedQueues()
        for timeout in [UInt64(1_000), 1_000, 5_000] { world.submit(ack([unknown]), timeout: timeout) }
        world.wait(milliseconds: 1_000)
        let areUnknown = world.answers.map { if case .unavailable(.unknown, _) = $0 { true } else { false } }
        #expect(areUnknown == [true, true, false] && world.answers[2] == nil)
    }

    @Test("groups of acks are bounded, and each ack and each publish of a run counts against the shard's limit")
    func bounds() {
        var world = RoutedQueues(limit: 1_100)
        for round in 1...2 {
            world.submit(.publish(run(Array(repeating: 1, count: 70))))
            for _ in 0..<1_031 { world.submit(ack([unknown])) }
            world.finish()
            #expect(world.answers.count { if case .busy = $0 { true } else { false } } == round)
        }
        let sizes = world.entries.compactMap { if case .settle(let settle) = $0 { settle.receipts.count } else { nil } }
        #expect(sizes == [1_024, 6, 1_024, 6])
        for queues in [32, 33] {
            var world = RoutedQueues()
            for number in Array(0..<queues) + [0] { world.submit(ack([unknown], Name("q\(number)"))) }
            world.finish()
            #expect(world.entries.count == (queues == 32 ? 32 : 34))
        }
    }

    @Test("a run is one entry with one answer, unless it is refused")
    func runs() {
        var (world, settings) = (RoutedQueues(), QueueSettings())
        settings.maxLength = 3
        world.ask(.declare("q", settings))
        func id(_ entry: UInt64, _ ordinal: Int) -> Published {
            Published(id: MessageID(entry: LogIndex(entry), ordinal: ordinal))
        }
        #expect(world.ask(.publish(run([1, 1]))) == .published([id(2, 0), id(2, 1)]))
        var astray = run([1, 1])
        astray.lanes = 2
        #expect(world.ask(.publish(astray)) == .refused(.lanes(1)) && world.entries.count == 3)
        world.ask(.publish(run([1, 1])))
        #expect(world.answers.last == .several([said(.published([id(5, 0)])), said(.refused(.full("q")))]))
        #expect(world.entries.count == 6)
    }

    // MARK: Against each by itself

    /// Returns whether consumers are told the same as if each of their commands had a turn of its own.
    private func consumersAgree(seed: UInt64, planted bug: PlantedGatheringBug? = nil) -> Bool {
        var random = SeededRandom(seed: seed)
        var (together, apart) = (RoutedQueues(planted: bug), RoutedQueues())
        for key in ["a", "b", "c"] as [Name] {
            together.ask(.publish(run(Array(repeating: 1, count: 20), key: key)))
            apart.ask(.publish(run(Array(repeating: 1, count: 20), key: key)))
        }
        var receipts = [unknown]
        for _ in 0..<80 {
            let some = (0...random.below(2)).map { _ in receipts[Int(random.below(UInt64(receipts.count)))] }
            let command: QueueCommand =
                switch random.below(6) {
                case 0, 1: .receive(Receive(queue: "q", count: 2))
                case 2: .settle(Settle(queue: "q", receipts: some, settlement: .giveBack(delayMilliseconds: 0)))
                default: ack(some)
                }
            if case .received(let all) = apart.ask(command) { receipts = (receipts + all.map(\.receipt)).suffix(4) }
            together.submit(command)
            if random.chance(1, in: 6) { together.finish() }
        }
        together.finish()
        return together.answers == apart.answers && together.entries.count < apart.entries.count
    }

    /// Returns whether a queue that is often full stores the same messages of runs, in the same order, as it does when
    /// each is published by itself.
    private func producersAgree(seed: UInt64, planted bug: PlantedGatheringBug? = nil) -> Bool {
        var random = SeededRandom(seed: seed)
        var (together, apart, settings) = (RoutedQueues(planted: bug), RoutedQueues(), QueueSettings())
        settings.maxBytes = 100 + random.below(500)
        together.ask(.declare("q", settings))
        apart.ask(.declare("q", settings))
        var counts: [Int] = []
        for _ in 0..<20 {
            let sizes = (0...random.below(5)).map { _ in 1 + Int(random.below(30)) }
            counts.append(sizes.count)
            for size in sizes { apart.ask(.publish(run([size]))) }
            together.submit(.publish(run(sizes)))
            if random.chance(1, in: 4) { together.finish() }
        }
        together.finish()
        func isStored(_ response: Response?) -> Bool {
            if case .queue(let answer) = response, case .published = answer.response { true } else { false }
        }
        let told = zip(together.answers.dropFirst(), counts).flatMap { response, count -> [Bool] in
            if case .several(let all) = response { return all.map(isStored) }
            return Array(repeating: isStored(response), count: count)
        }
        return told == apart.answers.dropFirst().map(isStored)
            && together.deliveries(1_000).map(\.bytes) == apart.deliveries(1_000).map(\.bytes)
    }

    @Test("gathering changes no answer and no order", arguments: seeds)
    func agreement(seed: UInt64) {
        #expect(consumersAgree(seed: seed))
        #expect(producersAgree(seed: seed))
    }

    #if PLANTED_BUGS
        @Test("that comparison finds each planted bug", arguments: PlantedGatheringBug.allCases)
        func planted(_ bug: PlantedGatheringBug) {
            #expect(
                !Self.seeds.allSatisfy {
                    consumersAgree(seed: $0, planted: bug) && producersAgree(seed: $0, planted: bug)
                }
            )
        }
    #endif
}
