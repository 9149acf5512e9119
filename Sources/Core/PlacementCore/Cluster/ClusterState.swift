// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// The system shard's part of the replicated state that holds the cluster map.
package struct ClusterState: Sendable {
    /// The map, or nil at feature level 1.
    package private(set) var map: ClusterMap?

    package init(map: ClusterMap? = nil) { self.map = map }

    /// The map's version, or zero at feature level 1.
    package var version: UInt64 { map?.version ?? 0 }

    /// Only a node of the map may hold lines of the cache.
    package func admits(_ node: NodeID) -> Bool { map.map { $0.position(of: node) != nil } ?? true }

    /// Applies any command without a trap. `hasLease` says whether a node is in the cache's view.
    package mutating func apply(
        _ command: ClusterCommand,
        stamp: UInt64,
        hasLease: (NodeID) -> Bool
    ) -> ClusterAnswer {
        guard let before = map else {
            guard case .begin(let first) = command, first.isFormed else { return Self.notBegun }
            map = first
            return .done(version: first.version)
        }
        var edit = MapEdit(map: before, stamp: stamp)
        do {
            try edit.apply(command, hasLease: hasLease)
        } catch {
            return .refused(error.kind, reason: error.reason)
        }
        if edit.map != before { edit.map.version += 1 }
        map = edit.map
        return edit.joined.map { .joined($0, version: edit.map.version) } ?? .done(version: edit.map.version)
    }

    package static let keysCannotMove = "keys move from level 7 on; syncline cluster upgrade shows what that waits for"

    package static let notBegun: ClusterAnswer = .refused(
        .upgradeFirst,
        reason: "the cluster is still forming, and cannot change until all nodes of its peers have run at the same time"
    )
}

/// Works on a copy of the map, which is thrown away if the command is refused.
private struct MapEdit {
    struct Refusal: Error {
        let kind: ClusterRefusal
        let reason: String

        init(_ kind: ClusterRefusal, _ reason: String) { (self.kind, self.reason) = (kind, reason) }
    }

    var map: ClusterMap
    let stamp: UInt64
    var joined: NodeID?

    mutating func apply(_ command: ClusterCommand, hasLease: (NodeID) -> Bool) throws(Refusal) {
        switch command {
        case .join(let name, let ticket, let registration, let replacing):
            try join(name, ticket, registration, replacing: replacing)
        case .leave(let node): try leave(position(of: node))
        case .cancelLeave(let node): try cancelLeave(position(of: node))
        case .remove(let node):
            guard !map.removed.contains(node) else { return }
            retire(try position(of: node))
        case .move(let shard, let target, let source): try move(index(of: shard), to: target, from: source)
        case .configure(let settings): try configure(settings)
        case .begin, .finishUpgrade: break
        case .register(let node, let registration): try register(position(of: node), registration)
        case .setState(let node, let old, let new):
            let place = try position(of: node)
            if map.nodes[place].state == old, new != .active || !map.nodes[place].isLeaving { enter(new, place) }
        case .place(let shard, let version, let holders):
            let index = try index(of: shard)
            guard map.shards[index].version == version, holders.canHoldShard,
                holders.allSatisfy({ map.node($0)?.state == .active || map.shards[index].lists($0) })
            else { return }
            map.shards[index].place(holders, version: map.version + 1)
        case .settle(let shard, let version):
            let index = try index(of: shard)
            if map.shards[index].version == version { map.shards[index].settle() }
        case .forget(let node):
            let place = try position(of: node)
            guard [.draining, .down].contains(map.nodes[place].state), map.holdsNothing(node), !hasLease(node)
            else { return }
            map.removed.append(map.nodes.remove(at: place).id)
        case .raise(let level):
            let isKnown = map.nodes.allSatisfy { $0.state == .down || $0.registration.level >= level }
            if isKnown { map.level = max(map.level, level) }
        case .setZone(let node, let zone):
            let place = try position(of: node)
            if map.level >= ClusterMap.zoneLevel { map.nodes[place].zone = zone }
        case .placeSlots(let places):
            guard map.level >= ClusterMap.pieceLevel else { return }
            for place in places where map.layout.learn(place) { map.aimKeys(at: map.keyGoal) }
        case .chooseKeyShards(let count):
            guard map.level >= ClusterMap.pieceLevel, map[.keyShards] == 0, count <= map.shards.count else { return }
            map.aimKeys(at: Int(count))
        case .chooseKeyEvents(let kinds):
            guard map.isUpgraded else { throw Refusal(.upgradeFirst, "the cluster has not finished its upgrade") }
            map.keyEvents = kinds
        }
    }

    private mutating func join(
        _ name: String,
        _ ticket: [UInt8],
        _ registration: Registration,
        replacing: NodeID?
    ) throws(Refusal) {
        var node = ClusterNode(name: name)
        (node.ticket, node.registration) = (ticket, registration)
        guard node.isValid, !ticket.isEmpty else {
            throw Refusal(.invalid, "the node's name, ticket, addresses or weight are not valid")
        }
        if let known = map.nodes.first(where: { $0.ticket == ticket }) {
            guard known.name == name else {
                throw Refusal(.conflict, "this directory has joined as \(known.name); start it with that name")
            }
            joined = known.id
            return
        }
        guard registration.level >= map.level else {
            throw Refusal(.upgradeFirst, "the cluster is at level \(map.level); install a newer program on \(name)")
        }
        guard map.nodes.count < PlacementLimits.members, map.nodes.count + map.removed.count < DecodeLimit.entries
        else { throw Refusal(.conflict, "the cluster has as many nodes as it can have; remove some first") }
        if let place = map.nodes.lastIndex(where: { $0.name == name }) {
            let old = map.nodes[place]
            guard old.id == replacing else { throw Refusal(.answers, old.nameIsTaken) }
            node.hasMoved = old.hasMoved || old.registration.peerAddress != registration.peerAddress
            retire(place)
        }
        while map.node(node.id) != nil || map.removed.contains(node.id) {
            node.generation += 1
            node.id = ClusterNode(name: name, generation: node.generation).id
        }
        (node.state, node.since) = (.joining, stamp)
        map.nodes.append(node)
        map.sortNodes()
        joined = node.id
    }

