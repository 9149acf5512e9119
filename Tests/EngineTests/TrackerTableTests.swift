// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives
import Testing

@testable import SynclineEngine
@testable import SynclinePorts

@Suite("Whom a loop tells that copies are no longer good")
struct TrackerTableTests {
    private final class Client: CacheTracker {
        func invalidate(_ key: CacheKey) {}
        func invalidateAll() {}
    }

    private static let shards = 4
    private var table = TrackerTable(slots: shards)
    private let first = Client()
    private let second = Client()
    private let watcher = Client()

    private static func keys(_ count: Int, of shard: Int) -> [CacheKey] {
        var found: [CacheKey] = []
        var number = 0
        while found.count < count {
            let key = CacheKey("k\(number)")
            if CacheKey.shard(hash: key.hash, count: shards).rawValue == shard { found.append(key) }
            number += 1
        }
        return found
    }

    /// Nil: the client is not told. An empty list: everything is to go.
    private static func told(_ notices: [TrackerTable.Notice], _ client: Client) -> [CacheKey]? {
        let own = notices.filter { $0.tracker === client }
        #expect(own.count <= 1, "each is told once")
        return own.first.map { $0.keys?.sorted() ?? [] }
    }

    @Test("a shard whose home moves takes its own keys along, and no others")
    mutating func shard() {
        let (moved, others) = (Self.keys(5, of: 1), Self.keys(5, of: 2))
        for key in moved + others { table.track(key, first) }
        table.track(moved[0], second)
        table.track(others[0], second)
        var notices = table.take(.shard(ShardID(1)))
        #expect(Self.told(notices, first) == moved.sorted() && Self.told(notices, second) == [moved[0]])
        #expect(table.take(.shard(ShardID(1))).isEmpty, "once is enough")
        #expect(table.take(.key(moved[0])).isEmpty)
        notices = table.take(.key(others[0]))
        #expect(Self.told(notices, first) == [others[0]] && Self.told(notices, second) == [others[0]])
        // What was read again is told again.
        table.track(moved[0], second)
        #expect(Self.told(table.take(.shard(ShardID(1))), second) == [moved[0]])
    }

    @Test("a shard that has several slots takes the keys of all of them")
    mutating func slots() {
        let keys = (0..<3).map { Self.keys(1, of: $0)[0] }
        for key in keys { table.track(key, first) }
        #expect(table.take(.shard(ShardID(1))) { _ in [1, 2] }.map(\.keys) == [[keys[1]], [keys[2]]])
    }

    @Test("with more keys of the shard than are named, everything goes, and is told once")
    mutating func many() {
        for key in Self.keys(TrackerTable.maxNamedKeys, of: 0) { table.track(key, second) }
        for key in Self.keys(TrackerTable.maxNamedKeys + 1, of: 0) + Self.keys(3, of: 3) { table.track(key, first) }
        let notices = table.take(.shard(ShardID(0)))
        #expect(Self.told(notices, first) == [])
        #expect(Self.told(notices, second)?.count == TrackerTable.maxNamedKeys)
        #expect(table.take(.shard(ShardID(3))).isEmpty)
        #expect(table.trackerCount == 2)
    }

    @Test("a lost lease takes everything from who has something, and a shard from who follows prefixes")
    mutating func everything() {
        table.track(CacheKey("a"), first)
        table.trackPrefix(Array("a".utf8), watcher)
        table.trackPrefix(Array("b".utf8), watcher)
        #expect(Self.told(table.take(.shard(ShardID(0))), watcher) == [])
        table.track(CacheKey("a"), first)
        table.track(CacheKey("b"), second)
        _ = table.take(.key(CacheKey("b")))
        let notices = table.take(.everything)
        #expect(Self.told(notices, first) == [] && Self.told(notices, watcher) == [])
        #expect(Self.told(notices, second) == nil, "it has nothing")
        #expect(Self.told(table.take(.unknownChanges), watcher) == [])
        #expect(table.take(.key(CacheKey("a"))).isEmpty, "a line that leaves is no change")
        #expect(table.take(.change(ChangedKey(CacheKey("a")))).map(\.tracker).contains { $0 === watcher })
    }

    @Test("who has gone is told nothing")
    mutating func untracked() {
        for key in Self.keys(3, of: 0) + Self.keys(3, of: 1) { table.track(key, first) }
        table.trackPrefix([], watcher)
        table.untrack(first)
        table.untrack(watcher)
        #expect(table.trackerCount == 0)
        #expect(table.take(.shard(ShardID(0))).isEmpty && table.take(.everything).isEmpty)
    }
}

extension TrackerTable {
    fileprivate mutating func take(_ departure: Departure) -> [Notice] { take(departure) { [Int($0.rawValue)] } }
}
