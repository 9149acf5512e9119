// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import Synchronization
import SynclinePorts
import SynclinePrimitives
import SynclineScriptCore
import Testing

@testable import SynclineLoopSupport
@testable import SynclineServices

/// The notes on their way to the only other node.
private final class Link: RelayPeers {
    let reachable = [NodeID(1)]
    let isRunning = Mutex(true)
    private let notes = Mutex<[[UInt8]]>([])
    let timeout = Interval.milliseconds(5_000)

    var awaited: [NodeID] { isRunning.withLock { $0 } ? reachable : [] }

    func name(of node: NodeID) -> String { "far" }
    func send(_ message: [UInt8], to node: NodeID) { notes.withLock { $0.append(message) } }

    func empty(into hub: ChannelHub?) {
        for note in notes.withLock({ exchange(&$0, with: []) }) { hub?.receive(note, from: reachable[0]) }
    }
}

/// A publisher's node and a subscriber's.
private final class Pair {
    let loop = EmbeddedEventLoop()
    let forth = Link()
    let back = Link()
    lazy var sender = ChannelHub(peers: forth)
    lazy var receiver = ChannelHub(peers: back)
    lazy var subscriber = Subscriber(as: Authenticator().anonymousLogin, on: loop) { [unowned self] in
        heard += $0.map { "\($0.message.payload[0])" } + ($1 ? ["loss"] : [])
    }
    var heard: [String] = []
    var results: [CacheResult] = []

    init() {
        #expect(throws: Never.self) { try receiver.add(subscriber, to: Topic([1])) }
        connect()
    }

    func connect() {
        sender.receive(nil, from: NodeID(1))
        carry()
    }

    func publish(_ number: UInt8, bytes: Int = 1, on channel: [UInt8] = [1]) {
        sender.publish(ChannelMessage(channel: channel, payload: Array(repeating: number, count: bytes)), on: loop) {
            self.results.append($0)
        }
    }

    func count() {
        sender.ask(.subscribers([[1]]), for: Authenticator().anonymousLogin, on: loop) { self.results.append($0) }
    }

    func hasCounted(_ count: Int64) -> Bool { results.last == .scripted(.array([.bulk([1]), .integer(count)])) }

    func carry() {
        forth.empty(into: receiver)
        back.empty(into: sender)
        loop.run()
    }
}

@Suite("Messages between nodes")
struct ChannelHubTests {
    @Test("a late node is waited for once, and counts again when it has caught up")
    func late() {
        let pair = Pair()
        pair.publish(1)
        #expect(pair.results == [])
        pair.loop.advanceTime(by: ChannelHub.patience)
        pair.publish(2)
        #expect(pair.results == [.count(0), .count(0)])
        pair.carry()
        pair.publish(3)
        pair.carry()
        #expect(pair.results.last == .count(1) && pair.heard == ["1", "2", "3"])
    }

    @Test("a count waits for a node that PUBLISH has given up on")
    func lateCount() {
        let pair = Pair()
        pair.publish(1)
        pair.loop.advanceTime(by: ChannelHub.patience)
        pair.count()
        pair.loop.advanceTime(by: .seconds(4))
        #expect(pair.results == [.count(0)])
        pair.carry()
        #expect(pair.hasCounted(1))
    }

    @Test("a count goes on without a silent node only when that has ceased to run", arguments: [true, false])
    func silentCount(keepsRunning: Bool) {
        let pair = Pair()
        pair.count()
        pair.loop.advanceTime(by: .seconds(1))
        pair.forth.isRunning.withLock { $0 = keepsRunning }
        pair.loop.advanceTime(by: .seconds(keepsRunning ? 4 : 1))
        #expect(keepsRunning ? pair.results == [.failed(.incomplete(without: ["far"]))] : pair.hasCounted(0))
    }

    @Test("a question is repeated when either node sees a new link", arguments: [true, false])
    func lostQuestion(isSeenBySender: Bool) {
        let pair = Pair()
        pair.count()
        pair.forth.empty(into: nil)
        (isSeenBySender ? pair.sender : pair.receiver).receive(nil, from: NodeID(1))
        for _ in 0..<2 { pair.carry() }
        #expect(pair.hasCounted(1))
    }

