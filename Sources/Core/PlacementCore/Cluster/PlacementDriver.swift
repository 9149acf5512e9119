// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Decides at the system shard's leader which nodes are up and where the shards go.
///
/// It only logs goals, and each shard's leader walks there by itself, so a successor has nothing to resume. All that it
/// remembers are the nodes' reports. It counts silence from the moment it first knew of a node, so no clocks are
/// compared, and nobody is called down because the leader changed.
package struct PlacementDriver: Sendable {
    package struct Timing: Sendable {
        /// A new leader places nothing for this long, unless every node has reported.
        package var warmUp: Interval = .milliseconds(5_000)
        /// A node that was heard within this time answers.
        package var answering: Interval = .milliseconds(3_000)
        /// After this much silence a node gets no more replicas, and another disk may take its name.
        package var silence: Interval = .milliseconds(10_000)
        /// A node that could not take a replica gets no replicas for this long.
        package var avoidance: Interval = .milliseconds(600_000)
        /// Only a node that has been active for this long gets the system shard for the sake of balance.
        package var probation: Interval = .milliseconds(60_000)

        package init() {}
    }

    struct Contact: Sendable {
        /// The moment when it last reported, or when the driver first knew of it.
        var heardAt: Instant
        /// The last report. It is nil before the first report, and after the link to the node has broken.
        var report: MemberReport?
        var avoidedUntil = Instant.zero
    }

    let timing: Timing
    let began: Instant
    var contacts = OrderedMap<NodeID, Contact>()
    /// What the leaders of the shards have last said of their sizes.
    var sizes = OrderedMap<ShardID, ShardSize>()
    /// The plan is kept while its grounds stay, so that the moves that are made do not change those that are to come.
    var plan: Plan?
    /// By the map these nodes may be voters of a shard that has not settled, but its leader has failed to fill them.
    var outsiders = OrderedMap<ShardID, [NodeID]>()
    private var nextReminder = Instant.zero
    private var writers: WriterWatch
    #if PLANTED_BUGS
        package var plantedBug: PlantedClusterBug?
    #endif

    package init(timing: Timing = Timing(), now: Instant) {
        self.timing = timing
        began = now
        writers = WriterWatch(now: now)
    }

    package mutating func heard(_ report: MemberReport, from node: NodeID, _ map: ClusterMap, now: Instant) {
        guard let known = map.node(node), report.registration.incarnation >= known.registration.incarnation else {
            return
        }
        contacts[node] = Contact(heardAt: now, report: report, avoidedUntil: contacts[node]?.avoidedUntil ?? .zero)
        for size in report.room?.led ?? [] where Int(size.shard.rawValue) < map.shards.count {
            sizes[size.shard] = size
        }
        if map.keyShard != nil { writers.note(report.cacheWrites, of: node) }
        // The room comes back when the replica is called off, and the next one would fill it again.
        if !report.hasRoom, map.shards.contains(where: { $0.arriving.contains(node) }) { avoid(node, now) }
        for move in report.moves where Int(move.shard.rawValue) < map.shards.count {
            let shard = map[move.shard]
            guard let stalled = move.stalled, !shard.isSettled, shard.holders.contains(stalled) else { continue }
            let known = outsiders[move.shard] ?? []
            if shard.voters.contains(stalled) || !known.isEmpty {
                guard move.version == shard.version else { continue }
                if !known.contains(stalled) { (outsiders[move.shard], plan) = (known + [stalled], nil) }
            }
            avoid(stalled, now)
        }
    }

    private mutating func avoid(_ node: NodeID, _ now: Instant) {
        contacts.modify(node) { [end = now + timing.avoidance] in $0.avoidedUntil = end }
    }

    /// What a node has said may not hold once its link is gone.
    package mutating func lost(_ node: NodeID) {
        contacts.modify(node) { $0.report = nil }
        writers.lost(node)
    }

    /// Returns what to propose. It is due again only after all of that has been applied.
    ///
    /// - Parameter stamp: the cluster time.
    package mutating func step(
        _ map: ClusterMap,
        stamp: UInt64,
        hasLease: (NodeID) -> Bool,
        now: Instant
    ) -> [ClusterCommand] {
        for node in map.nodes where contacts[node.id] == nil { contacts[node.id] = Contact(heardAt: now) }
        if contacts.count > map.nodes.count {
            for id in contacts.keys where map.node(id) == nil { contacts[id] = nil }
        }
        for shard in outsiders.keys where map[shard].isSettled { outsiders[shard] = nil }
        let replaces = map[.replaceAfter] > 0 && !isPartitioned(map, now)
        var commands = map.nodes.compactMap { node in
            change(of: node, map, replaces: replaces, isKept: { hasLease($0.id) || awaits($0, map, stamp, now) }, now)
        }
        for move in contacts.values.compactMap(\.report).flatMap(\.moves) where move.isComplete {
            guard Int(move.shard.rawValue) < map.shards.count, !map[move.shard].isSettled,
                map[move.shard].version == move.version
            else { continue }
            commands.append(.settle(move.shard, version: move.version))
        }
        if map.commonLevel > map.level, map.awaitedForUpgrade.isEmpty { commands.append(.raise(level: map.level + 1)) }
        guard commands.isEmpty else { return commands }
        if let command = moveSlots(map, now) ?? followWriters(map, now) { return [command] }
        let isInformed = map.nodes.allSatisfy { $0.state == .down || contacts[$0.id]?.report != nil }
        return isInformed || now.since(began) >= timing.warmUp ? placements(map, stamp: stamp, now) : []
    }

    /// Notes what the shards have done, and otherwise begins the next move. One slot moves at a time.
    private func moveSlots(_ map: ClusterMap, _ now: Instant) -> ClusterCommand? {
        guard map.level >= ClusterMap.pieceLevel else { return nil }
        let reports = contacts.values.compactMap(\.report)
        var known = map.layout
        for place in reports.flatMap(\.slots) { known.learn(place) }
        guard known == map.layout else { return .placeSlots(known.places.filter { $0 != map.layout.places[$0.slot] }) }
        if map.gainsBySpreading, reports.contains(where: \.needsRoom) {
            return .chooseKeyShards(UInt64(map.shards.count))
        }
        // The shards may know of moves that a map from a restored disk lacks, so they are heard first.
        guard now.since(began) >= timing.answering else { return nil }
        // A move towards an earlier goal holds up no other, because it may wait for the room that they make.
        let moving = map.layout.places.filter(\.isMoving)
        guard map[.moves] > 0, !moving.contains(where: { $0.target == map.wantedShard(of: $0.slot) }) else {
            return nil
        }
        let due = map.movesToBegin.filter { next in !moving.contains { $0.source == next.source } }
        guard !due.isEmpty else { return nil }
        let ledger = ledger(map)
        let isStale = map.nodes.contains { answers($0.id, now) && contacts[$0.id]?.report?.mapVersion != map.version }
        return due.first { ledger.misfit($0, isStale: isStale) == nil }.map { .placeSlots([$0]) }
    }

    /// Only the preference changes, so a node that is drained or unhealthy still does not lead.
    private mutating func followWriters(_ map: ClusterMap, _ now: Instant) -> ClusterCommand? {
        guard let id = map.keyShard, case let shard = map[id], let leader = shard.holders.first,
            case let mayBeChosen = leader != shard.founders.first && answers(leader, now),
            let node = writers.successor(of: leader, mayBeChosen: mayBeChosen, now: now),
            map[.moves] > 0, shard.isSettled, shard.holders.contains(node), map.node(node)?.state == .active
        else { return nil }
        // The old plan would put the former leader back.
        plan = nil
        return .place(id, after: shard.version, holders: [node] + shard.holders.filter { $0 != node })
    }

    /// Returns once a second the nodes that have not said that they know this map.
    package mutating func uninformed(of map: ClusterMap, now: Instant) -> [NodeID] {
        guard now >= nextReminder else { return [] }
        nextReminder = now + MemberReport.interval
        return map.nodes.map(\.id).filter { id in
            !answers(id, now) || contacts[id]?.report?.mapVersion ?? 0 < map.version
        }
    }

    /// More than a third of the nodes are silent. That is more likely the network than the nodes, so none is replaced.
    package func isPartitioned(_ map: ClusterMap, _ now: Instant) -> Bool {
        let serving = map.nodes.filter { $0.state == .active || $0.state == .draining }
        return serving.count { silence(of: $0.id, now) >= timing.answering } * 3 > serving.count
    }

    func silence(of node: NodeID, _ now: Instant) -> Interval { contacts[node].map { now.since($0.heardAt) } ?? .zero }

    func answers(_ node: NodeID, _ now: Instant) -> Bool {
        contacts[node]?.report != nil && silence(of: node, now) < timing.answering
    }

    private func change(
        of node: ClusterNode,
        _ map: ClusterMap,
        replaces: Bool,
        isKept: (ClusterNode) -> Bool,
        _ now: Instant
    ) -> ClusterCommand? {
        let report = answers(node.id, now) ? contacts[node.id]?.report : nil
        if let report, report.registration.isValid, report.registration.incarnation > node.registration.incarnation {
            return .register(node.id, report.registration)
        }
        if let report, report.zone != node.zone, map.level >= ClusterMap.zoneLevel {
            return .setZone(node.id, report.zone)
        }
        if report != nil, node.state == .joining || node.state == .down {
            return .setState(node.id, from: node.state, to: node.isLeaving ? .draining : .active)
        }
        let hasEnded = node.state == .down || (node.state == .draining && contacts[node.id]?.report?.isDone == true)
        if hasEnded { return map.holdsNothing(node.id) && !isKept(node) ? .forget(node.id) : nil }
        let grace = max(.milliseconds(map[.replaceAfter]), timing.answering)
        return replaces && silence(of: node.id, now) >= grace ? .setState(node.id, from: node.state, to: .down) : nil
    }

    /// A node that went down with its whole zone is likely to return with it, and could not if it had been removed. So
    /// it stays a member until another node of its zone has been back for `replace-after`.
    private func awaits(_ node: ClusterNode, _ map: ClusterMap, _ stamp: UInt64, _ now: Instant) -> Bool {
        #if PLANTED_BUGS
            if plantedBug == .lostZoneRemoved { return false }
        #endif
        guard node.zone != nil, !node.isLeaving else { return false }
        return map[.replaceAfter] == 0
            || !map.nodes.contains { other in
                other.zone == node.zone && other.state == .active && answers(other.id, now)
                    && contacts[other.id]?.report?.zone == node.zone && stamp >= other.since + map[.replaceAfter]
            }
    }

    /// Checks what only the reports can tell about a command from outside, and returns the refusal if there is one.
    package func vet(_ command: inout ClusterCommand, _ map: ClusterMap, now: Instant) -> ClusterAnswer? {
        switch command {
        case .join(let name, let ticket, let registration, _):
            let old = map.nodes.last { $0.name == name }
            let isFree = old.map { $0.state == .down || silence(of: $0.id, now) >= timing.silence } ?? false
            if let old, !isFree, !map.nodes.contains(where: { $0.ticket == ticket }) {
                return .refused(.answers, reason: old.nameIsTaken)
            }
            command = .join(name: name, ticket: ticket, registration, replacing: isFree ? old?.id : nil)
        case .remove(let id):
            // A new leader has not heard from anybody yet.
            guard let node = map.node(id), node.state != .down, answers(id, now) || now.since(began) < timing.answering
            else { return nil }
            return .refused(
                .answers,
                reason: "\(node.name) may still be running; use syncline cluster leave, or stop it and ask again"
            )
        case .move(let shard, let target, _):
            guard let node = map.node(target), Int(shard.rawValue) < map.shards.count, node.state == .active,
                !map[shard].holders.contains(target)
            else { return nil }
            let lack = ledger(map).misfit(shard, at: target).map { "its \($0.lack) has too little room for the shard" }
            guard let reason = unfitness(of: target, now) ?? lack else { return nil }
            return .refused(.conflict, reason: "\(node.name) takes no copies because \(reason); choose another node")
        case .finishUpgrade(let without): return vetUpgrade(&command, without: without, map, now)
        case .leave, .cancelLeave, .configure, .chooseKeyEvents: break
        case .begin, .register, .setState, .place, .settle, .forget, .raise, .setZone, .placeSlots, .chooseKeyShards:
            return .refused(.invalid, reason: "only the placement driver may propose this change")
        }
        return nil
    }

    /// The level rises by itself once every node knows it, so it is only left to give one up.
    private func vetUpgrade(_ command: inout ClusterCommand, without: [NodeID], _ map: ClusterMap, _ now: Instant)
        -> ClusterAnswer?
    {
        let older = map.nodes.filter { node in
            (node.state != .down || map.awaitedForUpgrade.contains(node.id))
                && (contacts[node.id]?.report?.registration ?? node.registration).level < ClusterMap.newestLevel
        }
        guard let last = older.last else { return nil }
        // A new leader has not heard from anybody yet.
        func mayRun(_ node: ClusterNode) -> Bool { answers(node.id, now) || now.since(began) < timing.answering }
        if let node = older.first(where: { !without.contains($0.id) || mayRun($0) }) {
            let remedy =
                without.contains(node.id)
                ? ", or ask again when it has been stopped for some seconds"
                : mayRun(node) ? "" : ", or give it up with --without \(node.name)"
            return .refused(.upgradeFirst, reason: "\(node.name) has an older program; upgrade it\(remedy)")
        }
        guard older.count == 1 else {
            return .refused(.upgradeFirst, reason: "several nodes are away; give each up with syncline cluster remove")
        }
        command = .remove(last.id)
        return nil
    }

    /// Says why the node gets no replicas at present.
    func unfitness(of node: NodeID, _ now: Instant) -> String? {
        guard let contact = contacts[node] else { return nil }
        if now.since(contact.heardAt) >= timing.silence { return "it does not answer" }
        if contact.report?.hasRoom == false { return "its disk or memory is full" }
        return now < contact.avoidedUntil ? "it could not take its last one" : nil
    }
}

extension ClusterMap {
    /// The nodes that are down with a program for just this level. The next one would lock that program out, although
    /// the operator may be about to put it back on the others.
    fileprivate var awaitedForUpgrade: [NodeID] {
        guard level >= Self.transactionLevel else { return [] }
        return nodes.filter { $0.state == .down && !$0.isLeaving && $0.registration.level == level }.map(\.id)
    }
}
