// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineEngine
import SynclineLockCore
import SynclinePlacementCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRaftCore
import SynclineReplica
import SynclineStorage

extension SimulationOptions {
    func plant(in engine: inout EngineConfiguration) {
        #if PLANTED_BUGS
            engine.plantedBug = bug()
            engine.replica.raft.plantedBug = plantedRaftBug
            engine.replica.raft.plantedMembershipBug = bug()
            engine.replica.home.plantedBug = bug()
            engine.replica.home.plantedTransactionBug = bug()
            engine.replica.home.hidesLostKeys = planted == "lost-keys-hidden"
            engine.router.plantedGatheringBug = bug()
            engine.cache.requestor.plantedBug = bug()
        #endif
    }

    func withBug(_ run: () -> Void) {
        #if PLANTED_BUGS
            Planting.name.withValue(caseName, operation: run)
        #else
            run()
        #endif
    }

    func planting(in calls: FileSystemCalls) -> FileSystemCalls {
        #if PLANTED_BUGS
            var calls = calls
            calls.plantedBug = bug()
        #endif
        return calls
    }
}

#if PLANTED_BUGS
    extension SimulationOptions {
        var plantedRaftBug: PlantedRaftBug? {
            switch planted {
            case "vote-before-persist": .voteBeforePersist
            case "commit-old-term-by-counting": .commitOldTermByCounting
            case "ack-before-fsync": .ackBeforeFsync
            case "stale-read-index-retry": .staleReadIndexRetry
            default: nil
            }
        }

        var plantedLockBug: PlantedLockBug? {
            switch planted {
            case "grant-without-session-check": .grantWithoutSessionCheck
            case "expiry-from-deposed-leader": .expiryFromDeposedLeader
            case "token-not-rising": .tokenNotRising
            default: nil
            }
        }

        var plantedTransactionBug: PlantedTransactionBug? { bug() }

        var plantedClusterBug: PlantedClusterBug? { bug() }

        /// The command line says `keep-lines` for `keepLines`.
        private var caseName: String? {
            guard let words = planted?.split(separator: "-"), let first = words.first else { return nil }
            return words.dropFirst().reduce(String(first)) { $0 + $1.prefix(1).uppercased() + $1.dropFirst() }
        }

        private func bug<Bug: RawRepresentable<String>>() -> Bug? { caseName.flatMap(Bug.init) }

        var plantedQueueBug: PlantedQueueBug? {
            switch planted {
            case "consumer-end-forgets": .consumerEndForgetsDeliveries
            case "bodies-of-delayed": .bodiesOfDelayedDropped
            default: bug()
            }
        }
    }
#endif
