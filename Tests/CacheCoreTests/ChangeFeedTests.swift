// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import Testing

@testable import SynclineCacheCore

@Suite("Feeds of changes")
struct ChangeFeedTests {
    private struct Pair {
        var feeds = ChangeFeeds()
        var subscriber = ChangeSubscriber()
        var now = Instant.zero

        init() { subscriber.want([Array("k".utf8)]) }

        /// Lets a renewal fall due and then the keys change, and returns what the subscriber makes of it.
        @discardableResult
        mutating func round(_ keys: [CacheKey] = [], copies: Int = 1) -> (changed: [CacheKey], hasMissed: Bool) {
            var (node, home) = (RequestorEffects(), HomeEffects())
            now = now + .milliseconds(1)
            subscriber.tick(now, every: .milliseconds(1), &node)
            for case .subscribe(let wanted) in node.send { feeds.renew(wanted, from: LoneHome.member) }
            feeds.confirm(into: &home)
            feeds.tell(keys.map { ChangedKey($0) }, into: &home)
            for case (_, .changes(let report)) in home.send {
                #expect(report.keys.count <= ChangeReport.maxKeys)
                for _ in 0..<copies { subscriber.receive(report, &node) }
            }
            return (node.changed.map(\.key), node.hasMissedChanges || node.hasLateChanges)
        }
    }

    @Test("each change under a prefix is told once, in any database, until the subscription ends")
    func reports() {
        var pair = Pair()
        let keys = StoreKeys.plain(ChangeReport.maxKeys) + [CacheKey("k", in: 2)]
        #expect(!pair.subscriber.isConfirmed)
        pair.round()
        #expect(pair.round(keys + [CacheKey("other")], copies: 2) == (keys, false))
        #expect(pair.subscriber.isConfirmed)
        pair.subscriber.want([])
        #expect(pair.round(keys) == ([], false))
        #expect(pair.subscriber.isIdle && !pair.feeds.isWanted)
    }

    @Test("changes count as missed at the start, after a gap, in a long silence and in a new term")
    func missed() {
        var pair = Pair()
        let copies = [1, 1, 0, 1, 1, 0, 0, 0, 0, 0, 1, 1]
        let missed = copies.indices.filter { pair.round(copies: copies[$0]).hasMissed }
        #expect(missed == [0, 3, 9, 10])
        pair.feeds = ChangeFeeds()
        var effects = RequestorEffects()
        pair.subscriber.beginEpoch(isOfSameTerm: false, &effects)
        #expect(effects.hasNewFeed, "the old home has not said how far it had come")
        #expect(!pair.subscriber.isConfirmed && !pair.subscriber.isFed)
        #expect(pair.round([CacheKey("k")]) == ([CacheKey("k")], true))
    }

    @Test("a home that is only late has lost no change")
    func late() {
        var pair = Pair()
        var node = RequestorEffects()
        pair.round()
        for step in 2...20 { pair.subscriber.tick(.zero + .milliseconds(UInt64(step)), every: .milliseconds(1), &node) }
        #expect(node.hasLateChanges && !node.hasMissedChanges)
    }

    @Test("the reports go on through the epochs of one term, and a change waits until its epoch opens")
    func epochs() {
        var lone = LoneHome()
        var subscriber = ChangeSubscriber()
        var node = RequestorEffects()
        func relay(_ body: (inout CacheHome, HomeContext, inout HomeEffects) -> Void) {
            lone.step { home, context, effects in
                body(&home, context, &effects)
                for case (_, .changes(let report)) in effects.send { subscriber.receive(report, &node) }
            }
        }
        subscriber.want([[]])
        subscriber.tick(.zero, every: .milliseconds(1), &node)
        for request in node.send { relay { $0.receive(LoneHome.member, request, $1, into: &$2) } }
        relay { $0.removeAll(by: [], $1, into: &$2) }
        subscriber.beginEpoch(isOfSameTerm: true, &node)
        relay { $0.noteChanges([ChangedKey(CacheKey("k"))], into: &$2) }
        var mayHandOver = true
        relay { mayHandOver = $0.endFeeds(at: 8, into: &$2) }
        #expect(node.changed.isEmpty && !mayHandOver)
        relay { $0.receive(LoneHome.member, .synchronised(view: CacheView()), $1, into: &$2) }
        #expect(node.changed.map(\.key) == [CacheKey("k")] && !node.hasMissedChanges && !node.hasNewFeed)
        lone.lead()
        subscriber.beginEpoch(isOfSameTerm: false, &node)
        #expect(node.hasNewFeed && !lone.home.wantsChanges)
    }

    @Test(
        "a subscriber goes on with a new leader only if no key has changed since the old one's last word",
        arguments: [(7, false), (8, false), (9, true)] as [(UInt64, Bool)]
    )
    func handover(lastChange: UInt64, isClosed: Bool) {
        var lone = LoneHome()
        var subscriber = ChangeSubscriber()
        var node = RequestorEffects()
        func relay(_ body: (inout CacheHome, HomeContext, inout HomeEffects) -> Void) {
            lone.step { home, context, effects in
                body(&home, context, &effects)
                for case (_, .changes(let report)) in effects.send { subscriber.receive(report, &node) }
            }
        }
        func subscribe() {
            subscriber.tick(.zero, every: .milliseconds(1), &node)
            for request in exchange(&node.send, with: []) {
                relay { $0.receive(LoneHome.member, request, $1, into: &$2) }
            }
        }
        subscriber.want([[]])
        subscribe()
        var hasEnded: [Bool] = []
        for applied in [nil, 8] as [UInt64?] { relay { hasEnded.append($0.endFeeds(at: applied, into: &$2)) } }
        #expect(hasEnded == [false, true])

        lone.home.lead(term: 2, lastChange: lastChange)
        relay { $0.noteChanges([ChangedKey(CacheKey("early"))], into: &$2) }
        relay { $0.confirmed($0.ticket, $1, into: &$2) }
        subscriber.beginEpoch(isOfSameTerm: false, &node)
        subscribe()
        relay { $0.receive(LoneHome.member, .synchronised(view: CacheView()), $1, into: &$2) }
        #expect(node.changed.map(\.key) == [CacheKey("early")])
        #expect(!node.hasNewFeed && node.hasMissedChanges == isClosed)
    }

    @Test("a transaction with too many events says so for each key, unless it has gone back")
    func overflow() {
        var log = EventLog(isOn: true)
        for _ in 0...EventLog.limit { log.note(ChangeCauses(.incrby), of: CacheKey("k")) }
        #expect(log.events(changing: [CacheKey("k")]) == [ChangedKey(CacheKey("k"), causes: ChangeCauses(.lost))])
        log.drop(since: 1)
        #expect(log.events(changing: [CacheKey("k")]) == [ChangedKey(CacheKey("k"), causes: ChangeCauses(.incrby))])
    }

    @Test("many or long prefixes give way to few short ones that cover them")
    func covering() {
        let (long, many) = ([UInt8](repeating: 7, count: 64), Array(UInt8(0)...64))
        #expect(PrefixSubscription.covering([[2], [1, 2], [1], [2]]) == [[1], [2]])
        #expect(PrefixSubscription.covering([long + [1], long + [2]]) == [long])
        #expect(PrefixSubscription.covering(many.map { [1, 2, $0] }) == [[1, 2]])
        #expect(PrefixSubscription.covering(many.dropLast().map { [$0] }).count == 64)
        #expect(PrefixSubscription.covering(many.map { [$0] }) == [[]])
    }
}
