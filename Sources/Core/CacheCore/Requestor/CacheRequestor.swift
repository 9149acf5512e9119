// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// One node's side of one shard's lines (docs/COHERENCE.md): its table of lines, what it waits for, and how it answers
/// the home. A hit needs no message; everything else goes through the home, one line operation per line at a time.
package struct CacheRequestor: ~Copyable {
    package let configuration: RequestorConfiguration
    package var lines: LineTable
    package internal(set) var statistics = RequestorStatistics()

    /// Who this node is to the others; nil while it is no member.
    package internal(set) var member: CacheMember?
    /// No hit from here on.
    package internal(set) var leaseEnd = Instant.zero
    package internal(set) var view = CacheView()
    /// The epoch whose lines these are, and where its home is.
    package internal(set) var epoch = CacheEpoch.none
    package internal(set) var home: NodeID?

    var lineOperations = KeyTable<LineOperation>()
    var nextLineOperation: UInt64 = 1
    var nextRead: UInt64 = 1
    var nextWrite: UInt64 = 1
    /// Numbers of writes without an answer, and the places of their line operations.
    var writesOpen = OrderedMap<UInt64, Slot>()
    var batches = OrderedMap<UInt64, OpenBatch>()
    /// Written back and not confirmed, for repetition.
    var flushes = KeyTable<Flush>()
    var hints: [(CacheKey, UInt64)] = []
    var recentHits: RecentHits
    package var subscriber = ChangeSubscriber()
    /// Before this no line operation is to be sent again, and no call's time is up.
    var nextCheck = Instant.distantFuture
    package internal(set) var callCount = 0
    /// What the waiting calls want to write.
    private var callBytes = 0
    /// The factor on their bound, which is `ShardSlots.weight`.
    package var weight = 1
    /// Uses of lines, counted over the node; the caller keeps it.
    package var tick: UInt64 = 0
    /// The date at which the node's monotonic clock stood at zero. The caller keeps it for the writes without the log.
    package var dateOrigin: UInt64 = 0

    struct Flush: KeyRecord {
        static var vacant: Flush { Flush(version: .zero, since: 0, resendAt: .distantFuture) }

        var version: CacheVersion
        /// When the first of what it carries was written, as `dirtySince` of a line.
        var since: UInt32
        var resendAt: Instant
    }

    package init(configuration: RequestorConfiguration) {
        self.configuration = configuration
        lines = LineTable(policy: configuration.policy)
        recentHits = RecentHits(isWanted: configuration.storePolicies.needsUses)
    }

    /// For the exhaustive exploration of small worlds.
    package borrowing func clone() -> CacheRequestor { CacheRequestor(copying: self) }

    private init(copying other: borrowing CacheRequestor) {
        configuration = other.configuration
        lines = other.lines.clone()
        statistics = other.statistics
        member = other.member
        leaseEnd = other.leaseEnd
        view = other.view
        epoch = other.epoch
        home = other.home
        lineOperations = other.lineOperations
        nextLineOperation = other.nextLineOperation
        nextRead = other.nextRead
        nextWrite = other.nextWrite
        writesOpen = other.writesOpen
        batches = other.batches
        flushes = other.flushes
        hints = other.hints
        recentHits = other.recentHits
        subscriber = other.subscriber
        nextCheck = other.nextCheck
        callCount = other.callCount
        callBytes = other.callBytes
        weight = other.weight
        tick = other.tick
        dateOrigin = other.dateOrigin
    }

    // MARK: Reading

    /// The line that a read of the key may be answered from now, without anybody being asked.
    package func hit(_ hash: UInt64, _ key: UnsafeRawBufferPointer, now: Instant) -> LineSlot? {
        guard now < leaseEnd || leavesOut(.hitWithoutLease), let slot = lines.find(hash, key) else { return nil }
        return hasLapsed(slot, now) ? nil : slot
    }

    @inline(__always) private func hasLapsed(_ slot: LineSlot, _ now: Instant) -> Bool {
        let end = lines.expiresAt(slot)
        return end != 0 && Expiry.hasCome(end, at: now.milliseconds + lines.flags(slot).margin)
    }

    func hit(_ key: CacheKey, _ now: Instant) -> LineSlot? { key.bytes.withUnsafeBytes { hit(key.hash, $0, now: now) } }

    /// Counts a hit as a use of the line here, and if `isUse`, of the key at its home.
    package mutating func touch(_ slot: LineSlot, _ hash: UInt64, tick: UInt64, isUse: Bool = true) {
        lines.touch(slot, tick: tick)
        if isUse { noteUse(hash) }
    }

    package mutating func noteUse(_ hash: UInt64) { recentHits.note(hash) }

    package mutating func read(
        _ key: CacheKey,
        _ call: CacheCall,
        now: Instant,
        into effects: inout RequestorEffects
    ) {
        guard admit(call, &effects) else { return }
        read(key, call, now, &effects)
    }

    mutating func read(_ key: CacheKey, _ call: CacheCall, _ now: Instant, _ effects: inout RequestorEffects) {
        dropLapsed(key, now, &effects)
        if let slot = hit(key, now) { return complete(call, .read(data(slot, now), lines.state(slot)), &effects) }
        guard let place = lineOperations.find(key) else {
            let place = begin(.reading(number: nextRead), key)
            nextRead += 1
            lineOperations[place].readers = [call]
            return send(place, now, &effects)
        }
        if case .reading = lineOperations[place].kind, mayJoin(lineOperations[place], now) {
            lineOperations[place].readers.append(call)
            if lineOperations[place].sentAt != nil { lineOperations[place].lateReaders += 1 }
        } else {
            lineOperations[place].queue.append(call)
        }
    }

    /// A reply may have been sent before the read came. It is the latest all the same while nobody has told this node
    /// to release the line, and nobody may have gone on without telling it.
    private func mayJoin(_ lineOperation: LineOperation, _ now: Instant) -> Bool {
        (!lineOperation.isInvalidated || leavesOut(.joinAfterInvalidation))
            && (now < leaseEnd || lineOperation.sentAt == nil || leavesOut(.sendWithoutLease))
    }

    /// What a line holds, for a message or an answer.
    func data(_ slot: LineSlot, _ now: Instant) -> LineData {
        let end = lines.expiresAt(slot)
        let collection = lines.flags(slot).contains(.collection) ? CacheCollection(line: lines.value(slot)) : nil
        return LineData(
            value: collection != nil ? [] : lines.exists(slot) ? [UInt8](lines.value(slot)) : nil,
            version: lines.version(slot),
            remaining: end == 0 ? nil : Expiry.left(until: end, at: now.milliseconds),
            collection: collection
        )
    }

    /// A line whose time is up is released; the home says what comes now. Unlogged data is its owner's to remove.
    private mutating func dropLapsed(_ key: CacheKey, _ now: Instant, _ effects: inout RequestorEffects) {
        guard now < leaseEnd, var slot = lines.find(key), hasLapsed(slot, now), lineOperations.find(key) == nil else {
            return
        }
        var fields = lines.fields(slot)
        if isUnlogged(slot), fields.version.minor < .max {
            fields.exists = false
            fields.expiresAt = 0
            own(&fields, fields.durability, now)
            lines.store(&slot, value: UnsafeRawBufferPointer(start: nil, count: 0), fields)
            effects.departed.append(key)
        } else {
            remove(slot, key, &effects)
        }
    }

    // MARK: Writing

    package mutating func write(
        _ key: CacheKey,
        _ call: CacheCall,
        now: Instant,
        into effects: inout RequestorEffects
    ) {
        guard admit(call, &effects) else { return }
        if let place = lineOperations.find(key) { return lineOperations[place].queue.append(call) }
        guard !writeInLine(key, call, now, &effects) else { return }
        startWrite(key, call, queue: [], now, &effects)
    }

    /// - Parameter queue: calls that came after this one.
    mutating func startWrite(
        _ key: CacheKey,
        _ call: CacheCall,
        queue: [CacheCall],
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        var queue = queue
        let group = CallGroup(call, &queue, max: configuration.maxGroup)
        let number = nextWrite
        nextWrite += 1
        let id = RequestID(origin: configuration.origin, number: number)
        var write = CacheWrite(id: id, floor: 0, group.payload, group.durability, held: .nothing)
        if lines.find(key) != nil { useLine(key, for: &write, now, &effects) }
        let place = begin(.writing(write), key)
        writesOpen[number] = place
        lineOperations[place].writers = group.calls
        lineOperations[place].queue = queue
        send(place, now, &effects)
    }

    /// What this node holds of the key goes with the write, or is released for it.
    private mutating func useLine(
        _ key: CacheKey,
        for write: inout CacheWrite,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        dropLapsed(key, now, &effects)
        if let slot = hit(key, now) {
            write.gid = lines.gid(slot)
            switch lines.state(slot) {
            case _ where write.payload.hasCollections && !isUnlogged(slot): remove(slot, key, &effects)
            case .shared where lines.flags(slot).contains(.wroteLast):
                write.held = .shared
                pin(slot)
            case .shared, .invalid:
                // The home may give the line to others before its answer arrives here.
                if leavesOut(.keepLineInPut) { pin(slot) } else { remove(slot, key, &effects) }
            case .exclusive, .modified:
                write.held = .owned
                if isUnlogged(slot) { write.data = data(slot, now) }
                pin(slot)
            }
        } else if let slot = lines.find(key) {
            // Without a lease the home may go on without this node's word, and the line would come back with the lease.
            write.gid = lines.gid(slot)
            if isUnlogged(slot) { write.data = data(slot, now) }
            remove(slot, key, &effects)
        }
    }

    /// - Returns: false if the call has to go to the home.
    mutating func writeInLine(
        _ key: CacheKey,
        _ call: CacheCall,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) -> Bool {
        // The log alone knows of a lock's tokens, and keeps several operations together.
        guard case .write(let payload, let durability) = call.kind, payload.token == 0, payload.earlier.isEmpty,
            let (answer, version) = writeSilently(key, payload.operation, durability, now: now, into: &effects)
        else { return false }
        if durability == .local, let slot = lines.find(key), isUnlogged(slot) {
            release(call)
            let result = CacheCallResult.written(answer, version)
            effects.journal.append(
                JournalledWrite(
                    key: key,
                    data: data(slot, now),
                    token: call.token,
                    result: result,
                    deadline: call.deadline
                )
            )
        } else {
            complete(call, .written(answer, version), &effects)
        }
        return true
    }

    /// A write in the owner's line, without the log, of a call without a token that nobody else counts. Nil: it has to
    /// go to the home. So do removals, and writes where nothing stands: the store gives all absent keys one version,
    /// which no owner could write on.
    package mutating func writeSilently(
        _ key: CacheKey,
        _ operation: CacheOperation,
        _ durability: CacheDurability,
        now: Instant,
        into effects: inout RequestorEffects
    ) -> (CacheAnswer, CacheVersion)? {
        guard !durability.isLogged, lineOperations.find(key) == nil, var slot = hit(key, now) else { return nil }
        var fields = lines.fields(slot)
        guard fields.flags.contains(.silent), fields.state != .shared, fields.exists, fields.version.minor < .max
        else { return nil }
        let current = CacheCurrent(
            value: [UInt8](lines.value(slot)),
            version: fields.version,
            expiresAt: fields.expiresAt
        )
        let change = operation.evaluate(current, now: now.milliseconds, origin: dateOrigin)
        switch change.effect {
        case .none: return (change.answer, fields.version)
        case .store(let value, let expiresAt):
            own(&fields, durability, now)
            fields.expiresAt = expiresAt
            value.withUnsafeBytes { lines.store(&slot, value: $0, fields) }
        case .remove, .edit: return nil
        }
        statistics.ownedWrites += 1
        effects.departed.append(key)
        if subscriber.isFed { effects.changed.append(ChangedKey(key)) }
        recentHits.note(key.hash)
        return (change.answer, fields.version)
    }

    /// A plain SET of the mode `volatile` in the owner's line; nothing is allocated but room for a longer value. False:
    /// it has to go the long way.
    package mutating func setSilently(
        _ hash: UInt64,
        _ key: UnsafeRawBufferPointer,
        _ value: UnsafeRawBufferPointer,
        now: Instant,
        tick: UInt64
    ) -> Bool {
        guard var slot = hit(hash, key, now: now), lines.flags(slot).contains(.silent),
            !lines.flags(slot).contains(.pinned) || lines.flags(slot).contains(.flushing),
            lines.state(slot) != .shared, lines.exists(slot), lines.version(slot).minor < .max
        else { return false }
        if lines.flags(slot).contains(.flushing), lineOperations.find(CacheKey(Array(key))) != nil { return false }
        var fields = lines.fields(slot)
        own(&fields, .volatile, now)
        fields.expiresAt = 0
        lines.store(&slot, value: value, fields)
        touch(slot, hash, tick: tick)
        statistics.ownedWrites += 1
        return true
    }

    /// Whether a write of the key is under way.
    package func isWriting(_ key: CacheKey) -> Bool { lineOperations.find(key) != nil }

    /// Whether a pop has been sent whose outcome is not known yet.
    package var hasOpenPops: Bool {
        batches.contains { $0.value.hasPops }
            || writesOpen.contains {
                guard case .writing(let write) = lineOperations[$0.value].kind else { return false }
                return write.payload.operations.contains(where: \.isPop)
            }
    }

    /// Nothing waits for time to pass.
    package var isIdle: Bool {
        lineOperations.isEmpty && flushes.isEmpty && hints.isEmpty && lines.dirtyCount == 0 && recentHits.tags.isEmpty
            && subscriber.isIdle && batches.isEmpty
    }

    /// Milliseconds since the oldest unlogged line was written; a tenth of a second is the unit.
    package func dirtyAge(_ now: Instant) -> UInt64 {
        guard let slot = lines.oldestDirty, let since = lines.dirtySince(slot) else { return 0 }
        return UInt64(Self.deciseconds(now) &- since) * 100
    }

    private mutating func own(_ fields: inout LineFields, _ durability: CacheDurability, _ now: Instant) {
        statistics.count(from: fields.state, to: .modified)
        fields.state = .modified
        fields.version.minor += 1
        fields.durability = durability
        if fields.dirtySince == nil { fields.dirtySince = Self.deciseconds(now) }
    }

    static func deciseconds(_ now: Instant) -> UInt32 { UInt32(truncatingIfNeeded: now.nanoseconds / 100_000_000) }

    // MARK: Calls

    static var tooManyCalls: String { "too many calls are waiting for the shard's home" }

    private mutating func admit(_ call: CacheCall, _ effects: inout RequestorEffects) -> Bool {
        nextCheck = min(nextCheck, call.deadline)
        callCount += 1
        callBytes += call.bytes
        let reason: String
        if callCount > configuration.maxCalls * weight {
            reason = Self.tooManyCalls
        } else if call.bytes > 0, callBytes / weight > configuration.maxCallBytes, callBytes > call.bytes {
            reason = "too many bytes are waiting for the shard's home"
        } else {
            return true
        }
        complete(call, .failed(.busy(reason: reason)), &effects)
        return false
    }

    mutating func release(_ call: CacheCall) {
        callCount -= 1
        callBytes -= call.bytes
    }

    mutating func complete(_ call: CacheCall, _ result: CacheCallResult, _ effects: inout RequestorEffects) {
        release(call)
        effects.completed.append((call.token, result))
    }

    /// - Precondition: nothing is under way for the key.
    @discardableResult
    mutating func begin(_ kind: LineOperation.Kind, _ key: CacheKey) -> Slot {
        defer { nextLineOperation += 1 }
        return lineOperations.insert(key, LineOperation(id: nextLineOperation, kind: kind))
    }

    /// The places of all line operations, oldest first.
    var open: [Slot] { lineOperations.places.sorted { lineOperations[$0].id < lineOperations[$1].id } }

    // MARK: Lines

    /// Whether the backing store or the log may lack what the line holds.
    func isUnlogged(_ slot: LineSlot) -> Bool {
        lines.dirtySince(slot) != nil || lines.flags(slot).contains(.flushing)
    }

    mutating func pin(_ slot: LineSlot) {
        var slot = slot
        var fields = lines.fields(slot)
        fields.flags.insert(.pinned)
        lines.setFields(&slot, fields)
    }

    mutating func remove(_ slot: LineSlot, _ key: CacheKey, _ effects: inout RequestorEffects) {
        statistics.count(from: lines.state(slot), to: .invalid)
        lines.remove(slot)
        effects.departed.append(key)
    }

    func leavesOut(_ rule: PlantedCacheBug) -> Bool {
        #if PLANTED_BUGS
            configuration.plantedBug == rule
        #else
            false
        #endif
    }
}

/// Counts since the process started.
package struct RequestorStatistics: Sendable, Equatable {
    package var ownedWrites: UInt64 = 0
    package var invalidations: UInt64 = 0
    package var recalls: UInt64 = 0
    package var fills: UInt64 = 0
    package var writes: UInt64 = 0
    package var writeBacks: UInt64 = 0
    package var evictions: UInt64 = 0
    package var staleMessages: UInt64 = 0
    package var synchronisations: UInt64 = 0
    package var leaseLosses: UInt64 = 0
    /// `from * 4 + to`, by `LineState.rawValue`.
    package var transitions: [UInt64] = Array(repeating: 0, count: 16)

    package init() {}

    mutating func count(from: LineState, to: LineState) {
        transitions[Int(from.rawValue) * 4 + Int(to.rawValue)] += 1
    }
}
