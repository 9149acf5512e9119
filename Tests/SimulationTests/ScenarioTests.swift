// SPDX-License-Identifier: Apache-2.0
import SynclineSimulator
import SynclineTestSupport
import Testing

/// Whole clusters under faults. A failure names its seed; `syncline-sim --scenario NAME --seed N --verbose` replays
/// it.
@Suite("Simulation")
struct ScenarioTests {
    /// How often each rare path was taken, as the simulator has printed it.
    private struct Probes {
        let line: Substring

        subscript(probe: Probe) -> Int {
            let words = line.split { $0 == " " || $0 == "," }
            return words.firstIndex(of: "\(probe)").flatMap { Int(words[$0 + 1]) } ?? 0
        }
    }

    /// The seeds run in a process of their own, so that debug tests can use the optimised simulator.
    private func run(_ name: String, seeds: Range<UInt64>) throws -> Probes {
        let arguments = ["--scenario", name, "--first", "\(seeds.lowerBound)", "--seeds", "\(seeds.count)", "--brief"]
        let outcome = try SimulatorBinary.run(arguments)
        let lines = outcome.output.split(separator: "\n")
        let status = outcome.status
        try #require(status == 0, "\(lines.filter { $0.hasPrefix("violation: ") || $0.hasPrefix("replay: ") })")
        return Probes(line: try #require(lines.first { $0.hasPrefix("probes: ") }))
    }

    @Test("the mix of all faults breaks no rule, and the rare paths are taken", .slow)
    func mix() throws {
        let probes = try run("mix", seeds: 1..<41)
        let expected: [Probe] = [
            .leaderElected, .leaderDeposed, .leadershipTransferred, .logConflictTruncated, .oldTermEntryCommitted,
            .snapshotTaken, .snapshotChunkStored, .snapshotInstalled, .recoveredFromSnapshot, .tornTailCut,
            .stalledFramesDelivered, .requestForwarded, .requestRetried, .answerUnknown, .answerNotDone,
            .duplicateCommandApplied, .waitQueued, .waitGranted, .waitTimedOut, .waitCancelled, .multiGranted,
            .converted,
            .deadlockVictim, .semaphoreGranted, .electionWon, .reentrantAcquire, .lockBroken, .lockDelay,
            .sessionExpired, .sessionClosed, .waitEndedBySession, .readAnswered, .digestCompared, .codecRoundTrip,
        ]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("the cluster serves and keeps its promises in the trouble that operators bring", .slow)
    func trouble() throws {
        let probes = try run("trouble", seeds: 1..<41)
        let expected: [Probe] = [
            .servedInTrouble, .workRefused, .workTakenAgain, .snapshotFailed, .endedByDiskError, .diedInFileCall,
            .diedInRecovery, .writeJournalled, .journalReplayed, .outageUncounted, .historyContradicted, .lockTaken,
            .orderReceived, .copyInvalidated, .eventWatched, .redisFetched,
        ]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test(
        "named traps",
        .slow,
        arguments: [
            "calm", "partitions", "bridge", "load", "datagrams", "crashes", "power-cut", "pause-leader", "slow-disk",
            "full-disk", "clock-drift", "transfers", "leases", "stale-read", "figure-8", "deposed-expiry", "sessions",
        ]
    )
    func scenario(_ name: String) throws { _ = try run(name, seeds: 1..<5) }

    @Test("a node whose disk was set back does no harm and catches up", .slow)
    func oldDisk() throws {
        let probes = try run("old-disk", seeds: 1..<5)
        #expect(probes[.oldDiskRestored] > 0)
    }

    @Test("a damaged file is repaired, or its node does not start", .slow)
    func damage() throws {
        let probes = try run("damage", seeds: 1..<7)
        #expect(probes[.damageDetected] > 0 && probes[.logMended] > 0 && probes[.snapshotMended] > 0)
    }

    @Test("followers far behind are caught up by snapshots, interrupted ones too", .slow)
    func snapshots() throws {
        let probes = try run("snapshots", seeds: 1..<9)
        #expect(probes[.snapshotInstalled] > 0 && probes[.recoveredFromSnapshot] > 0)
    }

    @Test("a deadlock of owners across namespaces and shards has one victim and is real", .slow)
    func ownerDeadlock() throws {
        let probes = try run("owner-deadlock", seeds: 1..<7)
        #expect(probes[.crossShardVictim] > 0)
    }

    @Test("busy queues lose nothing, and every way of a message is taken", .slow)
    func queues() throws {
        let probes = try run("queues", seeds: 1..<13)
        let expected: [Probe] = [
            .messagePublished, .publishRepeated, .publishFenced, .queueFull, .messageDelivered, .messageRedelivered,
            .deliveredToWaiting, .receiveTimedOut, .receiveCancelled, .messageAcked, .settledAgain, .receiptStale,
            .leaseExpired, .keyHeld, .messageDied, .deadLetterMoved, .messageRedriven, .messageExpired,
            .messageDropped, .messageCancelled, .queuePurged, .queueDeleted, .queuePaused, .wrongLanes,
            .consumerOpened, .noCredit, .bodyReadFromDisk, .messageDrained, .publishGathered, .runSplit,
        ]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("messages that have left the log come back with their own bodies", .slow)
    func queueSnapshots() throws {
        let probes = try run("queue-snapshots", seeds: 1..<9)
        #expect(probes[.bodyReadFromDisk] > 0 && probes[.snapshotInstalled] > 0)
    }

    @Test("SQS clients reach every message, and FIFO groups keep their order", .slow)
    func sqs() throws { _ = try run("sqs", seeds: 1..<13) }

    @Test("consumers end, expire and resume, and nobody loses a message that is leased to him", .slow)
    func queueConsumers() throws {
        let probes = try run("queue-consumers", seeds: 1..<9)
        #expect(probes[.consumerExpired] > 0 && probes[.consumerResumed] > 0 && probes[.notResumed] > 0)
    }

    @Test("a dead letter that changes its shard is neither lost nor stored twice", .slow)
    func deadLetters() throws {
        let probes = try run("dead-letters", seeds: 13..<25)
        let expected: [Probe] = [
            .deadLetterTransferred, .redriveTransferred, .transferRefused, .transferRepeated, .settledLate,
        ]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("lines are coherent while homes move and leases run out", .slow)
    func cacheHomes() throws {
        let probes = try run("cache-homes", seeds: 1..<21)
        let expected: [Probe] = [
            .cacheHit, .cacheFilled, .cacheWritten, .cacheConditionFailed, .cacheSynchronised, .cacheLeaseLost,
            .cacheSuspected, .cacheEvicted, .cacheNotDone, .cacheUnknown,
        ]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("lines are coherent under all kinds of fault", .slow)
    func cache() throws {
        let probes = try run("cache", seeds: 1..<21)
        #expect(probes[.cacheHit] > 0 && probes[.cacheExpired] > 0 && probes[.cacheEvicted] > 0)
    }

    @Test("a node whose machine stood still answers nothing by a lease that may be over", .slow)
    func hostPause() throws {
        let probes = try run("host-pause", seeds: 1..<21)
        #expect(probes[.cacheHit] > 0 && probes[.cacheLeaseLost] > 0 && probes[.leaderDeposed] > 0)
    }

    @Test("owners write without the log, one at a time, and lose nothing while they live", .slow)
    func cacheVolatile() throws {
        let probes = try run("cache-volatile", seeds: 1..<11)
        #expect(probes[.cacheSilentWrite] > 0 && probes[.cacheSynchronised] > 0)
    }

    @Test("writes that share an entry of the log take effect one after the other", .slow)
    func cacheTogether() throws {
        let probes = try run("cache-together", seeds: 1..<5)
        #expect(probes[.cacheTogether] > 0 && probes[.cacheWritten] > 0 && probes[.cacheConditionFailed] > 0)
    }

    @Test("SETs of different keys that share an entry keep their own outcomes", .slow)
    func cacheSets() throws {
        let probes = try run("cache-sets", seeds: 1..<4)
        #expect(probes[.cacheSetsShared] > 0 && probes[.cacheWritten] > 0)
    }

    @Test("commits are whole and have one order, whatever befalls them between their steps", .slow)
    func transactions() throws {
        let probes = try run("commits", seeds: 79..<125)
        let expected: [Probe] = [
            .commitDone, .commitConflict, .commitUnknown, .commitSnapshot, .commitKeysHeld, .commitCrowded,
            .commitDecided, .commitAbandoned, .commitOutcomeTold, .commitAmbushed, .commitFlushed, .cacheExpired,
            .snapshotInstalled, .recoveredFromSnapshot,
        ]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test(
        "an eviction is a removal like any other, of a key that may go",
        .slow,
        arguments: [
            ("cache-eviction", [Probe.cacheHit, .cacheSilentWrite]),
            ("commits-eviction", [.commitDecided, .commitFlushed]),
        ]
    )
    func eviction(_ name: String, _ expected: [Probe]) throws {
        let probes = try run(name, seeds: 1..<11)
        for probe in expected + [.storeEvicted, .snapshotInstalled] { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("crowded commits all end, although no time limit helps", .slow)
    func commitsCalm() throws {
        let probes = try run("commits-calm", seeds: 1..<5)
        #expect(probes[.commitCrowded] > 0 && probes[.commitKeysHeld] > 0 && probes[.commitUnknown] == 0)
    }

    @Test("scripts that share a commit are whole and have one order", .slow)
    func convoys() throws {
        let probes = try run("convoys", seeds: 1..<5)
        #expect(probes[.convoyShared] > 0 && probes[.commitConflict] > 0)
    }

    @Test(
        "peeks, riders, shared holds and I/O threads keep the one order",
        .slow,
        arguments: [
            ("job-queues", [Probe.convoyRidden, .homePeeked]), ("readers", [.shareConfirmed]),
            ("io-threads", [.cacheWritten, .waitGranted]),
            ("application", [.lockTaken, .orderReceived]),
            ("collections", [.commitDone, .draftAtHome]), ("collections-moving", [.commitDone]),
            ("blocking-pops", [.popWaited, .popAbandoned]),
        ]
    )
    func shortCuts(_ name: String, _ expected: [Probe]) throws {
        let probes = try run(name, seeds: 1..<5)
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("a node that lets go late reads nothing old", .slow)
    func commitsLag() throws {
        let probes = try run("commits-lag", seeds: 1..<5)
        #expect(probes[.commitCrowded] > 0 && probes[.commitDecided] > 0)
    }

    @Test("commits get their values from Redis, and do nothing while it is down", .slow)
    func commitsRedis() throws {
        let probes = try run("commits-redis", seeds: 1..<9)
        #expect(probes[.redisFetched] > 0 && probes[.commitWithoutRedis] > 0 && probes[.commitDecided] > 0)
    }

    @Test("commits survive the moves of their shards", .slow)
    func commitsMoving() throws {
        let probes = try run("commits-moving", seeds: 1..<7)
        #expect(probes[.jointCommitted] > 0 && probes[.copyDeleted] > 0 && probes[.commitDecided] > 0)
    }

    @Test("an old program is sent no part of a commit, and several keys work once it has gone", .slow)
    func commitsUpgrade() throws {
        let probes = try run("commits-upgrade", seeds: 1..<5)
        #expect(probes[.commitNeedsUpgrade] > 0 && probes[.commitDecided] > 0)
    }

    @Test("a change of the principals takes effect once, and every later read shows it", .slow)
    func tokens() throws {
        let probes = try run("tokens", seeds: 1..<9)
        let expected: [Probe] = [.principalChanged, .principalsRead, .duplicateCommandApplied, .snapshotInstalled]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("nodes and copies come and go under all kinds of fault, and every way of a member is taken", .slow)
    func membership() throws {
        let probes = try run("membership", seeds: 1..<41)
        let expected: [Probe] = [
            .learnerAdded, .learnerDropped, .jointCommitted, .membershipTruncated, .trapSprung, .snapshotInstalled,
            .copyBegun, .copyDeleted, .copyCameBack, .nodeJoined, .joinRepeated, .nameTakenOver, .changeRefused,
            .nodeCalledDown, .nodeRemoved, .nodeEnded, .lostNodeReturned,
        ]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("three nodes become nine and three again, and lose nothing", .slow)
    func growth() throws {
        let probes = try run("growth", seeds: 1..<5)
        #expect(probes[.nodeJoined] == 24 && probes[.nodeEnded] == 24)
    }

    @Test("the driver of a hundred nodes comes to rest after twenty changes", .slow)
    func hundred() throws {
        let probes = try run("hundred", seeds: 1..<2)
        #expect(probes[.nodeJoined] > 0 && probes[.nodeRemoved] > 0 && probes[.copyBegun] > 0)
    }

    @Test("an old program is sent nothing that it cannot read, and level 2 begins after the last one has gone", .slow)
    func rollingUpgrade() throws {
        let probes = try run("rolling-upgrade", seeds: 1..<13)
        #expect(probes[.levelRaised] == 12 && probes[.upgradeTakenBack] > 0 && probes[.oldNodeGivenUp] > 0)
    }

    @Test("shards are spread over uneven zones, survive the loss of one, and are spread again when it returns", .slow)
    func zones() throws {
        let probes = try run("zones", seeds: 13..<25)
        let expected: [Probe] = [.shardSpread, .zoneLostSafely, .zoneAwaited, .zoneReturned]
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("empty directories found exactly one cluster", .slow)
    func founding() throws {
        let probes = try run("founding", seeds: 1..<201)
        #expect(probes[.clusterFounded] == 200 && probes[.charterTakenOver] > 0 && probes[.foundedClusterJoined] > 0)
    }

    @Test(
        "copied and emptied disks, outages, wrong clocks and half-dead nodes break no rule",
        .slow,
        arguments: [
            ("copied-disks", [Probe.copyTurnedAway, .olderDirectoryRefused]), ("forgotten-log", [.logForgotten]),
            ("time", [.pauseLogged]), ("hand-overs", [.sessionExpired]), ("one-link", [.nodeHindered]),
            ("failing-disk", [.nodeHindered]), ("dead-waits", [.deliveredToDead]),
            ("narrow-links", [.servedInTrouble]), ("halted-copies", [.copyHalted, .copyCameBack]),
        ]
    )
    func lasting(_ name: String, _ expected: [Probe]) throws {
        let probes = try run(name, seeds: 1..<9)
        for probe in expected { #expect(probes[probe] > 0, "never: \(probe)") }
    }

    @Test("a leader behind narrow links counts as hindered, and the others serve", .slow)
    func narrowLeader() throws {
        let probes = try run("narrow-links", seeds: 18..<19)
        #expect(probes[.nodeHindered] > 0 && probes[.servedInTrouble] > 0)
    }

    @Test("every scenario has a test")
    func coverage() {
        let tested = [
            "mix", "trouble", "narrow-links", "calm", "partitions", "bridge", "load", "datagrams", "crashes",
            "power-cut", "pause-leader",
            "slow-disk", "full-disk", "clock-drift", "transfers", "leases", "stale-read", "figure-8", "deposed-expiry",
            "sessions", "old-disk", "damage", "snapshots", "owner-deadlock", "queues", "queue-snapshots",
            "queue-consumers", "cache", "cache-homes", "host-pause", "cache-volatile", "cache-together", "cache-sets",
            "tokens", "membership", "growth", "hundred", "rolling-upgrade", "founding", "commits", "commits-calm",
            "commits-lag", "commits-redis", "commits-moving", "commits-upgrade", "copied-disks", "forgotten-log",
            "time", "hand-overs", "one-link", "failing-disk", "dead-waits", "halted-copies", "zones", "convoys",
            "cache-eviction", "commits-eviction", "dead-letters", "sqs", "io-threads", "application", "job-queues",
            "readers", "collections", "collections-moving", "blocking-pops",
        ]
        #expect(Scenario.all.map(\.name).sorted() == tested.sorted())
    }
}
