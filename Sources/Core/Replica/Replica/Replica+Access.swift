// SPDX-License-Identifier: Apache-2.0
import SynclineAccessCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineRaftCore

extension Replica {
    /// A replica that knows no tokens halts at the first access command in the log. That entry must therefore make a
    /// principal, and it waits until every replica knows tokens. Later commands need only a quorum, unless
    /// they name a database, which every node must be able to read.
    ///
    /// This is mutating only in name, as `reply` is.
    mutating func refusalAsFirst(_ command: AccessCommand) -> AccessRefusal? {
        if command.needsDatabases, state.cluster.map?.level ?? 0 < ClusterMap.databaseLevel { return .olderNode }
        if command.needsChannels, state.cluster.map?.level ?? 0 < ClusterMap.collectionLevel { return .olderNode }
        guard state.access.isUnused else { return nil }
        var trial = AccessState()
        if case .refused(let refusal) = trial.apply(command) { return refusal }
        return allSupport(.principals) ? nil : .olderNode
    }
}

extension Request {
    /// Returns the reply that stands in for a peer's if the request must not be sent there, because a peer that cannot
    /// read a request closes the link. The version is nil while the peer is not connected.
    package func replyInPlaceOfPeer(version: UInt16?, isLeader: @autoclosure () -> Bool) -> RoutedReply? {
        // Without a link the request would be lost, and its caller would wait a second for it to be sent again.
        guard let version else { return .notLeader(hint: nil) }
        guard version < requiredFeature.version else { return nil }
        let answer: AccessResponse
        switch self {
        case .access: answer = .refused(.olderNode)
        case .accessTable(let known): answer = AccessState().table(newerThan: known)
        case .cluster(.finishUpgrade) where isLeader():
            let reason = "the system shard's leader has an older program; upgrade it, as syncline cluster upgrade shows"
            return .answer(.cluster(.refused(.upgradeFirst, reason: reason)))
        case .cluster(let command) where isLeader():
            let refusal = ClusterAnswer.refused(.upgradeFirst, reason: ClusterState.keysCannotMove)
            return .answer(.cluster(command.movesKeys ? refusal : ClusterState.notBegun))
        case .cluster: return .notLeader(hint: nil)
        default:
            return .answer(.busy(reason: Response.olderLeader))
        }
        // A shard that an older node leads has no principals. An older follower proves nothing, as it may have halted.
        return isLeader() ? .answer(.access(answer)) : .notLeader(hint: nil)
    }
}
