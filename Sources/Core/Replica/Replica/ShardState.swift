// SPDX-License-Identifier: Apache-2.0
package import SynclineAccessCore
package import SynclineCacheCore
package import SynclineLockCore
package import SynclinePlacementCore
package import SynclinePrimitives
package import SynclineQueueCore
package import SynclineRaftCore

/// The replicated state machine of one shard: everything that applying the log changes, and nothing else.
package struct ShardState: Sendable {
    package private(set) var locks: LockState
    package private(set) var queues: QueueState
    package private(set) var cache: CacheState
    /// Only the system shard has principals.
    package private(set) var access = AccessState()
    /// Which nodes hold each shard: in the system shard once its first leader has proposed a table, nil in all others.
    package private(set) var placement: PlacementTable?
    /// Only the system shard has a map, from feature level 2 on.
    package private(set) var cluster = ClusterState()
    package private(set) var requests = RequestTable()
    /// By which the next entry is applied.
    package private(set) var rules = RuleSet.firstRelease { didSet { followRules() } }
    package private(set) var calendar = ClusterCalendar()
    /// The calendar's last mark is a `ClockEntry` that a majority agreed on.
    private(set) var isDateAgreed = false
    /// No leader has served since the state was restored from a backup.
    private(set) var isJustRestored = false
    /// The latest stamp applied, in milliseconds of cluster time. Never falls.
    package private(set) var stamp: UInt64 = 0
    package private(set) var applied: LogIndex = .zero
    /// No later entry has changed a key. Only the feeds of changes read it, so replicas may differ.
    private var lastCacheChange = LogIndex.zero
    private var history: UInt64 = 0
    #if PLANTED_BUGS
        private var plantedBug: PlantedClusterBug?
    #endif

    package init(shard: ShardID, limits: ShardLimits, index: IndexLayout = IndexLayout()) {
        locks = LockState(limits: limits.locks)
        queues = QueueState(shard: shard, limits: limits.queues, index: index)
        cache = CacheState(isWrittenBack: limits.isCacheWrittenBack, policies: limits.cachePolicies)
        queues.rules = rules
        #if PLANTED_BUGS
            plantedBug = limits.plantedBug
            cache.plantedTransactionBug = limits.plantedTransactionBug
        #endif
    }

    private mutating func followRules() {
        queues.rules = rules
        cache.follow(rules)
        if rules.reusesLowestSlots { locks.reuseLowestSlotsFirst() }
    }

    /// It is nil while a node may not understand it.
    var logPosition: LogPosition? {
        rules >= .newest ? LogPosition(applied: applied.rawValue, lastChange: lastCacheChange.rawValue) : nil
    }

    /// A hash of everything applied so far; equal on all replicas at the same index.
    package var digest: UInt64 {
        let common = StableHash.combine(
            StableHash.combine(history, cache.digest),
            StableHash.combine(locks.digest, queues.digest)
        )
        let withAccess = access.isUnused ? common : StableHash.combine(common, access.digest)
        return cluster.version == 0 ? withAccess : StableHash.combine(withAccess, cluster.version)
    }

    /// Applies a committed entry. Throws, having changed nothing, when the payload is of an unknown version or kind:
    /// the replica must stop, an entry is never skipped (the versioning rule).
    package mutating func apply(
        _ entry: Entry,
        into effects: inout ShardEffects
    ) throws(DecodingError) -> CommandEnvelope? {
        switch entry.kind {
        case .noop, .configuration:
            advance(to: entry)
            return nil
        case .command:
            let envelope = try CommandEnvelope(decoding: entry.payload)
            apply(envelope, entry, into: &effects)
            return envelope
        }
    }

    private mutating func advance(to entry: Entry) {
        invariant(entry.index == applied.next, "entry \(entry.index) applied after \(applied)")
        applied = entry.index
    }

    /// - Parameter envelope: what the entry's payload says.
    mutating func apply(_ envelope: CommandEnvelope, _ entry: Entry, into effects: inout ShardEffects) {
        advance(to: entry)
        let before = stamp
        stamp = max(stamp, envelope.stamp)
        history = StableHash.combine(history, StableHash.combine(entry.index.rawValue, entry.term.rawValue))
        requests.acknowledge(envelope)
        let id = envelope.request
        if id.origin != 0, !repeats(envelope.command) {
            switch requests.lookup(id) {
            case .new: break
            case .waiting: return
            case .forgotten:
                // A home waits for what became of every entry of its own.
                if case .cache = envelope.command { effects.cache.responses.append((entry.index.rawValue, .done)) }
                return
            case .done(let answer):
                effects.answer(id, answer)
                if case .cache(let response) = answer {
                    effects.cache.responses.append((entry.index.rawValue, response))
                }
                return
            }
        }
        if envelope.command.mayWait { requests.noteWaiting(id) }
        let context = ApplyContext(index: entry.index, term: entry.term, stamp: stamp, request: id)
        switch envelope.command {
        case .lock(let command):
            let first = effects.locks.responses.count
            locks.apply(command, context, into: &effects.locks)
            for (request, response) in effects.locks.responses[first...] {
                finish(request, .lock(response), into: &effects)
            }
        case .queue(let command):
            let first = effects.queues.responses.count
            queues.apply(command, context, into: &effects.queues)
            for (request, response) in effects.queues.responses[first...] {
                finish(request, .queue(response), into: &effects)
            }
        case .cache(.join(let member)) where !cluster.admits(member.node):
            // The node was removed while it asked for a lease.
            effects.cache.responses.append((entry.index.rawValue, .done))
        case .cache(.sets(let sets)):
            lastCacheChange = entry.index
            apply(sets, envelope, entry.index, &effects.cache)
        case .cache(let command):
            if !command.isOfMembers { lastCacheChange = entry.index }
            if case .effects(let sets) = command { remember(sets, envelope) }
            let response = cache.apply(command, index: entry.index, stamp: stamp, into: &effects.cache)
            effects.cache.responses.append((entry.index.rawValue, response))
            finish(id, .cache(response), into: &effects)
        case .access(let command): finish(id, .access(access.apply(command)), into: &effects)
        case .cluster(let command):
            let answer = cluster.apply(command, stamp: stamp) { [view = leaseholders] in view.member($0) != nil }
            finish(id, .cluster(answer), into: &effects)
        case .placement(let table):
            if table.version == (placement?.version ?? 0) &+ 1 { placement = table }
        case .rules(let newer): raise(to: newer, context)
        case .date(let milliseconds): note(ClockEntry(date: milliseconds, isAgreed: false), after: before)
        case .clock(let entry): note(entry, after: before)
        }
    }

    /// Each SET goes through the request table as if it had an entry of its own.
    private mutating func apply(
        _ sets: SetList,
        _ envelope: CommandEnvelope,
        _ index: LogIndex,
        _ effects: inout CacheEffects
    ) {
        let answer = ShardAnswer.cache(.written(.done, cache.version(at: index)))
        var single = envelope
        #if PLANTED_BUGS
            let isUnchecked = plantedBug == .setsUnchecked
        #endif
        let response = cache.apply(sets, index: index, stamp: stamp, into: &effects) { set in
            if set.id.origin != single.request.origin || set.floor != single.acknowledgedBelow {
                (single.request, single.acknowledgedBelow) = (set.id, set.floor)
                requests.acknowledge(single)
            }
            #if PLANTED_BUGS
                if isUnchecked { return true }
            #endif
            guard case .new = requests.lookup(set.id) else { return false }
            requests.noteDone(set.id, answer)
            return true
        }
        effects.responses.append((index.rawValue, response))
    }

    /// The home has looked each of these requests up before it ran it, so none is a repetition.
    private mutating func remember(_ sets: [WriteSet], _ envelope: CommandEnvelope) {
        var single = envelope
        for set in sets {
            if set.id.origin != single.request.origin || set.floor != single.acknowledgedBelow {
                (single.request, single.acknowledgedBelow) = (set.id, set.floor)
                requests.acknowledge(single)
            }
            requests.noteDone(set.id, .cache(set.response))
        }
    }

    private mutating func raise(to newer: RuleSet, _ context: ApplyContext) {
        if !rules.remembersReplacedValues, newer.remembersReplacedValues {
            cache.beginHistory(after: applied, hasGap: !cache.transactions.isUnused)
        }
        queues.raise(to: newer, context)
        rules = max(rules, newer)
    }

    private mutating func note(_ entry: ClockEntry, after before: UInt64) {
        calendar.note(date: entry.date, at: stamp)
        cache.dateOrigin = calendar.origin
        isDateAgreed = entry.isAgreed
        queues.pause(for: min(entry.pause, stamp - before), at: stamp)
        if exchange(&isJustRestored, with: false) {
            // The same restore may have served before, so only the time of this start tells them apart.
            locks.raiseTokens(above: RestorePoint.position(at: entry.date), at: applied)
            queues.changeReceipts(by: entry.date)
        }
        // What follows is told from what came before.
        stamp = max(stamp, stamp &+ 1)
    }

    /// Whether a planted bug has the command carried out again.
    private func repeats(_ command: ShardCommand) -> Bool {
        #if PLANTED_BUGS
            if case .cache(.commit(.commit)) = command { return cache.leavesOut(.repeatedCommit) }
        #endif
        return false
    }

    private mutating func finish(_ request: RequestID, _ answer: ShardAnswer, into effects: inout ShardEffects) {
        requests.noteDone(request, answer)
        effects.answer(request, answer)
    }

    /// Why the command can never be carried out by these rules; nil when it may be.
    /// Mutating only in name, as `Replica.reply`.
    package mutating func validate(_ command: ShardCommand, by rules: RuleSet) -> ShardAnswer? {
        switch command {
        case .lock(let command): locks.validate(command).map { .lock(.refused($0)) }
        case .queue(let command): queues.validate(command, by: rules).map { .queue(.refused($0)) }
        case .access(let command): AccessState.validate(command).map { .access(.refused($0)) }
        case .cache, .placement, .rules, .date, .clock, .cluster: nil
        }
    }

    /// Makes a backup's state the first state of a new cluster. Sessions end, because their locks may have passed to
    /// others after the backup, and a client that still renews its session would otherwise hold them again.
    package mutating func restore(at point: RestorePoint) {
        invariant(point.index > applied, "a restore moves the log forwards")
        let lastToken = applied.rawValue + locks.tokenOffset
        applied = point.index
        lastCacheChange = applied
        locks = LockState(limits: locks.limits)
        let context = ApplyContext(index: point.index, term: point.term, stamp: stamp, request: .internal)
        raise(to: .newest, context)
        isJustRestored = true
        locks.raiseTokens(above: lastToken, at: applied)
        queues.endConsumers(context)
        cache.restore(at: point.index)
        requests = RequestTable()
        placement = nil
        cluster = ClusterState()
    }

    /// A copy that can be encoded, which the state of an older release cannot.
    func raisedForBackup(in term: Term) -> ShardState {
        var copy = self
        copy.raise(to: .previous, ApplyContext(index: applied, term: term, stamp: stamp, request: .internal))
        return copy
    }

    /// A copy without the values that transactions have replaced, which a backup of one moment does not need.
    var withoutHistory: ShardState {
        var copy = self
        copy.cache.forgetHistory()
        return copy
    }

    /// Gives up the large parts, which a snapshot is about to replace. Nothing may be applied afterwards.
    mutating func shed(of shard: ShardID, limits: ShardLimits) -> [any Sendable] {
        let empty = ShardState(shard: shard, limits: limits)
        return [exchange(&queues, with: empty.queues), exchange(&cache, with: empty.cache)]
    }

    /// The nodes of this view stay in the map.
    var leaseholders: CacheView {
        #if PLANTED_BUGS
            if plantedBug == .removedWithLease { return CacheView() }
        #endif
        return cache.view
    }

    /// A copy for nothing but `encoded`, while this state goes on.
    var encodable: ShardState {
        var copy = self
        copy.queues = queues.encodable
        return copy
    }
}

