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
    private let choice: KeyEventChoice
    private var channels: Set<[UInt8]> = []
    private var patterns: [Topic] = []
    /// The patterns that match other channels too, such as `*`. They get events only once somebody has turned those on.
    private var widePatterns: Set<Topic> = []
    private var follower: Follower?
    /// Whether the follower is there for the wide patterns too.
    private var followsWidely = false
    /// Those who wait until the follower can miss nothing.
    private var waiting: [() -> Void] = []
    /// Whether the subscriber has been promised all events.
    private var hasBegun = false

    package init(of cache: CacheCaller, for subscriber: Subscriber, at hub: ChannelHub) {
        self.cache = cache
        self.subscriber = subscriber
        choice = hub.keyEvents
    }

    /// Whether the topic gets events at present, so that its confirmation has to wait for `follow`.
    package func serves(_ topic: Topic) -> Bool {
        topic.isOfKeyEvents || widePatterns.contains(topic) && choice.kinds?.isOn == true
    }

    /// Throws if the topic's events would never come.
    package func add(_ topic: Topic) throws(Problem) {
        guard topic.isOfKeyEvents else {
            guard topic.mayMatchKeyEvents, cache.lackOfKeyEvents == nil else { return }
            if widePatterns.isEmpty { choice.add(self, on: subscriber.loop) }
            return _ = widePatterns.insert(topic)
        }
        if let problem = cache.lackOfKeyEvents ?? topic.lackOfEvent { throw problem }
        guard topic.isPattern else { return _ = channels.insert(topic.name) }
        guard patterns.reduce(topic.weight, { $0 + $1.weight }) <= Self.patternWeight else {
            let text = "the patterns for keyspace events of a connection may have \(Self.patternWeight) bytes"
            throw Problem(.limit, "\(text) behind their first * or [, so use fewer")
        }
        patterns.append(topic)
    }

    package func remove(_ topic: Topic) {
        guard topic.mayMatchKeyEvents else { return }
        if topic.isPattern { patterns.removeAll { $0 == topic } } else { channels.remove(topic.name) }
        if widePatterns.remove(topic) != nil, widePatterns.isEmpty {
            choice.remove(ObjectIdentifier(self))
            followsWidely = false
        }
        if channels.isEmpty, patterns.isEmpty, !followsWidely { stop() }
    }

    /// Calls `ready` once no event of the topics can be missed any more, unless it ends before.
    package func follow(ready: @escaping () -> Void) {
        followsWidely = !widePatterns.isEmpty && choice.kinds?.isOn == true
        waiting.append(ready)
        guard followsWidely || !channels.isEmpty || !patterns.isEmpty else {
            stop()
            return noteReady()
        }
        let isAll = followsWidely || channels.count + patterns.count > Self.prefixedTopics
        let prefixes = isAll ? [[]] : (channels.map { Topic($0) } + patterns).map(\.keyPrefix)
        let next = Follower(of: PrefixSubscription.covering(prefixes), for: self)
        let earlier = exchange(&follower, with: next)
        cache.followChanges(under: next.prefixes, next) { [weak self] in
            self?.hasBegun = true
            self?.noteReady()
        }
        if let earlier { cache.untrack(earlier) }
    }

    /// Events have been turned on or off.
    func followChoice() {
        guard !widePatterns.isEmpty else { return }
        follow { [choice, id = ObjectIdentifier(self)] in choice.noteReady(id) }
    }

    package func end() {
        if !exchange(&widePatterns, with: []).isEmpty { choice.remove(ObjectIdentifier(self)) }
        waiting = []
        stop()
    }

    private func stop() {
        hasBegun = false
        if let ended = follower.take() { cache.untrack(ended) }
    }

    private func noteReady() { for ready in exchange(&waiting, with: []) { ready() } }

    private func noteGap() { if hasBegun { subscriber.post(nil) } }

    private func post(_ change: ChangedKey) {
        guard !change.causes.isEmpty, cache.mayRead(change.key) else { return }
        guard !change.causes.contains(ChangeCauses(.lost)) else { return noteGap() }
        let kinds = choice.kinds ?? .initial
        let name = change.key.name
        let database = Array("@\(change.key.database.number)__:".utf8)
        for cause in change.causes.all where kinds.contains(KeyEventKinds(of: cause)) {
            let event = Topic.events[Int(cause.rawValue)]
            if kinds.contains(.keyspace) {
                post(ChannelMessage(channel: Topic.keyspace + database + name, payload: event))
            }
            if kinds.contains(.keyevent) {
                post(ChannelMessage(channel: Topic.keyevent + database + event, payload: name))
            }
        }
    }

    private func post(_ message: ChannelMessage) {
        if channels.contains(message.channel) { subscriber.post((message, nil)) }
        func offer(to topic: Topic) {
            if KeyPattern(topic.name).matches(message.channel) { subscriber.post((message, topic.name)) }
        }
        patterns.forEach(offer)
        if followsWidely { widePatterns.forEach(offer) }
    }
}

extension Topic {
    fileprivate static let keyspace = Array("__keyspace".utf8)
    fileprivate static let keyevent = Array("__keyevent".utf8)
    fileprivate static let events = ChangeCause.allCases.filter { $0 != .lost }.map { Array($0.name.utf8) }

    /// Whether it is meant for keyspace events alone.
    package var isOfKeyEvents: Bool { name.starts(with: "__key".utf8) && mayMatchKeyEvents }

    fileprivate var mayMatchKeyEvents: Bool {
        guard kind != .shardChannel else { return false }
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
        let text = "Syncline has no such keyspace event, so the subscription would hear nothing"
        return Problem(.unsupported, text)
    }
}
