// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives
import SynclineQueueCore
import SynclineReplica

/// An independent, simple account of one shard's queues, kept from the commands in its log and from what they
/// answered. It has no heaps and no lists of slots: a message is in one place, and whatever the state machine says must
/// be what docs/QUEUES.md allows after all that was before.
///
/// What time brings is the one thing that no answer tells. After a tick the account asks the state about the messages
/// whose time has come, and only about those: anything else that moves by itself shows as a broken rule later.
struct QueueModel {
    enum End {
        case acked
        /// Its lifetime ran out, or it was dropped to make room.
        case lost
        /// Also cancelled, or deleted with its queue.
        case purged
        case transferred
    }

    enum Place: Equatable {
        case ready
        case delayed
        case inFlight
        case dead
        case gone(End)
    }

    struct Message {
        let id: MessageID
        let content: PublishMessage
        let published: UInt64
        var lane: Int
        var place = Place.ready
        /// Delayed: until when; in flight: when the lease ends.
        var due: UInt64 = 0
        /// Zero for never.
        var expires: UInt64 = 0
        var deliveries: UInt32 = 0
        var failures: UInt64 = 0
        var cause = ReturnCause.none
        /// The earliest time at which it may have company if it is a suspect.
        var aloneUntil: UInt64 = 0
        /// While it is in flight, and after a purge until it is swept.
        var consumer: Int?
        var letter: DeadLetter?
        var origin: MessageOrigin?
        var firstDelivered: UInt64 = 0
        /// Its place before the transfer that it is part of.
        var leftFrom: Place?
        /// It joined its key's order when it was published, so ids tell the order.
        var isInOrder = true
        /// It stayed in the lane that it was published to.
        var isAtHome = true
        /// The entry since which nobody can need its body.
        var swept: LogIndex?
        /// When a client first knew its ack to be done.
        var ackKnown: WorldTime?

        var isLive: Bool { if case .gone = place { false } else { true } }
    }

    struct Consumer {
        var open: OpenConsumer
        var isOpen = true
        /// Its deliveries, swept ones left out.
        var inFlight = 0
        /// The positions of all that it got after another consumer was lost with them.
        var inherited: [Int] = []
    }

    /// A receive without an answer.
    struct Wait {
        var receive: Receive
        var deadline: UInt64
    }

    struct Producer {
        var results: [(sequence: UInt64, ids: [Published])] = []
        var floor: UInt64 = 0
    }

    struct Lane {
        let name: Name
        let tag: UInt32
        let number: UInt16
        var settings: QueueSettings
        /// It takes whatever its first declaration says.
        var isUndeclared: Bool
        var exists = true
        var isPublishPaused = false
        var isConsumePaused = false
        /// Positions of its messages.
        var live: [Int] = []
        /// Requests, first come first.
        var waits: [RequestID] = []
        var dedup = LookupTable<Name, (id: MessageID, expires: UInt64)>()
        var producers = LookupTable<Name, Producer>()
        var redrive: (command: Redrive, began: UInt64, moved: UInt64)?
        /// Its open transfer, and whether that counts for its redrive.
        var transfer: (command: Transfer, isCounted: Bool)?
    }

    /// The entry that is being looked at.
    struct Step {
        let outcome: Witness.Outcome
        let command: QueueCommand
        let response: QueueResponse?
        let stamp: UInt64

        /// What a declaration or an update wants a queue to be like.
        var givenSettings: QueueSettings? {
            switch command {
            case .declare(_, let settings), .update(_, let settings), .create(_, let settings, _): settings
            default: nil
            }
        }

        func died(_ lane: Name, _ id: MessageID) -> (cause: DeadCause, reason: String)? {
            for case .deadLetter(let name, let message, let cause, let reason) in outcome.queueEffects.events
            where name == lane && message == id {
                return (cause, reason)
            }
            return nil
        }
    }

    let shard: Int
    let limits: QueueLimits
    /// In the order of their ids.
    var messages: [Message] = []
    var index = LookupTable<MessageID, Int>()
    var lanes: [Lane] = []
    var laneIndex = LookupTable<Name, Int>()
    var consumers: [Consumer] = []
    var consumerIndex = LookupTable<Name, Int>()
    var waits = LookupTable<RequestID, Wait>()
    /// All that the log has answered to the acks of a receipt.
    var ackAnswers = LookupTable<Receipt, [QueueResponse]>()
    /// What this entry delivered that had been delivered before.
    var redelivered: [(id: MessageID, cause: ReturnCause)] = []
    /// The messages of the transfer that this entry ended.
    var endedTransfers: [(id: MessageID, hasLeft: Bool)] = []
    var probes: [Probe] = []
    private(set) var rules = RuleSet.firstRelease
    /// The entry from which on a cancel or a purge frees dedup ids.
    private(set) var freesIDsSince: LogIndex?