extension ShardState {
    private static let version: UInt8 = 8

    package func encoded() -> [UInt8] {
        var writer = ByteWriter(capacity: 4096)
        encode(into: &writer)
        return writer.bytes
    }

    package func encode(into writer: inout ByteWriter) {
        invariant(rules >= .previous, "the state of an older release is only read")
        writer.u8(Self.version)
        writer.put(stamp, applied, Fixed(history))
        requests.encode(into: &writer)
        locks.encode(into: &writer)
        queues.encode(into: &writer)
        cache.encode(into: &writer)
        writer.put(placement, rules, calendar, access.isUnused ? nil : access, cluster.map)
        writer.put(isDateAgreed, isJustRestored, locks.tokenOffset, queues.origins, !cache.transactions.isUnused)
        if !cache.transactions.isUnused { writer.put(cache.transactions) }
        cache.encodeHistory(into: &writer)
        writer.put(cache.naming, cache.store.floor, cache.leaseChoices)
        if let losses = cache.fenceLosses { writer.put(losses) }
        cache.encodeSlots(into: &writer)
    }

    package init(
        decoding bytes: [UInt8],
        shard: ShardID,
        limits: ShardLimits,
        index: IndexLayout = IndexLayout()
    ) throws(DecodingError) {
        try self.init(reading: ByteReader(bytes), shard: shard, limits: limits, index: index)
    }

