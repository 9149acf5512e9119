// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclinePlacementCore

/// Whoever wants to hear of each new cluster map adds a closure here. They are called on the first loop.
final class MapWatchers: Sendable {
    typealias Watcher = @Sendable (_ old: ClusterMap, _ new: ClusterMap) -> Void

    private let table = Mutex<(next: UInt64, watchers: [UInt64: Watcher])>((1, [:]))

    func add(_ watcher: @escaping Watcher) -> UInt64 {
        table.withLock { table in
            table.next += 1
            table.watchers[table.next] = watcher
            return table.next
        }
    }

    func remove(_ handle: UInt64) { table.withLock { $0.watchers[handle] = nil } }

    func tell(_ old: ClusterMap, _ new: ClusterMap) {
        for watcher in table.withLock({ Array($0.watchers.values) }) { watcher(old, new) }
    }
}

extension NodeContext {
    /// Shows the present map and each later one, for as long as the node runs. An older one may come after a newer.
    package func followMap(_ sink: @escaping @Sendable (ClusterMap) -> Void) {
        _ = mapWatchers.add { sink($1) }
        sink(map)
    }
}