    private mutating func register(_ place: Int, _ registration: Registration) throws(Refusal) {
        let old = map.nodes[place]
        guard registration.isValid, registration.incarnation > old.registration.incarnation else { return }
        let hasMoved = map.mayHaveMoved(old, to: registration.peerAddress, incarnation: registration.incarnation)
        map.nodes[place].hasMoved = hasMoved
        map.nodes[place].registration = registration
    }

    private mutating func leave(_ place: Int) throws(Refusal) {
        let node = map.nodes[place]
        guard !node.isLeaving else { return }
        let left = map.activeCount - (node.state == .active ? 1 : 0)
        guard left >= map.replicas else {
            throw Refusal(
                .tooFewNodes,
                "without \(node.name), the active nodes (\(left)) could not hold \(map.replicas) copies of each "
                    + "shard; add a node first, or lower replicas with syncline cluster set"
            )
        }
        map.nodes[place].isLeaving = true
        if node.state != .down { enter(.draining, place) }
    }

    private mutating func cancelLeave(_ place: Int) throws(Refusal) {
        let node = map.nodes[place]
        guard node.isLeaving else { return }
        guard map.node(named: node.name)?.id == node.id, !map.holdsNothing(node.id) else {
            throw Refusal(
                .conflict,
                "\(node.name) has given up its copies or its name; let it end, empty its directory and start it again"
            )
        }
        map.nodes[place].isLeaving = false
        if node.state == .draining { enter(.active, place) }
    }

    private mutating func retire(_ place: Int) {
        map.nodes[place].isLeaving = true
        enter(.down, place)
    }

    private mutating func enter(_ state: ClusterNode.State, _ place: Int) {
        guard map.nodes[place].state != state else { return }
        map.nodes[place].state = state
        map.nodes[place].since = stamp
    }

    private mutating func move(_ index: Int, to target: NodeID, from source: NodeID?) throws(Refusal) {
        let node = map.nodes[try position(of: target)]
        var holders = map.shards[index].holders
        guard !holders.contains(target) else {
            guard let source, holders.contains(source) else { return }
            throw Refusal(.conflict, "\(node.name) holds shard \(index) already; choose another node")
        }
        guard node.state == .active else {
            throw Refusal(.conflict, "\(node.name) is \(node.state) and takes no copies; choose an active node")
        }
        func burden(_ id: NodeID) -> Int {
            map.node(id)?.state == .active ? map.shards.count { $0.holders.contains(id) } : .max
        }
        let givers = map.givers(of: map.shards[index], to: target)
        let giver = source ?? givers.reversed().max { burden($0) < burden($1) }
        guard let place = holders.firstIndex(where: { $0 == giver }) else {
            throw Refusal(.conflict, "that node has no copy of shard \(index); see syncline cluster shards")
        }
        guard givers.contains(holders[place]) else {
            throw Refusal(
                .conflict,
                "the zone of \(node.name) would hold too many copies of shard \(index); take the copy from that zone"
            )
        }
        holders[place] = target
        map.shards[index].place(holders, version: map.version + 1)
        map.shards[index].isPinned = true
    }

    private mutating func configure(_ settings: [ClusterSetting]) throws(Refusal) {
        for setting in settings {
            let range = setting.option.range
            guard range.contains(setting.value) else {
                throw Refusal(.invalid, "the value must be from \(range.lowerBound) to \(range.upperBound)")
            }
            if setting.option == .replicas, setting.value > max(map.replicas, map.activeCount) {
                throw Refusal(
                    .tooFewNodes,
                    "the active nodes (\(map.activeCount)) cannot hold \(setting.value) copies; add nodes first"
                )
            }
            if setting.option == .keyShards {
                try check(keyShards: setting.value)
                if setting.value > 0 { map.aimKeys(at: Int(setting.value)) }
            }
            map[setting.option] = setting.value
        }
    }

    private func check(keyShards count: UInt64) throws(Refusal) {
        guard map.level >= ClusterMap.pieceLevel else { throw Refusal(.upgradeFirst, ClusterState.keysCannotMove) }
        guard count <= map.shards.count else {
            throw Refusal(.invalid, "the cluster has no more shards than \(map.shards.count)")
        }
    }

    private func position(of node: NodeID) throws(Refusal) -> Int {
        guard let place = map.position(of: node) else {
            throw Refusal(.notFound, "that node is no member of the cluster; see syncline cluster status")
        }
        return place
    }

    private func index(of shard: ShardID) throws(Refusal) -> Int {
        guard Int(shard.rawValue) < map.shards.count else {
            throw Refusal(.notFound, "the cluster has only the shards 0 to \(map.shards.count - 1)")
        }
        return Int(shard.rawValue)
    }
}

extension ClusterNode {
    var nameIsTaken: String { "\(name) is at \(registration.peerAddress) and answers; give this node another name" }
}
