// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica

@testable import SynclinePorts

/// This is the real state of a system shard, without Raft and without a driver. node-0 is asked.
final class FakeCluster: Sendable {
    private typealias Sink = @Sendable (ClusterMap, ClusterMap) -> Void

    let leads: [ShardID: ShardLead]
    private let first: ClusterMap
    private let silent: [Int]
    private let outage: Response?
    private let state: Mutex<ClusterState>
    private let sinks = Mutex<[Sink?]>([])

    static func id(_ number: Int) -> NodeID { NodeID(name: "node-\(number)") }

    init(
        nodes: Int = 1,
        placement: [[Int]] = [[0]],
        isBegun: Bool = true,
        isUpgraded: Bool = false,
        silent: [Int] = [],
        leads: [ShardLead] = [],
        outage: Response? = nil
    ) {
        first = ClusterMap(
            nodes: (0..<nodes).map { ClusterNode(name: "node-\($0)") },
            placement: placement.map { $0.map(Self.id) },
            replicas: placement[0].count
        )
        var begun = first.begun()
        if isUpgraded { begun.level = ClusterMap.newestLevel }
        state = Mutex(ClusterState(map: isBegun ? begun : nil))
        (self.silent, self.outage) = (silent, outage)
        self.leads = Dictionary(uniqueKeysWithValues: leads.map { ($0.shard, $0) })
    }

    var map: ClusterMap { state.withLock { $0.map } ?? first }

    var watcherCount: Int { sinks.withLock { $0.count { $0 != nil } } }

    var members: [MemberStatus] {
        map.nodes.map { node in
            let isConnected = !silent.map(Self.id).contains(node.id)
            var member = MemberStatus(
                name: node.name,
                address: "\(node.name):7702",
                clientAddress: "\(node.name):7700",
                httpAddress: nil,
                isSelf: node.id == Self.id(0),
                isConnected: isConnected
            )
            (member.membership, member.level) = (node.state, isConnected ? 2 : nil)
            return member
        }
    }

    @discardableResult
    func apply(_ command: ClusterCommand) -> Response {
        if let outage { return outage }
        let old = map
        let answer = state.withLock { $0.apply(command, stamp: 1) { _ in false } }
        if map != old { for sink in sinks.withLock({ $0 }) { sink?(old, map) } }
        return .cluster(answer)
    }

    func watch(_ sink: @escaping @Sendable (ClusterMap, ClusterMap) -> Void) -> @Sendable () -> Void {
        let place = sinks.withLock { sinks in
            sinks.append(sink)
            return sinks.count - 1
        }
        return { self.sinks.withLock { $0[place] = nil } }
    }
}
