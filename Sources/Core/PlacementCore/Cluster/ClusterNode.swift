// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// A node says this about itself at each start.
package struct Registration: FieldList, Sendable, Equatable {
    package static let vacant = Registration()
    package static let maxAddressBytes: Int = 262

    /// The node's incarnation, or zero until it has registered for the first time.
    package var incarnation: UInt64 = 0
    package var nonce: UInt64 = 0
    /// The highest feature level that the node's program understands.
    package var level: UInt64 = ClusterMap.newestLevel
    /// Each address is `host:port`, or empty while it is not known.
    package var peerAddress: String = ""
    package var clientAddress: String = ""
    package var httpAddress: String = ""
    /// The weight is in thousandths, within `NodeWeight.range`.
    package var weight: Int = NodeWeight.one.perMille
    /// The services that the node's ports take, as bits.
    package var served: UInt8 = .max

    package init() {}

    var isValid: Bool {
        NodeWeight.range.contains(weight)
            && [peerAddress, clientAddress, httpAddress].allSatisfy { $0.utf8.count <= Self.maxAddressBytes }
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&incarnation)
        try coder.field(&nonce)
        try coder.field(&level)
        try coder.field(&peerAddress)
        try coder.field(&clientAddress)
        try coder.field(&httpAddress)
        try coder.field(&weight)
        try coder.byte(&served)
    }
}

/// One member of the cluster, as the map has it.
package struct ClusterNode: FieldList, Sendable, Equatable {
    package enum State: UInt8, ByteCodable, Sendable, CaseIterable {
        /// The node is known and holds nothing. Its first report makes it active.
        case joining = 1
        /// The node is given replicas.
        case active = 2
        /// The node gives its replicas away, and serves meanwhile.
        case draining = 3
        /// The node is replaced wherever there is room.
        case down = 4
    }

    package static let vacant = ClusterNode(name: "")
    package static let ticketBytes: Int = 16

    package var id: NodeID
    package var name: String
    /// The first node of a name has generation 1. A wiped disk comes back as the next one.
    package var generation: UInt64
    /// Random bytes that stand for the node's directory. Nodes that `peers` named have none.
    package var ticket: [UInt8] = []
    package var state: State = .active
    /// The cluster time at which the node entered its state.
    package var since: UInt64 = 0
    /// The node will not become active again by itself: it was asked to leave, or its name went to another disk.
    package var isLeaving: Bool = false
    /// The name has had another peer address, so what `peers` says about it may be out of date.
    package var hasMoved: Bool = false
    /// The zone that the node has reported last. No node has one below feature level 4.
    package var zone: Zone?
    package var registration: Registration = Registration()

    package init(name: String, generation: UInt64 = 1) {
        let first = NodeID(name: name)
        id = generation == 1 ? first : NodeID(StableHash.combine(first.rawValue, generation))
        self.name = name
        self.generation = generation
    }

    var isValid: Bool {
        (1...PlacementLimits.nameBytes).contains(name.utf8.count) && registration.isValid
            && (ticket.isEmpty || ticket.count == Self.ticketBytes)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&id)
        try coder.field(&name)
        try coder.amount(&generation)
        try coder.bytes(&ticket, limit: Self.ticketBytes)
        try coder.field(&state)
        try coder.amount(&since)
        try coder.field(&isLeaving)
        try coder.flag(&hasMoved, andZone: &zone)
        try coder.field(&registration)
    }
}
