// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclinePrimitives

/// The blocking commands of one loop. It holds a line of each of their keys, which a push has to take away. Homes know
/// nothing of waiters, so those of a dead node take nothing.
final class WaitingRoom {
    private final class Watch: CacheTracker {
        let key: CacheKey
        let service: CacheService
        private let room: WaitingRoom
        /// The waiters in the order of their arrival.
        var waiters = OrderedMap<UInt64, CollectionWait>()
        var isLooking = false
        /// Whether the look that is under way may miss a change.
        var isOutdated = false
        /// The pause before the next look if the home grants no line.
        var pause = TimeAmount.zero

        init(_ key: CacheKey, in room: WaitingRoom, service: CacheService) {
            self.key = key
            self.room = room
            self.service = service
        }

        func invalidate(_ key: CacheKey) { room.review(self) }
        func invalidateAll() { room.review(self) }
    }

    private static let maxFlowing = 1_024
    private static let longestPause = TimeAmount.milliseconds(100)

    private var watches: [CacheKey: Watch] = [:]
    private var due = OrderedMap<CacheKey, Watch>()
    private var lastPlace: UInt64 = 0
    /// The keys whose last pop has succeeded. A line of such a key would only slow the next push.
    private(set) var flowing: Set<CacheKey> = []

    func notePop(of key: CacheKey, hasSucceeded: Bool) {
        if flowing.count >= Self.maxFlowing { flowing = [] }
        if hasSucceeded { flowing.insert(key) } else { flowing.remove(key) }
    }

    /// Lets the waiter sleep, in its old place if it has one.
    func admit(_ waiter: CollectionWait) {
        lastPlace += 1
        let place = waiter.place ?? lastPlace
        waiter.place = place
        for key in waiter.keys {
            let watch = watches[key] ?? Watch(key, in: self, service: waiter.service)
            watches[key] = watch
            watch.waiters[place] = waiter
            review(watch)
        }
    }

    func remove(_ waiter: CollectionWait) {
        guard let place = waiter.place else { return }
        for case let watch? in waiter.keys.map({ watches[$0] }) {
            watch.waiters[place] = nil
            if watch.waiters.isEmpty {
                watches[watch.key] = nil
                watch.service.port.untrack(watch)
            } else {
                // It may have been woken for a member that it has left.
                review(watch)
            }
        }
        if watches.isEmpty { watches = [:] }
    }

    /// The looks come later and in the order of the keys, since trackers are told in any order and within a step.
    private func review(_ watch: Watch) {
        guard !watch.waiters.isEmpty else { return }
        guard !watch.isLooking else { return watch.isOutdated = true }
        if due.isEmpty {
            watch.service.loop.assumeIsolated().execute {
                for (_, watch) in exchange(&self.due, with: OrderedMap()) { self.look(watch) }
            }
        }
        due[watch.key] = watch
    }

    private func look(_ watch: Watch) {
        guard !watch.isLooking, watch.waiters.contains(where: { $0.value.isAsleep }) else { return }
        watch.isLooking = true
        watch.isOutdated = false
        watch.service.port.track(watch.key, watch)
        watch.service.port.read(watch.key, CacheReadOptions(timeout: watch.service.timeout)) { [self] result in
            watch.isLooking = false
            switch result {
            case .failed(let failure):
                for (_, waiter) in watch.waiters where waiter.isAsleep { waiter.end(.failed(Problem(failure))) }
            case .found(let read):
                wake(watch, for: read)
                if PlantedServiceBug.pushDuringLookMissed.isPlanted { return }
                watch.pause =
                    read.state == .invalid ? min(Self.longestPause, watch.pause * 2 + .milliseconds(1)) : .zero
                if read.state == .invalid {
                    watch.service.loop.assumeIsolated().scheduleTask(in: watch.pause) { self.review(watch) }
                } else if watch.isOutdated {
                    review(watch)
                }
            }
        }
    }

    private func wake(_ watch: Watch, for read: CacheRead) {
        let collection = read.collection
        var groups: Set<[UInt8]> = []
        let suited = watch.waiters.lazy.map(\.value).filter { waiter in
            // One consumer of each group looks, also when the stream has gone, and the next when that one has left.
            waiter.group.map { groups.insert($0).inserted } ?? (waiter.type == collection?.type)
        }
        // Other readers of a stream take nothing from each other.
        var left = collection.flatMap { $0.type == .stream ? nil : $0.count } ?? .max
        var woken: [CollectionWait] = []
        for waiter in suited {
            woken.append(waiter)
            left -= 1
            if left == 0 { break }
        }
        for waiter in woken { waiter.wake(for: watch.key, at: read.version) }
    }
}
