// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The keyspace events of a transaction in their order. What it commits is only the sum of its commands.
package struct EventLog: Sendable {
    /// No subscriber could take more at once.
    package static let limit: Int = 1 << 18

    /// Whether anybody may want the events. Otherwise it stays empty.
    package let isOn: Bool
    private var events: [ChangedKey] = []

    package init(isOn: Bool) { self.isOn = isOn }

    /// A mark, to which it can return.
    package var count: Int { events.count }

    package mutating func note(_ causes: ChangeCauses, of key: CacheKey) {
        if PlantedFeedBug.repeatedEventDropped.isPlanted, events.contains(ChangedKey(key, causes: causes)) { return }
        if isOn, events.count < Self.limit { events.append(ChangedKey(key, causes: causes)) }
    }

    package mutating func drop(since mark: Int) { if mark < events.count { events.removeSubrange(mark...) } }

    /// Gives a write since the mark the name of the command that it is a part of. A removal keeps its own.
    package mutating func rename(since mark: Int, to cause: ChangeCause) {
        guard mark < events.count, !events[mark].causes.contains(ChangeCauses(.del)) else { return }
        events[mark].causes = events[mark].causes.intersection(ChangeCauses(.new)).union(ChangeCauses(cause))
    }

    package mutating func reverse(since mark: Int) { if mark < events.count { events[mark...].reverse() } }

    /// Returns the events, or if they were too many one that says so for each changed key.
    package func events(changing keys: @autoclosure () -> [CacheKey]) -> [ChangedKey] {
        events.count < Self.limit ? events : keys().map { ChangedKey($0, causes: ChangeCauses(.lost)) }
    }
}
