// SPDX-License-Identifier: Apache-2.0
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore

/// An operator or a joining node wants this of the cluster, and asks until it has an answer.
struct OutgoingRequest {
    var command: ClusterCommand
    /// A refusal that may pass is no answer.
    var insists = false
    /// The node that has no identity before the answer comes.
    var joiner: Int?
    /// An earlier answer, which was lost, gave the joiner this id.
    var lostAnswer: NodeID?
    /// The process that has the request.
    var asked: (node: Int, incarnation: UInt32)?
    var isOpen = true
}

/// Remembers how far a run has come with its changes.
struct Operator {
    var outgoingRequests: [OutgoingRequest] = []
    /// The number of the script's steps that are done.
    var steps = 0
    var lastStep = WorldTime.zero
    /// The change that is being made is a step of the script, and no random fault.
    var isScripted = false
    var hasPeaked = false
    var hasGoneBack = false
}
