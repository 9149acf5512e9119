// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import Synchronization
import SynclinePorts
import SynclinePrimitives
import Testing

@testable import SynclineServices

/// The notes on their way to the only other node.
private final class Link: RelayPeers {
    let reachable = [NodeID(1)]
    private let notes = Mutex<[[UInt8]]>([])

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
        _ = receiver.add(subscriber, to: Topic([1]))
        connect()
    }

    func connect() {
        sender.receive(nil, from: NodeID(1))
        carry()
    }

    func publish(_ number: UInt8, bytes: Int = 1) {
        sender.publish(ChannelMessage(channel: [1], payload: Array(repeating: number, count: bytes)), on: loop) {
            self.results.append($0)
        }
    }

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
            pair.loop.advanceTime(by: ChannelHub.patience)
        }
        pair.carry()
        #expect(pair.heard == ["1", "2"])
        pair.carry()
        #expect(pair.heard == ["1", "2", "loss"])
    }

    @Test("the room for patterns is bounded and given back")
    func patterns() {
        let pair = Pair()
        let topics = (0...64).map { Topic(Array(repeating: $0, count: ChannelLimits.nameBytes), isPattern: true) }
        #expect(topics.count { pair.receiver.add(pair.subscriber, to: $0) } == 64)
        pair.receiver.remove(pair.subscriber, from: topics[0])
        #expect(pair.receiver.add(pair.subscriber, to: topics[64]))
    }
}
