// SPDX-License-Identifier: Apache-2.0
import SynclineEngine
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineWire

/// Operators and joining nodes take their requests to any member, which passes them on to the system shard.
extension Simulation {
    func order(_ outgoing: OutgoingRequest, after wait: Interval = .zero) {
        queue.schedule(.outgoing(changes.outgoingRequests.count), at: now + wait)
        changes.outgoingRequests.append(outgoing)
    }

    /// Must be called until the outgoing request has its answer.
    func runOutgoing(_ position: Int) {
        let outgoing = changes.outgoingRequests[position]
        guard outgoing.isOpen else { return }
        queue.schedule(.outgoing(position), at: now + .milliseconds(300))
        if let asked = outgoing.asked, nodes[asked.node].incarnation == asked.incarnation { return }
        let node = anyNode()
        guard let process = node.process else { return }
        changes.outgoingRequests[position].asked = (node.index, node.incarnation)
        process.accept(client: 0, timeout: swarm.requestTimeout) { [unowned self] in
            let answered = process.whileAlive { [unowned self] in outgoingAnswered($0, position) }
            $0.port.submit(.cluster(outgoing.command), to: .system, timeout: nil, completion: answered)
        }
    }

    private func outgoingAnswered(_ response: Response, _ position: Int) {
        changes.outgoingRequests[position].asked = nil
        guard case .cluster(let answer) = response else { return }
        let outgoing = changes.outgoingRequests[position]
        noteWorld("\(outgoing.command) is answered \(answer)")
        switch answer {
        case .done(let version):
            let isCommitted = !isWitnessed || version <= committedMap?.version ?? 0
            violations.expect(isCommitted, .replies, "map \(version) is not committed")
            changes.outgoingRequests[position].isOpen = false
        case .joined(let id, let version): joined(id, version, position)
        case .refused(let refusal, _):
            probes.hit(.changeRefused)
            changes.outgoingRequests[position].isOpen =
                outgoing.insists && refusal != .notFound && !isFutile(outgoing.command)
        }
    }

    /// The node that was thought to be dead is back.
    private func isFutile(_ command: ClusterCommand) -> Bool {
        switch command {
        case .join(let name, _, _, _): present.contains { nodes[$0].name == name }
        case .remove(let id): present.contains { nodes[$0].id == id }
        default: false
        }
    }

    // MARK: Joining

    /// Adds a node with an empty directory, which asks to be let in. Returns false if the run has no room for it.
    func addNode(named name: String? = nil) -> Bool {
        // Random faults leave the machines that the script still needs.
        let reserved = changes.isScripted ? 0 : swarm.growth?.script[changes.steps...].count { $0 == .joinNode } ?? 0
        guard nodes.count + reserved < network.nodeCount else { return false }
        let node = makeNode(named: name)
        node.staysDead = true
        let ticket = (0..<ClusterNode.ticketBytes).map { _ in UInt8(nemesis.random.below(256)) }
        let command = ClusterCommand.join(name: node.name, ticket: ticket, node.plainRegistration)
        order(OutgoingRequest(command: command, insists: true, joiner: node.index))
        return true
    }

    private func joined(_ id: NodeID, _ version: UInt64, _ position: Int) {
        guard let joiner = changes.outgoingRequests[position].joiner, let map = checkers.maps.map(version),
            map.node(id)?.name == nodes[joiner].name, positions[id] == nil
        else { return violations.report(.map, "a join was answered with \(id), which is not that node's in the map") }
        if let earlier = changes.outgoingRequests[position].lostAnswer, map.node(earlier) != nil {
            probes.hit(.joinRepeated)
            violations.expect(earlier == id, .map, "one directory has joined as \(earlier) and as \(id)")
        }
        guard phase != .chaos || !nemesis.random.chance(1, in: 4) else {
            changes.outgoingRequests[position].lostAnswer = id
            return
        }
        changes.outgoingRequests[position].isOpen = false
        probes.hit(map.node(id)?.generation == 1 ? .nodeJoined : .nameTakenOver)
        let node = nodes[joiner]
        node.id = id
        node.admission = map
        node.staysDead = false
        positions[id] = joiner
        present.append(joiner)
        queue.schedule(.restart(node: joiner), at: now)
    }
}
