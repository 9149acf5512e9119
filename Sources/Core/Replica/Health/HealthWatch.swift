// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineRaftCore

/// What a node tells its peers about itself whenever it changes.
package struct HealthReport: FieldList, Sendable, Equatable {
    package static let vacant = HealthReport()

    /// The peers to which it has a link.
    var reached: [NodeID] = []
    /// The milliseconds by which its loops or its disk have lately been late, rounded to a power of two.
    var delay: UInt64 = 0

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&reached)
        try coder.amount(&delay)
    }
}

/// Decides whether a node should leave leadership to the others, by comparing it with its peers.
///
/// A leader must reach every node, because all hold lines of its cache and ask it for leases and tokens. A majority is
/// not enough. Only the peers can tell a broken link from a dead node, and a slow node from a busy cluster.
package struct HealthWatch: Sendable {
    package enum Hindrance: Equatable, Sendable {
        /// Another peer has a link to this one.
        case cutOff(from: NodeID)
        case slow(milliseconds: UInt64)
        /// It has lately been slow, and leads only in place of a node that is hindered now.
        case recovering
        /// Another node has fewer slow links.
        case distant
        /// Another node reaches the backing store.
        case cutOffFromRedis

        package var reluctance: Reluctance {
            switch self {
            case .cutOff, .cutOffFromRedis: .cutOff
            case .slow, .distant: .slow
            case .recovering: .asked
            }
        }
    }

    private static let lookInterval = Interval.milliseconds(100)
    /// Nodes do not notice the start or the death of a peer at the same moment.
    private static let linkPatience = Interval.milliseconds(800)
    private static let window = Interval.milliseconds(1_000)
    private static let windows = 5
    private static let slowMilliseconds: UInt64 = 200
    /// Clients that keep many large requests under way pile them up at whichever node is behind for a moment.
    private static let slowMillisecondsUnderLoad: UInt64 = 2_000
    private static let slowFactor: UInt64 = 8
    /// Beside slow peers, that factor is reached only long after requests have begun to time out.
    private static let grave: (milliseconds: UInt64, factor: UInt64) = (2_000, 4)
    /// A node that leads nothing has less to do, and would at once seem fast again.
    private static let probation = Interval.milliseconds(60_000)
    /// The part of the probation in which it still counts as slow.
    private static let recovery = Interval.milliseconds(10_000)

    package private(set) var hindrance: Hindrance?
    package private(set) var report = HealthReport()
    private let node: NodeID
    /// All peers with a link, and whether each has been sent `report`.
    private var peers = OrderedMap<NodeID, Bool>()
    private var reports = OrderedMap<NodeID, HealthReport>()
    /// A peer that only others reach. Finding it takes a step for each link in the cluster, so it waits for a change.
    private var missing: NodeID?
    private var isChanged = false
    private var cutOff: (peer: NodeID, since: Instant)?
    private var slow: (milliseconds: UInt64, seenAt: Instant)?
    /// The longest delay in each of the last windows, and in the present one.
    private var delays = [UInt64](repeating: 0, count: Self.windows)
    private var longest = Interval.zero
    private var nextWindow = Instant.zero
    private var nextLook = Instant.zero

    package init(node: NodeID) { self.node = node }

    package mutating func connected(_ peer: NodeID) {
        peers[peer] = false
        isChanged = true
    }

    package mutating func disconnected(_ peer: NodeID) { (peers[peer], reports[peer], isChanged) = (nil, nil, true) }

    /// A report may come before the link is up in both directions.
    package mutating func heard(_ report: HealthReport, from peer: NodeID) {
        (reports[peer], isChanged) = (report, true)
    }

    /// Returns the peers that are to be sent `report`.
    ///
    /// - Parameter delay: how long the node's work has been held up at this moment.
    /// - Parameter isLoaded: whether its links carry much.
    package mutating func tick(delay: Interval, isLoaded: Bool, now: Instant) -> [NodeID] {
        longest = max(longest, delay)
        guard now >= nextLook else { return [] }
        nextLook = now + Self.lookInterval
        if now >= nextWindow {
            delays = delays.dropFirst() + [longest.milliseconds]
            (longest, nextWindow) = (.zero, now + Self.window)
        }
        let lasting = delays.min() ?? 0
        hindrance = judge(lasting, isLoaded: isLoaded, now)
        var next = HealthReport()
        next.reached = peers.keys
        // It is told before it has lasted long, or the first node of a cluster that slows down would seem the only one.
        let recent = delays.suffix(2).min() ?? 0
        if recent * Self.slowFactor >= Self.slowMilliseconds { next.delay = 1 << (63 - recent.leadingZeroBitCount) }
        let isNews = exchange(&report, with: next) != next
        let uninformed = peers.filter { isNews || !$0.value }.map(\.key)
        for peer in uninformed { peers[peer] = true }
        return uninformed
    }

    private mutating func judge(_ lasting: UInt64, isLoaded: Bool, _ now: Instant) -> Hindrance? {
        let known = reports.filter { peers[$0.key] != nil }.map(\.value)
        if exchange(&isChanged, with: false) {
            missing = known.lazy.flatMap(\.reached).first { [node, peers] in $0 != node && peers[$0] == nil }
        }
        cutOff = missing.map { ($0, $0 == cutOff?.peer ? cutOff?.since ?? now : now) }
        if let last = slow?.seenAt, now.since(last) >= Self.probation { slow = nil }
        let limit = isLoaded ? Self.slowMillisecondsUnderLoad : Self.slowMilliseconds
        let factor = lasting >= Self.grave.milliseconds && !isLoaded ? Self.grave.factor : Self.slowFactor
        if lasting >= limit, known.count(where: { $0.delay <= lasting / factor }) * 2 > known.count {
            slow = (slow?.milliseconds ?? lasting, now)
        }
        if let cutOff, now.since(cutOff.since) >= Self.linkPatience { return .cutOff(from: cutOff.peer) }
        return slow.map { now.since($0.seenAt) < Self.recovery ? .slow(milliseconds: $0.milliseconds) : .recovering }
    }
}
