// SPDX-License-Identifier: Apache-2.0

/// Rare paths whose visits are counted, so that a test can require that the simulator really goes there.
package enum Probe: Int, Sendable, CaseIterable {
    case leaderElected, leaderMissed, leaderDeposed, leadershipTransferred
    case logConflictTruncated, oldTermEntryCommitted
    case snapshotTaken, snapshotChunkStored, snapshotInstalled, recoveredFromSnapshot
    case tornTailCut, unsyncedRecordSurvived, damageDetected, stalledFramesDelivered
    case requestForwarded, requestRetried, answerUnknown, answerNotDone, answerBusy
    case duplicateCommandApplied, staleSequence
    case waitQueued, waitGranted, waitTimedOut, waitCancelled, cancelTooLate, multiGranted
    case converted, conversionDeadlock, deadlockVictim, crossShardVictim
    case semaphoreGranted, electionWon, reentrantAcquire, lockBroken, lockDelay, quotaRefused
    case sessionExpired, expiryRefuted, sessionClosed, waitEndedBySession, sessionLostByClient
    case readAnswered
    case oldDiskRestored, digestCompared, codecRoundTrip
    case messagePublished, publishRepeated, publishFenced, queueFull
    case messageDelivered, messageRedelivered, deliveredToWaiting, receiveTimedOut, receiveCancelled
    case messageAcked, settledAgain, receiptStale, leaseExpired, keyHeld
    case deadLetterTransferred, redriveTransferred, transferRefused, transferRepeated, settledLate
    case messageDied, deadLetterMoved, messageRedriven, messageExpired, messageDropped, messageCancelled
    case queuePurged, queueDeleted, queuePaused, wrongLanes
    case consumerOpened, consumerExpired, consumerResumed, notResumed, noCredit, suspectDelivered, neighbourSpared
    case bodyReadFromDisk, messageDrained, publishGathered, runSplit, overloadEnded
    case cacheHit, cacheFilled, cacheWritten, cacheConditionFailed, cacheSilentWrite, cacheExpired
    case cacheEvicted, cacheSynchronised, cacheLeaseLost, cacheSuspected, cacheNotDone, cacheUnknown, cacheTogether
    case cacheRemovedEarly, cacheSetsShared, storeEvicted, storeDrained
    /// The histories of keys in which an order was searched, and those among them on which the search gave up.
    case historySearched, historyTooLarge
    case commitDone, commitConflict, commitUnknown, commitSnapshot, commitKeysHeld, commitCrowded, commitDecided
    case commitAbandoned, commitOutcomeTold, commitRepeated, commitAmbushed, commitFlushed, commitWithoutRedis
    case redisFetched, roundShared, pipelineShared, homePeeked, scriptOnLines, shareConfirmed
    case draftAtHome, draftLost, popWaited, popAbandoned, everyCommandServed, doubtResolved, subscriberClosed
    case groupWaited, entryClaimed, eventHeard, waiterServedFirst
    case tagRemoved, pieceFollowed, slotMoved, rangeInPieces, commitRedirected, writersFollowed
    case copyChanged
    case batchRan, batchesShared, writeJoined, keysListed, prefixListed, flushedAtOnce
    case principalChanged, principalsRead

    case learnerAdded, learnerDropped, jointCommitted, membershipTruncated, outsiderElected, trapSprung
    case copyBegun, copyDeleted, copyCameBack
    case nodeJoined, joinRepeated, nameTakenOver, changeRefused, nodeCalledDown, nodeRemoved, nodeEnded
    case lostNodeReturned, levelRaised, upgradeTakenBack, oldRulesOpened, oldSnapshotOpened
    case logForgotten, copyTurnedAway, olderDirectoryRefused, pauseLogged, nodeHindered, deliveredToDead
    case copyHalted
    case diedInFileCall, diedInRecovery, endedByDiskError, workRefused, workTakenAgain, snapshotFailed
    case snapshotMended, logMended, journalReplayed, writeJournalled, outageUncounted, nodeRefilled, historyContradicted
    case lockTaken, orderReceived, copyInvalidated, eventWatched, servedInTrouble
    case shardSpread, zoneLostSafely, zoneAwaited, zoneReturned
    case clusterFounded, charterTakenOver, foundedClusterJoined
}

/// How often each probe, or fault, was hit.
package struct Tally: Sendable, Equatable {
    package private(set) var counts: [UInt64]

    package init(size: Int) { counts = Array(repeating: 0, count: size) }

    package mutating func hit(_ index: Int) { counts[index] += 1 }

    package mutating func add(_ other: Tally) {
        for index in counts.indices { counts[index] += other.counts[index] }
    }
}

extension Tally {
    static var probes: Tally { Tally(size: Probe.allCases.count) }

    static var faults: Tally { Tally(size: FaultKind.allCases.count) }

    @inline(__always)
    mutating func hit(_ probe: Probe) { hit(probe.rawValue) }

    mutating func hit(_ fault: FaultKind) { hit(fault.rawValue) }

    package subscript(_ probe: Probe) -> UInt64 { counts[probe.rawValue] }

    package subscript(_ fault: FaultKind) -> UInt64 { counts[fault.rawValue] }
}
