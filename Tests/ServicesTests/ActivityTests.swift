// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclinePrimitives
import Testing

@testable import SynclineServices

@Suite("What operators see of clients")
struct ActivityTests {
    private let start = NIODeadline.uptimeNanoseconds(1)
    private let sampler = HotKeySampler()

    /// Sends 100,000 requests a second, of which one client's for `hot` are a twentieth.
    private func load(hot: String, seconds: Range<Int64>) -> Int {
        var samples = 0
        for number in seconds.lowerBound * 100_000..<seconds.upperBound * 100_000 {
            let stride = sampler.stride
            guard stride > 0, StableHash.mix(UInt64(number)).isMultiple(of: UInt64(stride)) else { continue }
            let isHot = number.isMultiple(of: 20)
            let user = KeyUser(id: 1, address: "10.0.0.\(isHot ? 7 : 8):\(number % 999)", name: "", principal: "app")
            let now = start + .microseconds(10 * number)
            sampler.note([CacheKey(isHot ? hot : "k\(number)")], by: user, stride: stride, at: now)
            samples += 1
        }
        return samples
    }

    @Test("a key with a twentieth of the requests is named with its rate and its host, from few samples")
    func hotKey() throws {
        _ = sampler.look(at: start)
        #expect(load(hot: "first", seconds: 0..<3) < 30_000)
        let top = TopKeys([AtNode(node: "n", item: sampler.look(at: start + .seconds(3)))])
        let hot = try #require(top.hot.first)
        #expect(hot.key == CacheKey("first") && (4_000...6_000).contains(hot.rate) && top.hot.count == 1)
        #expect(hot.clients.count == 1 && hot.clients[0].user.address.hasPrefix("10.0.0.7:"))
        #expect((90_000...110_000).contains(top.requestRate))
        _ = load(hot: "second", seconds: 3..<13)
        #expect(sampler.look(at: start + .seconds(13)).rows.map(\.key) == [CacheKey("second")])
    }

    @Test("nothing is sampled before the first look, or a minute after the last")
    func unwatched() {
        #expect(load(hot: "k", seconds: 0..<1) == 0)
        _ = sampler.look(at: start)
        #expect(load(hot: "k", seconds: 60..<61) == 1)
        #expect(sampler.look(at: start + .seconds(61)).requests == 0)
    }

    @Test("the frequent items stay few, and one that is rare at first is still found")
    func frequent() {
        var items = FrequentItems<Int, Bool>(capacity: 8)
        for number in 1...1_000 {
            items.add(number > 500 && number % 2 == 0 ? 0 : number, weight: 1, details: true) { _ in }
            #expect(items.items.count <= 8)
        }
        #expect((250 - 1_000 / 8...250).contains(items.items[0]?.count ?? 0))
    }

    @Test("a node keeps only so many commands for monitors, tells how many it has dropped, and stops without them")
    func feed() {
        let feed = CommandFeed()
        let line = String(repeating: "x", count: CommandFeed.maxBytes / 4)
        #expect(!feed.isWanted)
        let first = feed.page(from: nil, at: start)
        for _ in 0..<10 { feed.append(line, at: start) }
        let second = feed.page(from: first.next, at: start)
        #expect(second.lines.count == 4 && second.missed == 6 && feed.isWanted)
        #expect(feed.page(from: second.next, at: start).lines.isEmpty && feed.page(from: 99, at: start).missed == 0)
        feed.append(line, at: start + CommandFeed.patience)
        #expect(!feed.isWanted && feed.page(from: 0, at: start).lines.isEmpty)
    }
}