    package init(reading source: consuming ByteReader, shard: ShardID, limits: ShardLimits, index: IndexLayout)
        throws(DecodingError)
    {
        var reader = source
        let version = try reader.u8()
        guard version == Self.version || EarlySnapshot.versions.contains(version) else {
            throw .otherVersion(what: "snapshot", found: version, known: Self.version)
        }
        stamp = try reader.varint()
        applied = LogIndex(try reader.varint())
        lastCacheChange = applied
        history = try reader.u64()
        requests = try RequestTable(decoding: &reader)
        locks = try LockState(decoding: &reader, limits: limits.locks)
        queues = try QueueState(decoding: &reader, limits: limits.queues, index: index, applied: applied)
        guard queues.shard == shard else { throw .invalidValue(what: "shard") }
        cache = try CacheState(decoding: &reader, policies: limits.cachePolicies)
        guard cache.store.isWrittenBack == limits.isCacheWrittenBack else {
            throw .invalidValue(what: "memory of the cache")
        }
        placement = try reader.read()
        if version == Self.version {
            (rules, calendar) = try (reader.read(), ClusterCalendar(decoding: &reader))
            access = try reader.read() as AccessState? ?? AccessState()
            cluster = try ClusterState(map: reader.read())
            (isDateAgreed, isJustRestored) = try (reader.read(), reader.read())
            (locks.tokenOffset, queues.origins) = try (reader.position("token offset"), reader.read())
            guard queues.origins.paused <= stamp else { throw .invalidValue(what: "paused time") }
            if try reader.bool() { try cache.decodeTransactions(&reader) }
            try cache.decodeHistory(&reader)
        } else {
            let early = try EarlySnapshot(version: version, decoding: &reader)
            (rules, calendar, access, cluster) = (early.rules, early.calendar, early.access, early.cluster)
            if early.hasTransactions { try cache.decodeTransactions(&reader) }
        }
        if rules.namesSentinelNode { cache.naming = try reader.read() }
        if rules.movesSlots {
            try cache.decodeFloor(&reader)
            cache.leaseChoices = try reader.read()
            if rules.countsForgottenFences { cache.fenceLosses = try reader.varint() }
            try cache.decodeSlots(&reader)
        }
        followRules()
        cache.dateOrigin = calendar.origin
        #if PLANTED_BUGS
            plantedBug = limits.plantedBug
            cache.plantedTransactionBug = limits.plantedTransactionBug
        #endif
        try reader.expectEnd()
    }
}
