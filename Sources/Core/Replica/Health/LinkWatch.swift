// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What two nodes tell each other twice a second.
package struct Pulse: FieldList, Sendable, Equatable {
    package static let vacant = Pulse()

    /// A reading of the sender's clock, which the receiver returns at once as `pong`.
    var ping: UInt64?
    var pong: UInt64?
    /// The number of the sender's links that have lately been slow, are not timed yet, or are broken.
    var slowLinks = 0
    var state = PulseState()

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&ping)
        try coder.field(&pong)
        try coder.field(&slowLinks)
        try coder.field(&state.served)
        try coder.field(&state.redis)
    }
}

/// What a node can do at present.
package struct PulseState: Sendable, Equatable {
    /// A node's access to the backing store.
    package enum Redis: UInt8, ByteCodable, Sendable {
        /// No backing store, or a connection that may merely be idle.
        case untried = 0
        case unreachable = 1
        case answering = 2
    }

    /// The shards that it leads and serves.
    package var served: [ShardID] = []
    package var redis = Redis.untried

    package init() {}
}

/// What the sockets of a link tell of it.
package struct LinkTraffic: Sendable {
    /// The bytes that it has carried in both directions.
    package var bytes = 0
    /// The kernel's measure, which leaves out the time that messages wait in the two processes.
    package var roundTrip = Interval.zero

    package init() {}
}

