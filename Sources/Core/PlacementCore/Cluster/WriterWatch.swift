// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Finds the node whose clients make most of the cache's writes. Each write is spared a round trip if that node leads.
///
/// Misses do not count, because a change of leader empties the caches and would thus be the cause of the next.
struct WriterWatch: Sendable {
    /// A period has several reports of each node, and says nothing if it has fewer writes than these.
    private static let period = Interval.milliseconds(2_500)
    private static let fewestWrites: UInt64 = 10
    /// A node must have three quarters of the writes for this long.
    private static let proof = Interval.milliseconds(10_000)
    /// A leader that has had them stays for this long, so that clients which take turns do not move it.
    private static let tenure = Interval.milliseconds(60_000)

    private var writes = OrderedMap<NodeID, UInt64>()
    private var periodBegan: Instant
    private var busiest: (node: NodeID, since: Instant)?
    private var kept: (node: NodeID, until: Instant)?
    private var isNew = true

    init(now: Instant) { periodBegan = now }

    mutating func note(_ count: UInt32, of node: NodeID) { writes[node] = (writes[node] ?? 0) + UInt64(count) }

    /// The clients of a node that has gone do not take turns.
    mutating func lost(_ node: NodeID) { if kept?.node == node { kept = nil } }

    /// Returns the node that should lead instead of `leader`, at most once in a period.
    /// - Parameter mayBeChosen: Whether an earlier driver may have chosen that leader, and taken its tenure along.
    mutating func successor(of leader: NodeID?, mayBeChosen: Bool, now: Instant) -> NodeID? {
        guard now.since(periodBegan) >= Self.period else { return nil }
        if exchange(&isNew, with: false), mayBeChosen { kept = leader.map { ($0, now + Self.tenure) } }
        let began = exchange(&periodBegan, with: now)
        let counts = exchange(&writes, with: OrderedMap())
        let total = counts.values.reduce(0, +)
        guard total >= Self.fewestWrites, let node = counts.first(where: { $0.value * 4 >= total * 3 })?.key else {
            busiest = nil
            return nil
        }
        let since = busiest.flatMap { $0.node == node ? $0.since : nil } ?? began
        busiest = (node, since)
        if node == leader { kept = (node, now + Self.tenure) }
        if let kept, kept.node == leader, now < kept.until { return nil }
        return now.since(since) >= Self.proof ? node : nil
    }
}
