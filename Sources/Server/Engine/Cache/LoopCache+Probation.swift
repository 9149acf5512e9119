// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica
import SynclineStorage

/// A node loses its lease when it does not answer a shard's leader. Renewals overtake all other messages, so over a
/// congested link it would get another at once, and the leaders would wait for it again.
extension LoopCache {
    /// Ends the probation once all leaders answer in time behind the messages that wait on their links, except those
    /// whose own links are to blame.
    func tryLinks() {
        #if PLANTED_BUGS
            if loop.context.configuration.plantedBug == .noProbation {
                keeper?.endProbation()
                return
            }
        #endif
        let began = clock.now()
        let leaders = Set(loop.map.shardIDs.compactMap { loop.router.leader(of: $0) } + [loop.context.node]).sorted()
            .filter(isWorthWaitingFor)
        var open = leaders.count
        let answered = loop.onThisLoop { [self] (_: [UInt8]) in
            open -= 1
            guard open == 0, loop.isRunning else { return }
            guard clock.now().since(began) <= Self.promptAnswer else { return tryLinks() }
            keeper?.endProbation()
        }
        for leader in leaders { loop.context.ask(leader, .echo, completion: answered) }
    }

    private func isWorthWaitingFor(_ leader: NodeID) -> Bool {
        #if PLANTED_BUGS
            if loop.context.configuration.plantedBug == .probationForAnyLeader { return true }
        #endif
        return loop.upkeep?.links.hasWorseLinks(leader) != true
    }

    /// A little less than the question's timeout.
    private static let promptAnswer = PeerQuestion.echo.timeout - .milliseconds(100)
}
