// SPDX-License-Identifier: Apache-2.0

/// The uses of large collections and of channels.
package struct CollectionMetrics: Sendable {
    package let replicaLooks = looks(at: "replica")
    package let homeLooks = looks(at: "leader")
    package let waiting = Gauge("cache_waiting_clients", "The number of clients that wait in a blocking command.")
    package let published = Counter(
        "channel_published_total",
        "The number of messages that this node's clients published."
    )
    package let delivered = Counter(
        "channel_delivered_total",
        "The number of messages handed to this node's subscribers."
    )
    package let gaps = Counter(
        "channel_gaps_total",
        "The number of times that this node found messages of another lost."
    )

    package init() {}

    private static func looks(at place: String) -> Counter {
        Counter(
            "cache_collection_looks_total",
            "The number of looks into large collections, by the place that answered.",
            labels: [MetricLabel("place", place)]
        )
    }
}
