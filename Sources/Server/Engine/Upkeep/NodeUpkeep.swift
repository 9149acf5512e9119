// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// The work that a node does once, however many loops it has: health, memory, membership and questions to peers.
///
/// It is confined to the first loop, where the links and the system shard live.
package final class NodeUpkeep {
    unowned let loop: ShardLoop
    package let membership: MembershipKeeper
    let scrubber: Scrubber
    var questions: OpenQuestions
    var health: HealthWatch
    var hindrance: HealthWatch.Hindrance?
    private(set) var links = LinkWatch()
    private(set) var service: ServiceWatch
    var failover: FailoverWatch
    /// The times of the next look after memory, and of the last request to the allocator to give some back.
    var nextRelief = Instant.zero
    var lastTrim = Instant.zero
    /// Whether memory needs a look on every tick, which is a sixth of what an idle node does.
    var isMemoryNear = false
    /// The slots that have yet to move, while the keys are spreading.
    var slotsToSpread: Int?

    var context: NodeContext { loop.context }
    var log: Logger { loop.log }

    init(on loop: ShardLoop) {
        self.loop = loop
        membership = MembershipKeeper(on: loop)
        scrubber = Scrubber(on: loop)
        questions = OpenQuestions(random: loop.context.directory.random)
        health = HealthWatch(node: loop.context.node)
        failover = FailoverWatch(patience: loop.router.configuration.requestTimeout)
        service = ServiceWatch(shards: loop.router.shardCount, patience: loop.router.configuration.requestTimeout)
    }

    func peerConnected(_ node: NodeID) {
        health.connected(node)
        links.connected(node)
        failover.noteNewLink()
        loop.tellSeals(to: node)
    }

    func peerDisconnected(_ node: NodeID) {
        health.disconnected(node)
        links.disconnected(node)
        context.noteSeals(nil, of: node)
    }

    /// Nodes tell each other which shards they serve, and time their links by those messages.
    func sendPulses(_ now: Instant) {
        var state = PulseState()
        state.served = context.vitals.served(now: now).sorted()
        let needsProof = links.hasPeer(whoseRedisIs: .unreachable)
        state.redis = loop.backingStore?.access(needsProof: needsProof, now: now) ?? .untried
        links.lacksLink = if case .cutOff = health.hindrance { true } else { false }
        for (peer, pulse) in links.tick(state, now: now) { loop.enqueue(.pulse(pulse), to: peer) }
        askForEchoes(now)
        context.vitals.isLoaded = links.isLoaded(now: now)
        let hasLease = loop.cache.lease.keeper?.own(now: now) != nil
        service.note(served: links.served, hasLease: hasLease, now: now)
    }

    private func askForEchoes(_ now: Instant) {
        #if PLANTED_BUGS
            // Echoes are a second defence against both bugs, and would hide them.
            if [.slowCommitsIgnored, .noProbation].contains(context.configuration.plantedBug) { return }
        #endif
        links.leaders = loop.map.shardIDs.compactMap { loop.router.leader(of: $0) }
        links.isLeading = links.leaders.contains(context.node)
        for peer in links.dueEchoes(now: now) {
            let ended = loop.onThisLoop { [unowned self] (_: [UInt8]) in
                links.echoEnded(from: peer, asked: now, now: context.clock.now())
            }
            context.ask(peer, .echo, completion: ended)
        }
    }

    func receive(_ pulse: Pulse, from node: NodeID) {
        guard
            let answer = links.heard(
                pulse,
                from: node,
                traffic: context.links.traffic(with: node),
                now: context.clock.now()
            )
        else { return }
        loop.enqueue(.pulse(answer), to: node)
        loop.scheduleTurn()
    }
}