    private(set) var liveCount = 0
    private var unswept = 0
    /// The messages that were stored, and how many of them a transfer brought.
    var published: UInt64 = 0
    var arrived: UInt64 = 0
    var delivered: UInt64 = 0
    var redriven: UInt64 = 0
    /// The lane of each dead letter that the present entry has redriven.
    var redrivenFrom: [Int] = []
    private var acked: UInt64 = 0
    private var lost: UInt64 = 0
    private var purged: UInt64 = 0
    private(set) var term = Term.zero
    /// When the first queue command of that term was applied.
    var termBegan: (term: Term, at: WorldTime)?
    private(set) var leaseFloor: UInt64 = 0
    private var entries = 0
    private var hasRules = false
    private var lastStamp: UInt64 = 0
    /// Dedup windows do not count this much of the cluster time.
    var paused: UInt64 = 0

    init(shard: Int, limits: QueueLimits) {
        self.shard = shard
        self.limits = limits
    }

    func message(_ id: MessageID) -> Message? { index[id].map { messages[$0] } }

    func lane(_ name: Name) -> Int? { laneIndex[name].flatMap { lanes[$0].exists ? $0 : nil } }

    /// `state` is that after the entry.
    mutating func apply(_ outcome: Witness.Outcome, _ state: QueueState, _ violations: inout ViolationLog) {
        redelivered.removeAll(keepingCapacity: true)
        redrivenFrom = []
        probes.removeAll(keepingCapacity: true)
        (endedTransfers, rules) = ([], state.rules)
        if rules.freesDedupIDs, freesIDsSince == nil { freesIDsSince = outcome.index }
        let effects = outcome.queueEffects
        if case .rules = outcome.envelope.command, !exchange(&hasRules, with: true) {
            for lane in lanes.indices where lanes[lane].settings.isPlain { lanes[lane].isUndeclared = true }
        }
        if case .clock(let entry) = outcome.envelope.command {
            pause(for: min(entry.pause, outcome.stamp - 1 - lastStamp))
        }
        lastStamp = outcome.stamp
        guard case .queue(let command) = outcome.envelope.command, !outcome.isDuplicate else {
            violations.expect(
                effects.events.isEmpty && effects.deadBodies.isEmpty,
                .exactlyOnce,
                "the retry of request \(outcome.envelope.request) took effect again at entry \(outcome.index)"
            )
            return
        }
        let response = effects.responses.first { $0.request == outcome.envelope.request }?.response
        let step = Step(outcome: outcome, command: command, response: response, stamp: outcome.stamp)
        if outcome.term > term {
            if term != .zero { leaseFloor = step.stamp + limits.leaseGraceMilliseconds }
            term = outcome.term
        }
        noteLanes(step)
        carryOut(step, state, &violations)
        noteTransfers(step, state, &violations)
        removeBodies(step, &violations)
        answer(step, &violations)
        checkNobodyStarves(step, &violations)
        account(step, state, &violations)
    }

    private mutating func carryOut(_ step: Step, _ state: QueueState, _ violations: inout ViolationLog) {
        switch step.command {
        case .publish(let publish): self.publish(publish, step, &violations)
        case .settle(let settle): self.settle(settle, step, state, &violations)
        case .openConsumer, .closeConsumer, .resumeConsumer, .expireConsumer:
            changeConsumer(step, state, &violations)
        case .tick:
            passTime(step, state, &violations)
            resolveRedrives(step, state, &violations)
        case .redrive, .cancelRedrive:
            noteRedrive(step, &violations)
            resolveRedrives(step, state, &violations)
        case .declare, .update, .delete, .purge, .pause, .resume, .cancelMessage, .create, .amend, .provide:
            changeLane(step, &violations)
        case .transfer(let transfer): accept(transfer, step, state)
        case .endTransfer(let name, let ticket, let taken):
            endTransfer(name, ticket, taken)
            resolveRedrives(step, state, &violations)
        case .aimTransfer(let name, _, _): noteAim(of: name, state)
        case .receive, .cancelWait: break
        case .restoreLetters: invariantFailure("no simulated client restores a backup")
        }
    }

    // MARK: Ends

    /// The message is no more, though its body may be swept later.
    mutating func end(_ position: Int, _ why: End) {
        let lane = messages[position].lane
        if let place = lanes[lane].live.firstIndex(of: position) { lanes[lane].live.remove(at: place) }
        messages[position].place = .gone(why)
        liveCount -= 1
        unswept += 1
        switch why {
        case .acked: acked += 1
        case .lost: lost += 1
        case .purged: purged += 1
        case .transferred: break
        }
    }

    mutating func begin(_ message: Message) {
        index[message.id] = messages.count
        lanes[message.lane].live.append(messages.count)
        messages.append(message)
        liveCount += 1
        published += 1
    }

    mutating func leaveConsumer(_ position: Int) {
        guard let consumer = messages[position].consumer else { return }
        consumers[consumer].inFlight -= 1
        messages[position].consumer = nil
    }

