// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclineCacheCore
package import SynclinePrimitives

/// What a node, or one of its loops, holds in memory. The parts are estimates in bytes.
package struct MemoryFigures: Sendable {
    private var parts: [MemoryPart: Int] = [:]
    /// The bytes that count against `cache-store-bytes` in the node's replicas, and that limit.
    package var storeBytes = 0
    package var storeLimit = 0
    package var types = TypeFigures()
    /// Whether the node refuses new data for lack of memory.
    package var isFull = false
    /// The part of `storeBytes` that cannot be evicted.
    package var keptStoreBytes = 0

    package init() {}

    package subscript(part: MemoryPart) -> Int {
        get { parts[part] ?? 0 }
        set { parts[part] = newValue }
    }

    /// The share of the store's limit that cannot be evicted. At 1, writes are refused.
    package var keptShare: Double { Double(keptStoreBytes) / Double(max(1, storeLimit)) }
    package var total: Int { parts.values.reduce(0, +) }
    package var largest: MemoryPart { MemoryPart.allCases.max { self[$0] < self[$1] } ?? .other }

    fileprivate mutating func add(_ other: MemoryFigures) {
        parts.merge(other.parts, uniquingKeysWith: +)
        storeBytes += other.storeBytes
        storeLimit = max(storeLimit, other.storeLimit)
        types.add(other.types)
        isFull = isFull || other.isFull
        keptStoreBytes += other.keptStoreBytes
    }

}

/// The one account of a node's memory, from which the guard, the metrics and all reports read. Any thread may use it.
package final class MemoryAccount: Sendable {
    private let loops = Mutex(OrderedMap<Int, MemoryFigures>())

    package init() {}

    package func note(_ figures: MemoryFigures, ofLoop loop: Int) { loops.withLock { $0[loop] = figures } }

    /// - Parameter used: All that the process holds. What the loops do not account for is the part `other`.
    package func figures(used: Int? = ProcessStatistics.anonymousBytes()) -> MemoryFigures {
        var sum = loops.withLock { $0.reduce(into: MemoryFigures()) { $0.add($1.value) } }
        sum[.other] = max(0, (used ?? 0) - sum.total)
        return sum
    }

    var metrics: [PulledMetric] {
        let parts = MemoryPart.allCases.map { part in
            PulledMetric(
                "memory_part_bytes",
                "An estimate of the memory for each use.",
                labels: [MetricLabel("part", part.rawValue)]
            ) { Double(self.figures()[part]) }
        }
        let types = KeyType.allCases.map { (type: $0, labels: [MetricLabel("type", $0.word)]) }
        let keys = types.map { type, labels in
            PulledMetric("cache_type_keys", "The number of keys of each type in this node's replicas.", labels: labels)
            {
                Double(self.figures(used: nil).types[type].keys)
            }
        }
        let bytes = types.map { type, labels in
            PulledMetric(
                "cache_type_bytes",
                "The size of the keys of each type in this node's replicas.",
                labels: labels
            ) {
                Double(self.figures(used: nil).types[type].bytes)
            }
        }
        return parts + keys + bytes + [
            PulledMetric("memory_full", "Whether the node refuses new data for lack of memory.") {
                self.figures(used: nil).isFull ? 1 : 0
            },
            PulledMetric("cache_store_bytes", "The size of the store in this node's replicas.") {
                Double(self.figures(used: nil).storeBytes)
            },
            PulledMetric("cache_store_limit_bytes", "The `cache-store-bytes` that holds for this node.") {
                Double(self.figures(used: nil).storeLimit)
            },
            PulledMetric(
                "cache_store_full_ratio",
                "The share of the store's limit that is taken by keys that cannot be evicted."
            ) { self.figures(used: nil).keptShare },
        ]
    }
}