    @Test("each message of a transaction is counted at all nodes")
    func countsOfTransaction() {
        let pair = Pair()
        let messages = [1, 2, 1, 2].map { ChannelMessage(channel: [$0], payload: [0]) }
        var counts: [Int] = []
        pair.sender.send(messages, on: pair.loop) { counts = $0.counts }
        pair.carry()
        #expect(counts == [1, 0, 1, 0])
    }

    @Test("the next message or link shows a loss, and a new link alone is none", arguments: [true, false])
    func gap(reconnects: Bool) {
        let pair = Pair()
        pair.publish(1)
        pair.connect()
        #expect(pair.heard == ["1"])
        pair.publish(2)
        pair.forth.empty(into: nil)
        if reconnects { pair.connect() } else { pair.publish(3) }
        pair.carry()
        pair.loop.advanceTime(by: ChannelHub.patience)
        #expect(pair.heard == ["1", "loss"])
    }

    @Test("a node that is too far behind is passed over, and learns of that when it has caught up")
    func backlog() {
        let pair = Pair()
        for number: UInt8 in 1...3 {
            pair.publish(number, bytes: ChannelLimits.backlogBytes / 2)
            pair.loop.advanceTime(by: ChannelHub.drainPatience)
        }
        pair.carry()
        #expect(pair.heard == ["1", "2"])
        pair.carry()
        #expect(pair.heard == ["1", "2", "loss"])
    }

    @Test("a transaction's messages leave as the other node takes them, before later ones, and none is lost")
    func backPressure() {
        let pair = Pair()
        let messages = (1...6).map { ChannelMessage(channel: [1], payload: Array(repeating: $0, count: 8 << 20)) }
        pair.sender.send(messages, on: pair.loop) { _ in pair.heard.append("answer") }
        pair.publish(7)
        for _ in 0..<4 { pair.carry() }
        #expect(pair.heard.filter { $0 != "answer" } == (1...7).map(String.init))
        #expect(pair.heard.dropFirst(4).contains("answer") && pair.results == [.count(1)])
    }

    @Test("a node whose report was lost is waited for again")
    func lostReport() {
        let pair = Pair()
        pair.publish(1)
        pair.forth.empty(into: pair.receiver)
        pair.back.empty(into: nil)
        pair.loop.advanceTime(by: ChannelHub.patience)
        for number: UInt8 in 2...3 {
            pair.publish(number)
            pair.carry()
        }
        #expect(pair.results.last == .count(1))
    }

    @Test("a node that starts holds its messages until it is greeted, or its time is up", arguments: [true, false])
    func opening(isGreeted: Bool) {
        let pair = Pair()
        pair.sender.open(on: pair.loop, within: .seconds(5)) { true }
        pair.publish(1)
        pair.loop.advanceTime(by: .seconds(1))
        if isGreeted { pair.receiver.receive(nil, from: NodeID(1)) }
        pair.carry()
        #expect(pair.heard.isEmpty && pair.sender.opening != nil)
        pair.loop.advanceTime(by: .milliseconds(isGreeted ? 10 : 4_000))
        pair.carry()
        #expect(pair.heard == ["1"] && pair.sender.opening == nil)
    }

    @Test("a node that has published before its first link shows a loss")
    func firstGreeting() {
        let pair = Pair()
        pair.receiver.receive(ChannelNote.greeting(origin: 1, published: 1).encoded, from: NodeID(2))
        pair.loop.run()
        #expect(pair.heard == ["loss"])
    }

    @Test("costly patterns get one message in each turn, at either node", arguments: [true, false])
    func costlyPatterns(isAtSender: Bool) throws {
        let pair = Pair()
        let hub = isAtSender ? pair.sender : pair.receiver
        let channel = [UInt8](repeating: UInt8(ascii: "a"), count: ChannelLimits.nameBytes)
        for pattern in ["*"] + (0..<5).map({ "*\($0)" + String(repeating: "b", count: 1_000) }) {
            try hub.add(pair.subscriber, to: Topic(Array(pattern.utf8), .pattern))
        }
        for number in UInt8(1)...3 { pair.publish(number, on: channel) }
        for expected in [["1"], ["1", "2"], ["1", "2", "3"]] {
            pair.carry()
            #expect(pair.heard == expected)
            pair.loop.advanceTime(by: LoopTurns.rest)
        }
        pair.carry()
        #expect(pair.results == [.count(1), .count(1), .count(1)])
    }
}