    /// Whatever the entry removed had to end in it, or had ended before.
    private mutating func removeBodies(_ step: Step, _ violations: inout ViolationLog) {
        for range in step.outcome.queueEffects.deadBodies {
            for ordinal in 0..<UInt64(range.count) {
                let id = MessageID(rawValue: range.first.rawValue + ordinal)
                guard let position = index[id] else {
                    violations.expect(
                        id.entry == step.outcome.index,
                        .queueAccounting,
                        "entry \(step.outcome.index) of shard \(shard) ends message \(id), which never was"
                    )
                    continue
                }
                if messages[position].isLive { lose(position, step, &violations) }
                violations.expect(
                    messages[position].swept == nil,
                    .queueAccounting,
                    "entry \(step.outcome.index) of shard \(shard) ends message \(id) for the second time"
                )
                messages[position].swept = step.outcome.index
                leaveConsumer(position)
                unswept -= 1
            }
        }
    }

    /// Nobody asked for the end of this message: it has to have outlived its time, or to have made room.
    private mutating func lose(_ position: Int, _ step: Step, _ violations: inout ViolationLog) {
        let message = messages[position]
        let lane = lanes[message.lane]
        let isWaiting = message.place == .ready || message.place == .delayed
        let isExpired = isWaiting && message.expires > 0 && message.expires <= step.stamp
        // A tick may wake it and drop it at once, for a redrive.
        let isReady = message.place == .ready || (message.place == .delayed && message.due <= step.stamp)
        var mayDrop = isReady && lane.settings.overflow == .dropOldest
        if message.place == .dead {
            // A tick may drop it for a newer letter, and then redrive that one.
            let dead = lane.live.count { messages[$0].place == .dead } + redrivenFrom.count { $0 == message.lane }
            mayDrop = message.leftFrom == nil && (dead > limits.deadPerQueue || lane.redrive != nil)
        }
        violations.expect(
            isExpired || mayDrop,
            .queueAccounting,
            "entry \(step.outcome.index) of shard \(shard) loses message \(message.id) of \(lane.name), which is "
                + "\(message.place) and neither expired nor dropped by a queue that may"
        )
        probes.append(isExpired ? .messageExpired : .messageDropped)
        end(position, .lost)
    }

    /// Bodies that a snapshot at `index` has to have: ascending.
    func bodies(at index: LogIndex) -> [UInt64] {
        var ids: [UInt64] = []
        for message in messages {
            guard message.id.entry <= index else { break }
            if message.swept.map({ $0 > index }) ?? true { ids.append(message.id.rawValue) }
        }
        return ids
    }

    // MARK: The books

    /// ready + in flight + delayed + dead = confirmed − acked − expired − purged − dropped: both count.
    private mutating func account(_ step: Step, _ state: QueueState, _ violations: inout ViolationLog) {
        entries += 1
        let totals = state.totals
        let isEqual =
            totals.published + arrived == published && totals.acked == acked && totals.purged == purged
            && totals.expired + totals.dropped == lost && totals.delivered == delivered
            && totals.redriven == redriven
        violations.expect(
            isEqual && totals.balance == UInt64(liveCount) && state.messageCount == liveCount + unswept,
            .queueAccounting,
            "after entry \(step.outcome.index) shard \(shard) counts \(totals) and \(state.messageCount) messages; "
                + "\(published) were confirmed, \(acked) acked, \(purged) purged, \(lost) expired or dropped, "
                + "\(delivered) delivered, \(liveCount) are there and \(unswept) to be swept"
        )
        guard entries % 16 == 0 else { return }
        if let name = step.command.lane, let lane = lane(name) { compareDepth(lane, step, state, &violations) }
        guard entries % 64 == 0 else { return }
        if let fault = state.inconsistency() {
            violations.report(.queueAccounting, "after entry \(step.outcome.index) of shard \(shard): \(fault)")
        }
    }

    private func compareDepth(_ lane: Int, _ step: Step, _ state: QueueState, _ violations: inout ViolationLog) {
        guard case .queue(.some(let view)) = state.query(.queue(lanes[lane].name), stamp: step.stamp) else {
            return violations.report(.queueRules, "\(lanes[lane].name) of shard \(shard) is not there")
        }
        var depth = QueueDepth()
        for position in lanes[lane].live {
            switch messages[position].place {
            case .ready: depth.ready += 1
            case .delayed: depth.delayed += 1
            case .inFlight: depth.inFlight += 1
            case .dead: depth.dead += 1
            case .gone: break
            }
        }
        violations.expect(
            view.depth == depth && view.totals.balance == depth.total && view.settings == lanes[lane].settings
                && view.waiters == UInt64(lanes[lane].waits.count),
            .queueAccounting,
            "after entry \(step.outcome.index) of shard \(shard) \(view) should have \(depth) and "
                + "\(lanes[lane].waits.count) waiting receives"
        )
    }
}
