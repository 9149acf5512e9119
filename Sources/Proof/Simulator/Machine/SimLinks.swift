// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineEngine
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineStorage
import SynclineWire

/// One process's end of the simulated network, with the real rules of the handshake.
final class SimLinks: PeerLinks {
    var onHello: (Hello) -> Void = { _ in }
    private let process: SimProcess
    private let memory: KnownPeers
    private let log: Logger
    private var policy: HandshakePolicy
    private var peers: [PeerAddress]

    init(of process: SimProcess, directory: DataDirectory, configuration: EngineConfiguration, log: Logger) {
        self.process = process
        self.log = log
        memory = directory.peers
        peers = configuration.peers
        var own = Hello(directory, registration: configuration.registration)
        own.maxVersion = process.node.version
        policy = HandshakePolicy(own: own, knownNodes: peers.map(\.id), memory: memory.memory)
    }

    private var world: Simulation { process.world }
    var hello: Hello { policy.own }

    func send(_ messages: [PeerMessage], to peer: NodeID) -> Bool {
        // The map may name a node that has not heard yet that it has joined.
        guard process.isAlive, let other = world.positions[peer] else { return false }
        world.send(messages, from: process.node, to: other)
        return isConnected(peer)
    }

    func isConnected(_ peer: NodeID) -> Bool {
        world.positions[peer].map { world.network.isUp(process.node.index, $0) } ?? false
    }

    /// Simulated clients send far too little to load a link.
    func traffic(with peer: NodeID) -> LinkTraffic { LinkTraffic() }

    func setPeers(_ wanted: [PeerAddress]) {
        for old in exchange(&peers, with: wanted) where !wanted.contains(where: { $0.id == old.id }) {
            if process.isAlive, let other = world.positions[old.id] { world.breakConnection(process.node.index, other) }
        }
    }

    func follow(_ map: ClusterMap) {
        policy.follow(map)
        if process.isAlive, world.isWitnessed {
            world.checkers.maps.applied(map, node: process.node.index, &world.violations)
        }
    }

    func knowsAddress(of other: SimNode) -> Bool {
        peers.contains { $0.id == other.id && "\($0.host):\($0.port)" == other.address }
    }

    /// Returns why the peer is turned away, if it is.
    func receive(_ hello: Hello) -> HandshakeRefusal? {
        do {
            _ = try policy.check(hello)
        } catch {
            if policy.remember(hello, refusedAs: error) { memory.store(policy.memory, reportingTo: log) }
            return error
        }
        onHello(hello)
        if policy.meet(hello) { memory.store(policy.memory, reportingTo: log) }
        return nil
    }
}
