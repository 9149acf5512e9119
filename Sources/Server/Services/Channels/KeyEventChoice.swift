// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
package import SynclinePlacementCore

/// The kinds of keyspace events that the cluster has chosen, as one node knows them. Any thread may use it.
package final class KeyEventChoice: Sendable {
    private struct State {
        var kinds: KeyEventKinds?
        /// The version of the map that they come from.
        var version: UInt64 = 0
        /// The feeds with wide patterns, which follow the keys only while events are turned on.
        var feeds: [ObjectIdentifier: NIOLoopBound<KeyEventFeed>] = [:]
        /// Those among them that may still miss an event of the chosen kinds.
        var unready: Set<ObjectIdentifier> = []
    }

    private let state = Mutex(State())

    /// They are nil until somebody chooses.
    package var kinds: KeyEventKinds? { state.withLock { $0.kinds } }

    package func follow(_ map: ClusterMap) {
        let feeds = state.withLock { state -> [NIOLoopBound<KeyEventFeed>] in
            guard map.version > state.version else { return [] }
            let wasOn = state.kinds?.isOn == true
            state.version = map.version
            state.kinds = map.keyEvents.map(KeyEventKinds.init(rawValue:))
            guard wasOn != (state.kinds?.isOn == true) else { return [] }
            state.unready = wasOn ? [] : Set(state.feeds.keys)
            return Array(state.feeds.values)
        }
        for feed in feeds { feed.eventLoop.execute { feed.value.followChoice() } }
    }

    /// Returns whether all subscribers of this node get the events that the map of this version has chosen.
    func isInEffect(from version: UInt64) -> Bool { state.withLock { $0.version >= version && $0.unready.isEmpty } }

    func add(_ feed: KeyEventFeed, on loop: any EventLoop) {
        let (id, bound) = (ObjectIdentifier(feed), NIOLoopBound(feed, eventLoop: loop))
        state.withLock { $0.feeds[id] = bound }
    }

    func noteReady(_ id: ObjectIdentifier) { state.withLock { _ = $0.unready.remove(id) } }

    func remove(_ id: ObjectIdentifier) {
        state.withLock { state in
            state.feeds[id] = nil
            state.unready.remove(id)
        }
    }
}
