// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import Testing

@Suite("Publishes that travel together")
struct GatheredPublishTests {
    private let leader = NodeID(2)
    private let start = Instant.zero + .milliseconds(1_000)
    private let ids = (0..<8).map { Published(id: MessageID(entry: LogIndex(9), ordinal: $0)) }

    private func makeRouter(_ effects: inout RouterEffects, limit: Int = 10_000) -> Router {
        var configuration = RouterConfiguration(node: NodeID(1), origin: 7, placement: [[leader]])
        configuration.maxPendingPerShard = limit
        var router = Router(configuration: configuration)
        router.leaderChanged(.system, to: leader, now: start, into: &effects)
        return router
    }

    private func publish(_ bodies: String..., to queue: Name = "q", key: Name = "") -> Publish {
        Publish(queue: queue, messages: bodies.map { PublishMessage(body: Array($0.utf8), key: key) }, lanes: 1)
    }

    private func submit(
        _ publish: Publish,
        _ caller: UInt64,
        after: Interval = .zero,
        _ router: inout Router,
        _ effects: inout RouterEffects
    ) {
        let request = Request.queue(.publish(publish))
        let token = CallerToken(caller)
        router.submit(request, to: .system, caller: token, timeout: nil, now: start + after, into: &effects)
    }

    private func flush(
        _ now: Instant,
        isSure: Bool = false,
        _ router: inout Router,
        _ effects: inout RouterEffects
    ) {
        router.flush(now: now, into: &effects) { _, _ in isSure }
    }

    /// The bodies of each publish that was sent.
    private func sent(_ effects: RouterEffects) -> [String] {
        effects.send.map { _, routed in
            guard case .queue(.publish(let publish)) = routed.request else { return "\(routed.request)" }
            return publish.messages.map { String(decoding: $0.body, as: UTF8.self) }.joined(separator: " ")
        }
    }

    private func answer(
        _ response: QueueResponse,
        _ place: Int,
        _ router: inout Router,
        _ effects: inout RouterEffects
    ) {
        let id = effects.send[place].request.id
        let reply = RoutedReply.answer(.queue(QueueAnswer(response)))
        router.receive(reply, shard: .system, id: id, from: leader, now: start, into: &effects)
    }

    @Test("a publish names the latest unanswered one to its queue, also when it is sent again")
    func follows() {
        var effects = RouterEffects()
        var router = makeRouter(&effects)
        router.ordersPublishes = true
        for (caller, queue) in (["q", "other", "q", "q"] as [Name]).enumerated() {
            submit(publish("a", to: queue), UInt64(caller), &router, &effects)
            flush(start, &router, &effects)
        }
        #expect(effects.send.map(\.request.follows) == [nil, nil, 1, 3])
        answer(.published([ids[0]]), 2, &router, &effects)
        effects.removeAll()
        router.tick(now: start + .milliseconds(1_500), into: &effects)
        #expect(effects.send.map(\.request.follows) == [nil, nil, 1])
    }

    @Test("a leader takes a publish only behind the one that it follows")
    func overtaking() throws {
        var solo = try SoloReplica()
        func send(_ number: UInt64, after earlier: UInt64?) -> Bool {
            let (id, request) = (RequestID(origin: 7, number: number), Request.queue(.publish(publish("\(number)"))))
            var routed = RoutedRequest(shard: .system, id: id, acknowledgedBelow: 1, request: request)
            routed.follows = earlier
            return if case .answer? = solo.step(.request(from: leader, routed)).replies.first?.reply { true } else {
                false
            }
        }
        let taken = [send(2, after: 1), send(1, after: nil), send(2, after: 1)]
        #expect(taken == [false, true, true])
    }

    @Test("what one turn brings for a queue is one request, and each caller gets the ids of its own messages")
    func together() {
        var effects = RouterEffects()
        var router = makeRouter(&effects)
        submit(publish("a"), 1, &router, &effects)
        submit(publish("b", "c"), 2, &router, &effects)
        submit(publish("x", to: "other"), 3, &router, &effects)
        submit(publish("d"), 4, &router, &effects)
        #expect(effects.send.isEmpty && router.hasGathered)
        flush(start, &router, &effects)
        #expect(sent(effects) == ["a b c d", "x"] && !router.hasGathered)
        #expect(effects.send.map(\.request.id.number) == [1, 2])
        answer(.published(Array(ids[0..<4])), 0, &router, &effects)
        #expect(effects.completed.map(\.caller) == [1, 2, 4].map { CallerToken($0) })
        let parts = [ids[0..<1], ids[1..<3], ids[3..<4]].map { Response.queue(QueueAnswer(.published(Array($0)))) }
        #expect(effects.completed.map(\.response) == parts)
        #expect(router.pendingCount == 1, "the other queue's")
    }

    @Test("while several callers' publishes are under way, what comes after them waits for the answer")
    func order() {
        var effects = RouterEffects()
        var router = makeRouter(&effects)
        submit(publish("a"), 1, &router, &effects)
        submit(publish("b", key: "k"), 2, &router, &effects)
        flush(start, &router, &effects)
        var single = publish("c")
        single.producer = ProducerSequence(producer: "p", sequence: 1)
        submit(single, 3, &router, &effects)
        submit(publish("d"), 4, &router, &effects)
        submit(publish("e"), 5, after: .milliseconds(500), &router, &effects)
        submit(publish("x", to: "other"), 6, &router, &effects)
        flush(start, &router, &effects)
        #expect(sent(effects) == ["a b", "x"], "another queue waits for nobody")
        answer(.published(Array(ids[0..<2])), 0, &router, &effects)
        #expect(effects.completed.count == 2 && router.hasGathered)
        flush(start, &router, &effects)
        #expect(sent(effects) == ["a b", "x", "c", "d", "e"], "one caller's request holds up nobody")
        #expect(effects.send.map(\.request.id.number) == [1, 2, 3, 4, 5])
    }

