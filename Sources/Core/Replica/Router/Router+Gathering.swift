// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineQueueCore

/// The publishes and acks of one shard that travel with others. What comes for a queue within one turn of the node,
/// from whichever callers, is sent, logged and applied as one command, which costs a fraction of each by itself.
struct Gathering: Sendable {
    /// Callers whose times end further apart do not share a request.
    private static let sameDeadline = Interval.milliseconds(100)

    /// Queues with publishes that wait to be sent, or that have been sent several in one request.
    var lanes = LookupTable<Name, LanePublishes>()
    /// Acks that wait to be sent, in the order in which the first of each group came.
    var acks: [GatheredAcks] = []
    /// The number of commands that wait here or share a request. They count against the shard's limit.
    var commands = 0
    /// Queues that get each publish by itself, and until when; all of that is over at `apartEnd`.
    var apart = LookupTable<Name, Instant>()
    var apartEnd = Instant.zero
    /// The runs whose publishes have gone on one by one.
    var splitRuns = LookupTable<CallerToken, SplitRun>()

    static func isSame(_ deadline: Instant, _ other: Instant) -> Bool {
        max(deadline, other).since(min(deadline, other)) <= sameDeadline
    }
}

/// Whose messages or receipts are among those of a request, and how many.
struct Share: Sendable {
    enum Kind: Equatable {
        case command
        /// A publish for each message.
        case run
        /// One publish of a run that was split.
        case part(place: Int)
    }

    var caller: CallerToken
    var count: Int
    var kind = Kind.command

    var commands: Int { kind == .run ? count : 1 }
}

/// Faults of gathering that the simulator or a seeded test must find. Only test builds can switch them on.
package enum PlantedGatheringBug: String, Sendable, CaseIterable {
    /// Each caller is told the outcomes of the request's first receipts.
    case firstOutcomesForAll
    /// A later command leaves before the acks that wait for the end of the turn.
    case acksOvertaken
    /// A queue that has no room for a whole run takes none of it.
    case runRefusedWhole
}

extension Router {
    /// Whether publishes or acks are to be sent by `flush`, which is then due in this turn.
    package var hasGathered: Bool { !gathered.isEmpty || !acking.isEmpty }

    /// - Parameter isSure: whether the shard will surely store the publish, as far as this node knows.
    package mutating func flush(
        now: Instant,
        into effects: inout RouterEffects,
        isSure: (ShardID, Publish) -> Bool
    ) {
        // Acks go first, because they make room.
        for position in acking.indices { sendAcks(acking[position], now, &effects) }
        acking.clear()
        for position in gathered.indices {
            sendPublishes(gathered[position].queue, gathered[position].shard, now, &effects, isSure)
        }
        gathered.clear()
    }

    /// Returns false when the command has nothing to wait for and is to be sent by itself.
    mutating func gather(
        _ command: QueueCommand,
        _ index: Int,
        _ caller: CallerToken,
        _ deadline: Instant,
        _ now: Instant,
        _ effects: inout RouterEffects
    ) -> Bool {
        if case .publish(let publish) = command, gather(publish, index, caller, deadline, now) { return true }
        if case .settle(let settle) = command, GatheredAcks.takes(settle) {
            gather(settle, index, caller, deadline, now, &effects)
            return true
        }
        // A client may have sent it behind an ack, such as a receive that needs the credit.
        if !isPlanted(.acksOvertaken) { sendAcks(index, now, &effects) }
        return false
    }

    /// Tells each caller what became of its share.
    mutating func finish(
        _ pending: Pending,
        _ response: Response,
        _ index: Int,
        _ now: Instant,
        _ effects: inout RouterEffects
    ) {
        switch pending.request {
        case .queue(.publish(let publish)): finish(publish, pending, response, index, now, &effects)
        case .queue(.settle(let settle)): finish(settle, pending.shares, response, index, &effects)
        default: invariantFailure("a request is shared that is neither a publish nor an ack")
        }
    }

    /// Gives them all the same answer.
    mutating func complete(_ shares: [Share], _ response: Response, _ index: Int, _ effects: inout RouterEffects) {
        for share in shares { complete(share, response, index, &effects) }
    }

    mutating func complete(_ share: Share, _ response: Response, _ index: Int, _ effects: inout RouterEffects) {
        shards[index].gathering.commands -= share.commands
        effects.completed.append((share.caller, response))
    }

    func isPlanted(_ bug: PlantedGatheringBug) -> Bool {
        #if PLANTED_BUGS
            configuration.plantedGatheringBug == bug
        #else
            false
        #endif
    }
}