/// Times a node's links, and finds out whether other nodes have better ones.
///
/// At a node that carries much, messages on every link wait behind its own work, which no other leader would be spared.
/// Such a node is not behind a narrow link, and only the kernel's round trip shows whether its links are long.
package struct LinkWatch: Sendable {
    private struct Link: Sendable {
        /// The latest round trips, oldest first.
        var roundTrips: [Interval] = []
        var nextPing = Instant.zero
        var heard: Pulse?
        var nextEcho = Instant.zero
        /// The number of late echoes in a row.
        var lateEchoes = 0
        /// Its bytes at the last round trip.
        var counted: (bytes: Int, at: Instant)?

        /// Returns whether it has carried much since the last round trip.
        mutating func count(_ traffic: LinkTraffic, now: Instant) -> Bool {
            guard let (bytes, since) = exchange(&counted, with: (traffic.bytes, now)) else { return false }
            let elapsed = max(now.since(since), LinkWatch.interval)
            return traffic.bytes - bytes >= LinkWatch.loadedBytesPerSecond * Int(elapsed.milliseconds) / 1_000
        }

        /// One long round trip is most likely a pause of a process.
        var lasting: Interval? { roundTrips.count == LinkWatch.samples ? roundTrips.min() : nil }

        var isLong: Bool { lasting ?? .zero >= slowRoundTrip }

        /// Whether it has just been slow, or is not timed yet. An echo that nobody repeats says nothing after a while.
        func seemsSlow(now: Instant) -> Bool {
            roundTrips.max() ?? slowRoundTrip >= slowRoundTrip || lateEchoes > 0 && now < nextEcho + echoInterval
        }
    }

    /// The round trip from which a link counts as slow.
    package static let slowRoundTrip = Interval.milliseconds(200)
    private static let samples = 3
    private static let interval = Interval.milliseconds(500)
    /// The time for which the next ping waits for an answer, so that one pause does not spoil several.
    private static let pongPatience = Interval.milliseconds(2_000)
    /// The pause between two echoes, and the round trip from which one is late.
    private static let echoInterval = Interval.milliseconds(1_000)
    /// A link that has been relieved of its load would at once seem good again.
    private static let congestionMemory = Interval.milliseconds(60_000)
    private static let loadedBytesPerSecond = 2 << 20
    /// Busy nodes work in bursts.
    private static let loadMemory = Interval.milliseconds(5_000)
    /// Nodes do not reconnect to a Redis that has come back at the same moment.
    private static let redisPatience = Interval.milliseconds(3_000)

    package private(set) var hindrance: HealthWatch.Hindrance?
    /// The nodes that are known to lead a shard. One that waits for this node's answer does not serve it yet.
    package var leaders: [NodeID] = []
    /// Whether this node is one of them.
    package var isLeading = false
    /// Whether a peer that others reach has no link to this node. That counts as a slow link, or the node would seem
    /// better placed than one that reaches everybody.
    package var lacksLink = false
    private var links = OrderedMap<NodeID, Link>()
    private var own = Pulse()
    private var cutOffSince: Instant?
    private var loadedUntil = Instant.zero
    /// It outlasts a connection, because congestion breaks those.
    private var congestedUntil = OrderedMap<NodeID, Instant>()
    private var pace = HandoverPace()

    package init() {}

    /// The shards that this node or a linked one serves.
    package var served: [ShardID] { own.state.served + links.flatMap { $0.value.heard?.state.served ?? [] } }

    /// Whether the requests to some leader have lately been late.
    package var lagsBehindLeader: Bool {
        links.contains { $0.value.lateEchoes >= Self.samples && isLeader($0.key) && !hasWorseLinks($0.key) }
    }

    /// Whether this node has to stay out of the cache, because leaders would wait for it over a congested link. One
    /// that has a lease gives it up only if its own links are the worse ones and its shards are gone.
    package func staysOutOfCache(hasLease: Bool) -> Bool {
        lagsBehindLeader && (!hasLease || hindrance == .distant && !isLeading)
    }

    /// Whether a peer has more slow links than this node, and so is to blame for the one between them. Nobody may stay
    /// out of the cache for such a leader, because it can hand its shards only to a node that has a lease.
    package func hasWorseLinks(_ peer: NodeID) -> Bool { links[peer]?.heard?.slowLinks ?? 0 > own.slowLinks }

    private var brokenLinks: Int { lacksLink ? 1 : 0 }

    private func isLeader(_ peer: NodeID) -> Bool {
        links[peer]?.heard?.state.served.isEmpty == false || leaders.contains(peer)
    }

    package func hasPeer(whoseRedisIs state: PulseState.Redis) -> Bool {
        links.contains { $0.value.heard?.state.redis == state }
    }

    /// Whether some link has lately carried so much that it cannot be narrow.
    package func isLoaded(now: Instant) -> Bool { now < loadedUntil }

    /// Whether this node has just had answers from a majority of the voters, among which it may be itself.
    package func reachesMajority(of voters: [NodeID], own node: NodeID, now: Instant) -> Bool {
        let reached = voters.count { voter in
            voter == node || links[voter]?.counted.map { now.since($0.at) < Self.interval * 2 } == true
        }
        return reached > voters.count / 2
    }

    package func roundTrip(to peer: NodeID) -> Interval? { links[peer]?.lasting }

    package mutating func connected(_ peer: NodeID) { links[peer] = Link() }

    package mutating func disconnected(_ peer: NodeID) { links[peer] = nil }

    /// Returns the answer, if one is due.
    package mutating func heard(
        _ pulse: Pulse,
        from peer: NodeID,
        traffic: @autoclosure () -> LinkTraffic = LinkTraffic(),
        now: Instant
    ) -> Pulse? {
        links[peer]?.heard = pulse
        if let sent = pulse.pong.map(Instant.init(nanoseconds:)), var link = links[peer], case let traffic = traffic() {
            if link.count(traffic, now: now) { loadedUntil = now + Self.loadMemory }
            let sample = isLoaded(now: now) ? min(now.since(sent), traffic.roundTrip) : now.since(sent)
            link.roundTrips = link.roundTrips.suffix(Self.samples - 1) + [sample]
            link.nextPing = min(sent, now) + Self.interval
            links[peer] = link
        }
        guard let ping = pulse.ping else { return nil }
        var answer = own
        answer.pong = ping
        return answer
    }

    /// Returns the pulses to send. Due several times a second.
    package mutating func tick(_ state: PulseState, now: Instant) -> [(peer: NodeID, pulse: Pulse)] {
        let before = own
        own.state = state
        for (peer, end) in congestedUntil where end <= now { congestedUntil[peer] = nil }
        // A slow link is told before it has lasted, or the first node to judge would seem the only one to have it.
        own.slowLinks = brokenLinks + links.count { congestedUntil[$0.key] != nil || $0.value.seemsSlow(now: now) }
        hindrance = judge(now)
        var due: [(peer: NodeID, pulse: Pulse)] = []
        for (peer, link) in links where now >= link.nextPing || own != before {
            var pulse = own
            if now >= link.nextPing {
                pulse.ping = now.nanoseconds
                links[peer]?.nextPing = now + Self.pongPatience
            }
            due.append((peer, pulse))
        }
        return due
    }

    /// Returns the peers that are to be asked for an echo. Unlike a pulse it waits behind the clients' requests, and so
    /// shows a link that is too narrow for them. Only the links of leaders carry those.
    package mutating func dueEchoes(now: Instant) -> [NodeID] {
        let due = links.filter { peer, link in
            now >= link.nextEcho && (isLeading || !own.state.served.isEmpty || isLeader(peer))
        }.map(\.key)
        for peer in due { links[peer]?.nextEcho = now + Self.pongPatience }
        return due
    }

    /// Is due when an echo has come or has timed out.
    package mutating func echoEnded(from peer: NodeID, asked: Instant, now: Instant) {
        links.modify(peer) { [loadedUntil] link in
            link.nextEcho = asked + Self.echoInterval
            link.lateEchoes = now >= max(link.nextEcho, loadedUntil) ? link.lateEchoes + 1 : 0
        }
        if links[peer]?.lateEchoes ?? 0 >= Self.samples { congestedUntil[peer] = now + Self.congestionMemory }
    }

    private mutating func judge(_ now: Instant) -> HealthWatch.Hindrance? {
        let isCutOff = own.state.redis == .unreachable && hasPeer(whoseRedisIs: .answering)
        cutOffSince = isCutOff ? cutOffSince ?? now : nil
        if let cutOffSince, now.since(cutOffSince) >= Self.redisPatience { return .cutOffFromRedis }
        let slowLinks = links.count { congestedUntil[$0.key] != nil || $0.value.isLong }
        // Only leaders notice congestion, so their peers seem better off. If the other end is to blame, each of them
        // would take the shards, find the same and pass them on.
        let mayBeToBlame = links.contains { congestedUntil[$0.key] == nil ? $0.value.isLong : !hasWorseLinks($0.key) }
        let isWorse = mayBeToBlame && links.contains { $0.value.heard?.slowLinks ?? .max < slowLinks + brokenLinks }
        return pace.handsOver(isWanted: isWorse, now: now) ? .distant : nil
    }
}