    @Test(
        "a refusal of all is followed by each by itself, ahead of what came later; others then stay apart for a while"
    )
    func refusal() {
        var effects = RouterEffects()
        var router = makeRouter(&effects)
        for (caller, text) in ["a", "b", "c"].enumerated() { submit(publish(text), UInt64(caller), &router, &effects) }
        flush(start, &router, &effects)
        submit(publish("later"), 3, &router, &effects)
        flush(start, &router, &effects)
        answer(.refused(.full("q")), 0, &router, &effects)
        #expect(effects.completed.isEmpty)
        flush(start, &router, &effects)
        #expect(sent(effects) == ["a b c", "a", "b", "c", "later"])
        answer(.published([ids[0]]), 1, &router, &effects)
        answer(.refused(.full("q")), 2, &router, &effects)
        #expect(effects.completed.map(\.caller) == [CallerToken(0), CallerToken(1)])
        #expect(effects.completed.last?.response == .queue(QueueAnswer(.refused(.full("q")))))
        submit(publish("d"), 4, after: .milliseconds(9_999), &router, &effects)
        submit(publish("e"), 5, after: .milliseconds(9_999), &router, &effects)
        #expect(sent(effects).suffix(2) == ["d", "e"] && !router.hasGathered)
        submit(publish("f"), 6, after: .milliseconds(10_000), &router, &effects)
        submit(publish("g"), 7, after: .milliseconds(10_000), &router, &effects)
        flush(start, &router, &effects)
        #expect(sent(effects).last == "f g")
    }

    @Test("only the answer to the request that may be refused lets go of what waits behind it")
    func release() {
        var effects = RouterEffects()
        var router = makeRouter(&effects)
        for text in ["a", "b"] { submit(publish(text), 1, &router, &effects) }
        flush(start, isSure: true, &router, &effects)
        for text in ["c", "d"] { submit(publish(text), 2, &router, &effects) }
        flush(start, &router, &effects)
        submit(publish("e"), 3, &router, &effects)
        answer(.published(Array(ids[0..<2])), 0, &router, &effects)
        flush(start, &router, &effects)
        #expect(sent(effects) == ["a b", "c d"])
        answer(.refused(.full("q")), 1, &router, &effects)
        flush(start, &router, &effects)
        #expect(sent(effects) == ["a b", "c d", "c", "d", "e"])
    }

    @Test("an answer that says nothing of the messages is everybody's, and an outcome that nobody knows too")
    func unknown() {
        var effects = RouterEffects()
        var router = makeRouter(&effects)
        submit(publish("a"), 1, &router, &effects)
        submit(publish("b"), 2, &router, &effects)
        flush(start, &router, &effects)
        let busy = Response.busy(reason: "full")
        let id = effects.send[0].request.id
        router.receive(.answer(busy), shard: .system, id: id, from: leader, now: start, into: &effects)
        #expect(effects.completed.map(\.response) == [busy, busy])
        submit(publish("c"), 3, &router, &effects)
        submit(publish("d"), 4, &router, &effects)
        flush(start, &router, &effects)
        submit(publish("waits"), 5, &router, &effects)
        router.tick(now: start + .milliseconds(4_999), into: &effects)
        #expect(effects.completed.count == 2)
        router.tick(now: start + .milliseconds(5_000), into: &effects)
        flush(start + .milliseconds(5_000), &router, &effects)
        #expect(effects.completed.count == 5 && router.pendingCount == 0)
        for (caller, response) in effects.completed.suffix(3) {
            guard case .unavailable(let outcome, _) = response else {
                Issue.record("\(response)")
                continue
            }
            #expect((outcome == .notDone) == (caller == CallerToken(5)))
        }
    }

    @Test("whoever waits for an earlier answer waits no longer than he said")
    func shortWait() {
        var effects = RouterEffects()
        var router = makeRouter(&effects)
        submit(publish("a"), 1, &router, &effects)
        submit(publish("b"), 2, &router, &effects)
        flush(start, &router, &effects)
        let (request, short) = (Request.queue(.publish(publish("c"))), Interval.milliseconds(50))
        router.submit(request, to: .system, caller: CallerToken(3), timeout: short, now: start, into: &effects)
        router.tick(now: start + .milliseconds(49), into: &effects)
        #expect(effects.completed.isEmpty)
        router.tick(now: start + .milliseconds(50), into: &effects)
        #expect(effects.completed.map(\.caller) == [CallerToken(3)])
    }

    @Test("a request grows up to its bounds, and callers count against the shard's, however they travel")
    func bounds() {
        var effects = RouterEffects()
        var router = makeRouter(&effects, limit: 1_500)
        for caller in 0..<UInt64(1_501) { submit(publish("m"), caller, &router, &effects) }
        #expect(effects.completed.map(\.caller) == [CallerToken(1_500)], "it is told that the shard is busy")
        flush(start, &router, &effects)
        answer(
            .published((0..<1_024).map { Published(id: MessageID(entry: LogIndex(9), ordinal: $0)) }),
            0,
            &router,
            &effects
        )
        flush(start, &router, &effects)
        #expect(sent(effects).map { $0.split(separator: " ").count } == [1_024, 476])
        let large = String(repeating: "x", count: 400 << 10)
        for caller in 0..<UInt64(3) { submit(publish(large, to: "large"), caller, &router, &effects) }
        flush(start, &router, &effects)
        #expect(sent(effects).last?.split(separator: " ").count == 2)
    }
}
