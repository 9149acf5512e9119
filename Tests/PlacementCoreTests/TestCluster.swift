// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

@testable import SynclinePlacementCore

/// This is the map and its driver, with nodes that report at once and moves that end at the next report.
struct TestCluster {
    var state = ClusterState()
    var driver = PlacementDriver(now: .zero)
    var now = Instant.zero
    var silent: [String] = []
    var full: [String] = []
    var leased: [String] = []
    var needsRoom = false
    var stuckSlot: Int?
    var movesEnd = true
    /// The zone that each node reports.
    var zones: [String: Zone] = [:]
    /// The writes a second that each node reports.
    var writes: [String: UInt32] = [:]
    /// The size of each shard, and what each node has for them. A node that is not named tells no room.
    var size: (ShardID, ClusterMap) -> ShardSize = { shard, _ in ShardSize(shard: shard) }
    var capacities: [String: NodeRoom] = [:]

    init(nodes: Int = 3, shards: Int = 16, replicas: Int = 3) throws {
        let names = (0..<nodes).map { "node-\($0)" }
        let table = try PlacementPlanner.initial(
            members: names.map { Name($0) },
            shards: shards,
            replicas: min(nodes, replicas)
        )
        let first = ClusterMap(
            nodes: names.map { ClusterNode(name: $0) },
            placement: table.assignments,
            replicas: replicas
        )
        apply(.begin(first.begun()))
    }

    var map: ClusterMap { state.map ?? .vacant }

    func id(_ name: String) -> NodeID { map.node(named: name)?.id ?? NodeID(0) }

    func state(of name: String) -> ClusterNode.State? { map.node(named: name)?.state }

    func copies(on name: String) -> Int { map.shards.count { $0.holders.contains(id(name)) } }

    @discardableResult
    mutating func apply(_ command: ClusterCommand) -> ClusterAnswer {
        let leased = leased.map(id)
        return state.apply(command, stamp: now.since(.zero).milliseconds, hasLease: leased.contains)
    }

    /// Takes the command as the leader does from outside, and returns the refusal if there is one.
    @discardableResult
    mutating func ask(_ command: ClusterCommand) -> ClusterRefusal? {
        var command = command
        guard case .refused(let refusal, _) = driver.vet(&command, map, now: now) ?? apply(command) else { return nil }
        return refusal
    }

    @discardableResult
    mutating func join(_ name: String, disk: UInt8 = 0, weight: Int = 1_000) -> ClusterRefusal? {
        var registration = Registration()
        registration.weight = weight
        let ticket = Array((Array(name.utf8) + [UInt8](repeating: disk, count: 16)).prefix(16))
        return ask(.join(name: name, ticket: ticket, registration))
    }

    func room(of node: ClusterNode) -> NodeRoom? {
        guard var room = capacities[node.name] else { return nil }
        room.filled = map.shardIDs.filter { map[$0].voters.contains(node.id) }
        room.led = map.shardIDs.filter { map[$0].holders[0] == node.id }.map { size($0, map) }
        let held = room.filled.map { size($0, map) }
        room.memoryBytes -= held.reduce(0) { $0 + $1.memoryBytes }
        room.diskBytes -= held.reduce(held.map(\.stateBytes).max() ?? 0) { $0 + $1.stateBytes + $1.bodyBytes }
        return room
    }

    /// Lets that many seconds pass, with one round of reports and one step of the driver in each.
    mutating func run(_ seconds: Int, each: (ClusterMap) -> Void = { _ in }) {
        for _ in 0..<seconds {
            now = now + .milliseconds(1_000)
            let map = map
            for node in map.nodes where !silent.contains(map.name(of: node.id) ?? "") {
                var report = MemberReport()
                (report.registration, report.hasRoom, report.isDone) = (
                    node.registration, !full.contains(node.name), true
                )
                report.needsRoom = needsRoom
                report.mapVersion = map.version
                report.room = room(of: node)
                report.zone = zones[node.name]
                report.cacheWrites = writes[node.name] ?? 0
                report.slots = map.layout.places.filter { $0.isMoving && $0.slot != stuckSlot }.map {
                    $0.reaching(SlotPlace.end)
                }
                for shard in map.shardIDs where movesEnd && !map[shard].isSettled && map[shard].holders[0] == node.id {
                    report.moves.append(MoveReport(shard: shard, version: map[shard].version))
                    report.moves[report.moves.count - 1].isComplete = true
                }
                driver.heard(report, from: node.id, map, now: now)
            }
            let (leased, stamp) = (leased.map(id), now.since(.zero).milliseconds)
            for command in driver.step(map, stamp: stamp, hasLease: leased.contains, now: now) { apply(command) }
            each(self.map)
        }
    }
}
