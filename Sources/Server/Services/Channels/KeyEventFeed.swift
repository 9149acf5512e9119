// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclineCacheCore
import SynclinePorts
import SynclinePrimitives

/// The keyspace events of one connection. It follows the homes' reports of changes, which come only when no node can
/// return the old value, and posts to the subscriber what its topics match and its grants allow.
package final class KeyEventFeed {
    /// The follower of one set of prefixes. Its successor begins before it ends, so that no change falls between them.
    private final class Follower: CacheTracker {
        let prefixes: [[UInt8]]
        weak var feed: KeyEventFeed?

        init(of prefixes: [[UInt8]], for feed: KeyEventFeed) {
            self.prefixes = prefixes
            self.feed = feed
        }

        func note(_ change: ChangedKey) { feed?.post(change) }
        func invalidate(_ key: CacheKey) {}
        func invalidateAll() { feed?.noteGap() }
        func noteLateChanges() {}
    }

    /// The comparisons that the patterns of a connection may take for each byte of an event's channel.
    private static let patternWeight = 1_024
    /// With more topics than this, all keys are followed.
    private static let prefixedTopics = 256

    private let cache: CacheCaller
    private let subscriber: Subscriber
    private var channels: Set<[UInt8]> = []
    private var patterns: [Topic] = []
    private var follower: Follower?
    /// Whether the subscriber has been promised all events.
    private var hasBegun = false

    package init(of cache: CacheCaller, for subscriber: Subscriber) {
        self.cache = cache
        self.subscriber = subscriber
    }

    /// Throws if the topic's events would never come.
    package func add(_ topic: Topic) throws(Problem) {
        guard topic.isOfKeyEvents else { return }
        if let problem = cache.lackOfKeyEvents ?? topic.lackOfEvent { throw problem }
        guard topic.isPattern else { return _ = channels.insert(topic.name) }
        guard patterns.reduce(topic.weight, { $0 + $1.weight }) <= Self.patternWeight else {
            let text = "the patterns for keyspace events of a connection may have \(Self.patternWeight) bytes"
            throw Problem(.limit, "\(text) behind their first * or [, so use fewer")
        }
        patterns.append(topic)
    }

    package func remove(_ topic: Topic) {
        guard topic.isOfKeyEvents else { return }
        if topic.isPattern { patterns.removeAll { $0 == topic } } else { channels.remove(topic.name) }
        if channels.isEmpty, patterns.isEmpty { end() }
    }

    /// Calls `ready` once no event of the topics can be missed any more, unless it ends before.
    package func follow(ready: @escaping () -> Void) {
        guard !channels.isEmpty || !patterns.isEmpty else { return ready() }
        let isMany = channels.count + patterns.count > Self.prefixedTopics
        let prefixes = isMany ? [[]] : (channels.map { Topic($0) } + patterns).map(\.keyPrefix)
        let next = Follower(of: PrefixSubscription.covering(prefixes), for: self)
        let earlier = exchange(&follower, with: next)
        cache.followChanges(under: next.prefixes, next) { [weak self] in
            self?.hasBegun = true
            ready()
        }
        if let earlier { cache.untrack(earlier) }
    }

    package func end() {
        hasBegun = false
        if let ended = follower.take() { cache.untrack(ended) }
    }

    private func noteGap() { if hasBegun { subscriber.post(nil) } }

    private func post(_ change: ChangedKey) {
        guard !change.causes.isEmpty, cache.mayRead(change.key) else { return }
        let name = change.key.name
        let database = Array("@\(change.key.database.number)__:".utf8)
        for event in change.causes.all.map({ Array($0.name.utf8) }) {
            post(ChannelMessage(channel: Topic.keyspace + database + name, payload: event))
            post(ChannelMessage(channel: Topic.keyevent + database + event, payload: name))
        }
    }

    private func post(_ message: ChannelMessage) {
        if channels.contains(message.channel) { subscriber.post((message, nil)) }
        for topic in patterns where KeyPattern(topic.name).matches(message.channel) {
            subscriber.post((message, topic.name))
        }
    }
}

extension Topic {
    fileprivate static let keyspace = Array("__keyspace".utf8)
    fileprivate static let keyevent = Array("__keyevent".utf8)
    private static let events = ChangeCause.allCases.map { Array($0.name.utf8) }

    /// A wider pattern, such as `*`, gets no events, as in a Redis that has them turned off.
    package var isOfKeyEvents: Bool {
        guard kind != .shardChannel, name.starts(with: "__key".utf8) else { return false }
        let start = isPattern ? fixedStart : name[...]
        return [Self.keyspace, Self.keyevent].contains { start.starts(with: $0) || isPattern && $0.starts(with: start) }
    }

    /// What every matching channel begins with.
    private var fixedStart: ArraySlice<UInt8> { isPattern ? name.prefix { !"*?[\\".utf8.contains($0) } : name[...] }

    /// What the names of all its keys begin with. A `*` for the database could match a part of the name too.
    fileprivate var keyPrefix: [UInt8] {
        name.starts(with: Self.keyspace) ? Array(fixedStart.drop { $0 != UInt8(ascii: ":") }.dropFirst()) : []
    }

    fileprivate var lackOfEvent: Problem? {
        guard name.starts(with: Self.keyevent), let colon = name.lastIndex(of: UInt8(ascii: ":")) else { return nil }
        let wanted = Array(name[(colon + 1)...])
        guard !Self.events.contains(where: { isPattern ? KeyPattern(wanted).matches($0) : $0 == wanted }) else {
            return nil
        }
        let text = "Syncline has no such keyspace event; a move or a copy counts as an ordinary write of its keys"
        return Problem(.unsupported, text)
    }
}
