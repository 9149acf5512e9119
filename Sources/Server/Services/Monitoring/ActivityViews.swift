// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore

/// A list that all nodes have contributed to, but for those that gave no answer.
package struct ClusterList<Item: Sendable>: Sendable {
    package var items: [Item] = []
    /// The number of items before any limit.
    package var total = 0
    package var silentNodes: [String] = []
}

/// An item and the node that has it.
package struct AtNode<Item: Sendable>: Sendable {
    package let node: String
    package let item: Item
}

package struct HotKey: Sendable {
    package struct Client: Sendable {
        package let node: String
        package let user: KeyUser
        package let rate: Double
    }

    package let key: CacheKey
    /// The requests in a second.
    package var rate = 0.0
    package var clients: [Client] = []
}

/// The keys that stand out in a cluster.
package struct TopKeys: Sendable {
    package var hot: [HotKey] = []
    /// The requests for any key in a second.
    package var requestRate = 0.0
    package var big: [KeySize] = []
    package var long: [KeySize] = []
    package var silentNodes: [String] = []

    /// Adds the rates of the nodes, and puts the hottest keys and their busiest clients first.
    init(_ samples: [AtNode<KeySample>]) {
        var keys: [CacheKey: HotKey] = [:]
        for sample in samples where sample.item.milliseconds > 0 {
            func rate(_ requests: Int) -> Double { Double(requests * 10_000 / sample.item.milliseconds) / 10 }
            requestRate += rate(sample.item.requests)
            for row in sample.item.rows {
                var hot = keys[row.key] ?? HotKey(key: row.key)
                hot.rate += rate(row.requests)
                hot.clients += row.users.map { HotKey.Client(node: sample.node, user: $0, rate: rate($0.requests)) }
                hot.clients.sort { $0.rate > $1.rate }
                keys[row.key] = hot
            }
        }
        hot = keys.values.sorted { ($1.rate, $0.key) < ($0.rate, $1.key) }
    }
}
