// SPDX-License-Identifier: Apache-2.0
import SynclineSimulator
import Testing

/// How far the deep tier searches one scenario, and what that search must have seen.
struct SearchPlan: CustomTestStringConvertible {
    let scenario: String
    /// The least number of seeds.
    let seeds: Int
    /// The paths that some seed must take. One that few seeds take needs a scenario with a `FaultScript` instead.
    let reaches: [Probe]
    let hitsPerSeed: [Probe: Int]

    private init(_ scenario: String, seeds: Int = 4, reaches: [Probe] = [], hitsPerSeed: [Probe: Int] = [:]) {
        self.scenario = scenario
        self.seeds = seeds
        self.reaches = reaches
        self.hitsPerSeed = hitsPerSeed
    }

    var testDescription: String { scenario }

    static let all: [SearchPlan] = [
        Self(
            "mix",
            seeds: 40,
            reaches: [
                .leaderElected, .leaderDeposed, .leadershipTransferred, .logConflictTruncated, .oldTermEntryCommitted,
                .snapshotTaken, .snapshotChunkStored, .snapshotInstalled, .recoveredFromSnapshot, .tornTailCut,
                .stalledFramesDelivered, .requestForwarded, .requestRetried, .answerUnknown, .answerNotDone,
                .duplicateCommandApplied, .waitQueued, .waitGranted, .waitTimedOut, .waitCancelled, .multiGranted,
                .converted, .deadlockVictim, .semaphoreGranted, .electionWon, .reentrantAcquire, .lockBroken,
                .lockDelay, .sessionExpired, .sessionClosed, .waitEndedBySession, .readAnswered, .digestCompared,
                .codecRoundTrip,
            ]
        ),
        Self(
            "trouble",
            seeds: 40,
            reaches: [
                .servedInTrouble, .workRefused, .workTakenAgain, .snapshotFailed, .endedByDiskError, .diedInFileCall,
                .diedInRecovery, .writeJournalled, .journalReplayed, .outageUncounted, .historyContradicted, .lockTaken,
                .orderReceived, .copyInvalidated, .eventWatched, .redisFetched, .tagRemoved,
            ]
        ),
        Self("calm"),
        Self("partitions"),
        Self("bridge"),
        Self("load"),
        Self("datagrams"),
        Self("crashes"),
        Self("power-cut"),
        Self("pause-leader"),
        Self("slow-disk"),
        Self("full-disk"),
        Self("clock-drift"),
        Self("transfers"),
        Self("leases"),
        Self("stale-read"),
        Self("figure-8"),
        Self("deposed-expiry"),
        Self("sessions"),
        Self("old-disk", reaches: [.oldDiskRestored]),
        Self("damage", seeds: 6, reaches: [.damageDetected, .logMended, .snapshotMended]),
        Self("snapshots", seeds: 8, reaches: [.snapshotInstalled, .recoveredFromSnapshot]),
        Self("owner-deadlock", seeds: 6, reaches: [.crossShardVictim]),
        Self(
            "queues",
            seeds: 12,
            reaches: [
                .messagePublished, .publishRepeated, .publishFenced, .queueFull, .messageDelivered, .messageRedelivered,
                .deliveredToWaiting, .receiveTimedOut, .receiveCancelled, .messageAcked, .settledAgain, .receiptStale,
                .leaseExpired, .keyHeld, .messageDied, .deadLetterMoved, .messageRedriven, .messageExpired,
                .messageDropped, .messageCancelled, .queuePurged, .queueDeleted, .queuePaused, .wrongLanes,
                .consumerOpened, .noCredit, .bodyReadFromDisk, .messageDrained, .publishGathered, .runSplit,
            ]
        ),
        Self("queue-snapshots", seeds: 8, reaches: [.bodyReadFromDisk, .snapshotInstalled]),
        Self("sqs", seeds: 12),
        Self("sqs-overload", reaches: [.overloadEnded]),
        Self("crashing-workers", seeds: 8, reaches: [.suspectDelivered, .neighbourSpared]),
        Self("queue-consumers", seeds: 8, reaches: [.consumerExpired, .consumerResumed, .notResumed]),
        Self(
            "dead-letters",
            seeds: 12,
            reaches: [.deadLetterTransferred, .redriveTransferred, .transferRefused, .settledLate]
        ),
        Self(
            "cache-homes",
            seeds: 20,
            reaches: [
                .cacheHit, .cacheFilled, .cacheWritten, .cacheConditionFailed, .cacheSynchronised, .cacheLeaseLost,
                .cacheSuspected, .cacheEvicted, .cacheNotDone, .cacheUnknown,
            ]
        ),
        Self("short-leases", seeds: 10, reaches: [.cacheHit, .cacheRemovedEarly, .cacheLeaseLost]),
        Self("cache", seeds: 20, reaches: [.cacheHit, .cacheExpired, .cacheEvicted]),
        Self("host-pause", seeds: 20, reaches: [.cacheHit, .cacheLeaseLost, .leaderDeposed]),
        Self("cache-volatile", seeds: 10, reaches: [.cacheSilentWrite, .cacheSynchronised]),
        Self("cache-together", reaches: [.cacheTogether, .cacheWritten, .cacheConditionFailed]),
        Self("cache-sets", seeds: 3, reaches: [.cacheSetsShared, .cacheWritten]),
        Self(
            "commits",
            seeds: 46,
            reaches: [
                .commitDone, .commitConflict, .commitUnknown, .commitSnapshot, .commitKeysHeld, .commitCrowded,
                .commitDecided, .commitAbandoned, .commitOutcomeTold, .commitAmbushed, .commitFlushed, .cacheExpired,
                .recoveredFromSnapshot,
            ]
        ),
        Self("cache-eviction", seeds: 10, reaches: [.cacheHit, .cacheSilentWrite, .storeEvicted, .snapshotInstalled]),
        Self(
            "commits-eviction",
            seeds: 10,
            reaches: [.commitDecided, .commitFlushed, .storeEvicted, .snapshotInstalled]
        ),
        Self("commits-calm", reaches: [.commitCrowded, .commitKeysHeld], hitsPerSeed: [.commitUnknown: 0]),
        Self("rounds", reaches: [.roundShared, .commitConflict]),
        Self("job-queues", reaches: [.pipelineShared, .homePeeked]),
        Self(
            "batches",
            seeds: 24,
            reaches: [.batchRan, .batchesShared, .writeJoined, .pipelineShared, .commitKeysHeld]
        ),
        Self("listings", seeds: 12, reaches: [.keysListed, .writeJoined]),
        Self("prefix-locks", seeds: 12, reaches: [.prefixListed]),
        Self("flushes", seeds: 8, reaches: [.flushedAtOnce, .commitDecided]),
        Self("no-lines", seeds: 8, reaches: [.commitDecided]),
        Self("readers", reaches: [.shareConfirmed]),
        Self("io-threads", reaches: [.cacheWritten, .waitGranted]),
        Self("application", reaches: [.lockTaken, .orderReceived]),
        Self("collections", seeds: 12, reaches: [.commitDone, .draftAtHome]),
        Self("collections-moving", reaches: [.commitDone]),
        Self("blocking-pops", reaches: [.popWaited, .popAbandoned]),
        Self("commands", seeds: 8, reaches: [.everyCommandServed, .doubtResolved, .subscriberClosed]),
        Self("groups-and-events", reaches: [.groupWaited, .entryClaimed, .eventHeard]),
        Self("event-hand-overs", reaches: [.eventHeard, .leadershipTransferred]),
        Self("turns", seeds: 6, reaches: [.waiterServedFirst, .messagePublished]),
        Self("commands-in-pieces", seeds: 6, reaches: [.pieceFollowed]),
        Self("pieces", seeds: 8, reaches: [.pieceFollowed, .commitDecided]),
        Self("one-store", seeds: 8, reaches: [.storeEvicted, .storeDrained]),
        Self("commits-lag", reaches: [.commitCrowded, .commitDecided]),
        Self("commits-redis", seeds: 8, reaches: [.redisFetched, .commitWithoutRedis, .commitDecided]),
        Self("commits-moving", seeds: 6, reaches: [.jointCommitted, .copyDeleted, .commitDecided]),
        Self(
            "tokens",
            seeds: 8,
            reaches: [.principalChanged, .principalsRead, .duplicateCommandApplied, .snapshotInstalled]
        ),
        Self(
            "membership",
            seeds: 40,
            reaches: [
                .learnerAdded, .learnerDropped, .jointCommitted, .membershipTruncated, .trapSprung, .snapshotInstalled,
                .copyBegun, .copyDeleted, .copyCameBack, .nodeJoined, .joinRepeated, .nameTakenOver, .changeRefused,
                .nodeCalledDown, .nodeRemoved, .nodeEnded, .lostNodeReturned,
            ]
        ),
        Self("growth", hitsPerSeed: [.nodeJoined: 6, .nodeEnded: 6]),
        Self("hundred", seeds: 1, reaches: [.nodeJoined, .nodeRemoved, .copyBegun]),
        Self("rolling-upgrade", seeds: 12, reaches: [.upgradeTakenBack]),
        Self("late-founder", seeds: 14, reaches: [.commitDecided, .principalChanged], hitsPerSeed: [.levelRaised: 1]),
        Self("old-log", seeds: 40, reaches: [.oldRulesOpened, .oldSnapshotOpened, .snapshotInstalled, .orderReceived]),
        Self("zones", seeds: 12, reaches: [.shardSpread, .zoneLostSafely]),
        Self(
            "founding",
            seeds: 200,
            reaches: [.charterTakenOver, .foundedClusterJoined],
            hitsPerSeed: [.clusterFounded: 1]
        ),
        Self("copied-disks", seeds: 8, reaches: [.copyTurnedAway, .olderDirectoryRefused]),
        Self("forgotten-log", seeds: 8, reaches: [.logForgotten]),
        Self("time", seeds: 8, reaches: [.pauseLogged]),
        Self("hand-overs", seeds: 8, reaches: [.sessionExpired]),
        Self("one-link", seeds: 8, reaches: [.nodeHindered]),
        Self("failing-disk", seeds: 8, reaches: [.nodeHindered]),
        Self("dead-waits", seeds: 8, reaches: [.deliveredToDead]),
        Self("narrow-links", seeds: 8, reaches: [.servedInTrouble]),
        Self("halted-copies", seeds: 8, reaches: [.copyHalted, .copyCameBack]),
        Self("commits-snapshot", reaches: [.snapshotInstalled, .recoveredFromSnapshot]),
        Self("narrow-leader", reaches: [.nodeHindered, .servedInTrouble]),
        Self("narrow-home", seeds: 8, reaches: [.cacheLeaseLost, .servedInTrouble]),
        Self("lost-transfer", reaches: [.transferRepeated]),
        Self("zone-outage", reaches: [.zoneAwaited, .zoneReturned]),
        Self("downgrade", reaches: [.leaderElected]),
        Self("slots", seeds: 24, reaches: [.slotMoved]),
        Self("slot-commits", seeds: 24, reaches: [.slotMoved, .rangeInPieces, .commitRedirected, .copyChanged]),
        Self("slot-commands", seeds: 24, reaches: [.slotMoved, .rangeInPieces]),
        Self("slot-counts", seeds: 12, reaches: [.slotMoved]),
        Self("writers", seeds: 3, reaches: [.writersFollowed]),
    ]
}
