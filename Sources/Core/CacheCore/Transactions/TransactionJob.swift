// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// A task that a coordinator has under way.
struct TransactionJob: Sendable {
    enum Goal: Sendable {
        case commit(CacheDurability)
        case consistentRead
        case hold
        case prefix(LockedPrefix.Step)
    }

    enum Phase: Sendable {
        case awaitingTurn
        /// It reads all keys, and compares them with the collect before.
        case collecting(before: [LineData]?)
        /// One key goes the way of a single write. If the coordinator has worked out the answers, they stand here.
        case writing(answers: [CacheAnswer]?)
        /// It waits for the hold of one shard, or asks for those of all remaining shards without waiting.
        case ordering(waits: Bool)
        /// It waits for the shared holds of its busy keys, and then for the word that they have stood.
        case sharing(inOrder: Bool)
        case confirming
        /// The caller has the keys.
        case lent
        case preparing
        /// It waits for the answer to a piece.
        case piecing(waits: Bool)
        /// It waits for the one entry that carries out the transaction.
        case deciding
        /// It holds nothing, and waits for the end of another transaction's prefix lock.
        case awaitingUnlock
        /// It waits for all shards to answer about its prefix.
        case locking(LockedPrefix.Step)
    }

    /// The keys of one shard, as ascending positions in `keys`.
    struct Part: Sendable {
        var shard: ShardID
        var places: [Int]
        var stamp: HoldStamp?
    }

    let number: UInt64
    var token: UInt64
    var deadline: Instant
    /// The caller allowed this much time in all.
    var timeout: Interval
    var goal: Goal
    /// Whether its steps fit into entries depends on this, so it changes only between attempts.
    var layout: KeyLayout
    /// The keys, each once.
    var keys: [CacheKey] = []
    /// For a transaction, and for a consistent read that is being confirmed, each key has its step.
    var steps: [TransactionStep] = []
    /// For each key that a reader named, this is its position in `keys`.
    var asked: [Int] = []
    var phase = Phase.awaitingTurn
    /// Answers to an earlier round are of no interest.
    var round = 0
    var awaited = 0
    /// The number of collects that have differed, or of conditional writes that have failed.
    var misses = 0
    /// Why its keys cannot be held, once that is known.
    var obstacle: TransactionRefusal?
    var values: [LineData] = []
    /// The number of keys that the present collect has asked for, and of bytes that it has got.
    var collected = (keys: 0, bytes: 0)
    /// For each key, whether it gets a shared hold, as one does that has changed between two collects.
    var isBusy: [Bool] = []
    /// Whether the values of the busy keys are of one moment, so that the present collect leaves them out.
    var skipsBusyKeys = false

    // One attempt at the homes.
    var id = TransactionID.internal
    /// They ascend by shard, except that the pieces of a hold follow them.
    var parts: [Part] = []
    var held: [ShardID] = []
    /// The parts that have yet to be held, in their order.
    var unheld: ArraySlice<Int> = []
    /// The shards that have prepared their keys, or may have.
    var prepared: [ShardID] = []
    var outcomes: [StepOutcome] = []
    /// Why the attempt cannot be decided.
    var setback: TransactionReply?
    /// Whether no request could take all that it has for a shard, and the pieces of its commit if so.
    var isLarge = false
    var hasEvents = false
    var pieces: TransactionPieces?
    var renewsAt = Instant.zero
    /// Few jobs have one, and all are moved often.
    private var lockedPrefix: [LockedPrefix] = []

    var prefix: LockedPrefix? {
        get { lockedPrefix.first }
        set { lockedPrefix = newValue.map { [$0] } ?? [] }
    }

    init(number: UInt64, token: UInt64, deadline: Instant, layout: KeyLayout, now: Instant) {
        self.layout = layout
        (self.number, self.token, self.deadline) = (number, token, deadline)
        (timeout, goal) = (deadline.since(now), .consistentRead)
    }

    mutating func read(_ named: [CacheKey]) {
        var index = KeyIndex()
        asked = named.map { index.insert($0) }
        keys = index.keys
    }

    var askedValues: [LineData] { asked.map { values[$0] } }

    var isCommit: Bool { if case .commit = goal { true } else { false } }

    var isHold: Bool { if case .hold = goal { true } else { false } }

    var isOrdering: Bool { if case .ordering = phase { true } else { false } }

    var isLent: Bool { if case .lent = phase { true } else { false } }

    var writes: Bool { steps.contains(where: \.isWrite) }

    mutating func enter(_ phase: Phase) {
        self.phase = phase
        round += 1
        awaited = 0
    }

    mutating func divide(onlyBusyKeys: Bool = false) {
        var places = OrderedMap<ShardID, [Int]>()
        for place in keys.indices.sorted(by: { keys[$0] < keys[$1] }) where !onlyBusyKeys || isBusy[place] {
            let shard = layout.shard(of: keys[place].hash)
            if places.modify(shard, { $0.append(place) }) == nil { places[shard] = [place] }
        }
        parts = places.map { Part(shard: $0.key, places: $0.value) }
    }

    /// Adds the pieces of a part, and returns their positions.
    mutating func cut(_ part: Int, intoPiecesOf count: Int) -> Range<Int> {
        let whole = parts[part]
        let first = parts.count
        for start in stride(from: 0, to: whole.places.count, by: count) {
            parts.append(Part(shard: whole.shard, places: Array(whole.places[start...].prefix(count))))
        }
        return first..<parts.count
    }

    /// The part with the first written key decides, because the decider's keys are free one log write sooner.
    var decider: Int {
        let first = steps.firstIndex(where: \.isWrite) ?? 0
        return parts.firstIndex { $0.places.contains(first) } ?? 0
    }

    func steps(of part: Int) -> [TransactionStep] { parts[part].places.map { steps[$0] } }

    func heldKeys(of part: Int) -> [HeldKey] {
        parts[part].places.map { HeldKey(keys[$0], isWritten: isCommit && steps[$0].isWrite) }
    }
}

extension LineData {
    /// Whether nothing has happened to the key between two reads.
    package func isSame(as other: LineData) -> Bool {
        version == other.version && (value == nil) == (other.value == nil)
    }

    /// The condition that holds as long as the key is as it was read.
    package var condition: CacheCondition { value == nil ? .absent : .version(version) }
}

extension TransactionJob {
    /// Returns false if the answer is of an earlier round.
    mutating func noteAnswer(of round: Int) -> Bool {
        if round == self.round { awaited -= 1 }
        return round == self.round
    }
}
