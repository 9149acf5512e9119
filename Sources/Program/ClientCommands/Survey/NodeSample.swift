// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport
import SynclineFormats

/// What one node said about itself at one moment.
struct NodeSample: Sendable {
    /// A part of `GET /status`.
    struct Status: Decodable, Sendable {
        var node: String
        var version: String
        var cluster: String
        var incarnation: UInt64
        var time: Int64
        var ready: Bool
        var nodes: [ClusterView.Member]
        var shards: [ShardView]
        var mapVersion, level: UInt64
        var missingCopies: Int
        var settings: ClusterView.Settings
        var zoneRisks: [ClusterView.ZoneRisk]
        var slots: [SlotView]

        enum CodingKeys: String, CodingKey {
            case node, version, incarnation, ready, nodes, shards, level, settings, slots
            case mapVersion = "map_version"
            case missingCopies = "missing_copies"
            case zoneRisks = "zone_risks"
            case cluster = "cluster_id"
            case time = "time_ms"
        }
    }

    let address: Endpoint
    let status: Status
    let metrics: MetricValues
    let takenAt: ContinuousClock.Instant
    /// The node's clock is ahead of this machine's by `offset` seconds, give or take `error`.
    let clock: (offset: Double, error: Double)

    init(_ address: Endpoint, node: String? = nil, timeout: Duration) async throws(HTTPError) {
        self.address = address
        let before = WallClock.milliseconds
        let answer = try await HTTPRequest.send("/status", to: [address], node: node, timeout: timeout)
        let error = Double(abs(WallClock.milliseconds - before) + 1) / 2_000
        status = try ClusterRequests.checked(answer).decoded(Status.self)
        clock = ((Double(status.time) - Double(before)) / 1_000 - error, error)
        // A balancer could pick another node for the second request.
        let same = status.node.isEmpty ? nil : status.node
        let page = try await HTTPRequest.send("/metrics", to: [address], node: same, timeout: timeout)
        takenAt = .now
        metrics = MetricValues(try ClusterRequests.checked(page).body)
    }

    var name: String { status.node }

    func member(_ name: String) -> ClusterView.Member? { status.nodes.first { $0.name == name } }

    func isLinked(to name: String) -> Bool { member(name)?.isConnected == true }

    func shard(_ number: Int) -> ShardView? { status.shards.first { $0.shard == number } }

    /// Returns nil if the node did not answer then or has restarted since, which resets its counters.
    func growth(since earlier: ClusterSurvey?) -> (metrics: MetricValues, seconds: Double)? {
        guard let old = earlier?[name], old.status.incarnation == status.incarnation else { return nil }
        return (metrics.since(old.metrics), (takenAt - old.takenAt) / .seconds(1))
    }
}
