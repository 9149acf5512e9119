// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// What the home says.
extension CacheRequestor {
    /// - Parameters:
    ///   - from: the node that says it.
    ///   - member: whom it is meant for; an earlier incarnation's messages are of no interest.
    package mutating func receive(
        _ notice: CacheNotice,
        from: NodeID,
        epoch: CacheEpoch,
        to member: CacheMember,
        now: Instant,
        into effects: inout RequestorEffects
    ) {
        guard member == self.member else {
            statistics.staleMessages += 1
            return
        }
        if case .synchronise(let view) = notice { return synchronise(from, epoch, view, now, &effects) }
        guard epoch == self.epoch || leavesOut(.anyEpoch) else {
            statistics.staleMessages += 1
            return
        }
        switch notice {
        case .data(let key, let number, let grant, let data):
            finishRead(key, number, grant, data, now, &effects)
        case .written(let key, let number, let grant, let answer, let version, let earlier, let data):
            finishWrite(key, number, grant, CacheOutcome(answer, version), earlier, data, now, &effects)
        case .setsDone(let numbers, let version):
            for number in numbers { finishSet(number, version, now, &effects) }
        case .invalidate(let key, let gid):
            statistics.invalidations += 1
            release(key, gid, toShared: nil, now, &effects)
        case .recall(let key, let gid, let toShared, let version):
            statistics.recalls += 1
            release(key, gid, toShared: toShared ? version : nil, now, &effects)
        case .putDone(let key, let gid, let version, let isStored):
            effects.settled.append((key, version, isStored))
            finishPut(key, gid, version, now, &effects)
        case .ran(let number, let answer): finishBatch(number, answer, &effects)
        case .changes(let report): subscriber.receive(report, &effects)
        // The node's replica has lost the value that it named, so the read is sent again as if no answer had come.
        case .stored: statistics.staleMessages += 1
        case .synchronise: break
        case .refused(let key, let number, let isWrite, let refusal):
            refused(key, number, isWrite, refusal, now, &effects)
        }
    }

    // MARK: Answers

    private mutating func finishRead(
        _ key: CacheKey,
        _ number: UInt64,
        _ grant: LineGrant,
        _ data: LineData,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        guard let place = lineOperations.find(key), case .reading(number) = lineOperations[place].kind else {
            statistics.staleMessages += 1
            return
        }
        statistics.fills += 1
        var state = LineState.invalid
        if grant.gid > lineOperations[place].floor || leavesOut(.installBelowFloor) {
            state = install(key, grant, data, flags: [], sentAt: lineOperations[place].sentAt ?? now, now)
        }
        // Nobody will tell this node of a change: a client must not keep a copy either.
        if state == .invalid { effects.departed.append(key) }
        if grant.state == .invalid, !PlantedRequestorBug.lateReadersAnswered.isPlanted {
            // Nor was it told of one while the reply was on its way, so whoever came later asks again.
            let late = lineOperations[place].readers.suffix(Int(lineOperations[place].lateReaders))
            lineOperations[place].readers.removeLast(late.count)
            lineOperations[place].queue.insert(contentsOf: late, at: 0)
        }
        for call in lineOperations[place].readers { complete(call, .read(data, state), &effects) }
        close(place, now, &effects)
    }

    /// - Parameters:
    ///   - last: of the write's last operation.
    ///   - earlier: of those before it.
    private mutating func finishWrite(
        _ key: CacheKey,
        _ number: UInt64,
        _ grant: LineGrant,
        _ last: CacheOutcome,
        _ earlier: [CacheOutcome],
        _ data: LineData?,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        guard let place = writesOpen[number], lineOperations.key(place) == key,
            case .writing(let write) = lineOperations[place].kind,
            earlier.count == write.earlier.count
        else {
            statistics.staleMessages += 1
            return
        }
        statistics.writes += UInt64(earlier.count + 1)
        writesOpen[number] = nil
        // What the log may lack if the home did not take it with the write.
        let unlogged = write.data ?? lines.find(key).flatMap { isUnlogged($0) ? self.data($0, now) : nil }
        settle(key, grant, write, last, data, place, now, &effects)
        var again: [CacheCall] = []
        var hasLostWriter = false
        for (number, writer) in lineOperations[place].writers.enumerated() {
            guard let writer else {
                hasLostWriter = true
                continue
            }
            if !earlier.isEmpty, lineOperations[place].writers.count == 1 {
                complete(writer, .run(earlier + [last]), &effects)
                continue
            }
            let outcome = number == earlier.count || leavesOut(.oneAnswerForAll) ? last : earlier[number]
            if number > 0, case .refused(let refusal) = outcome.answer, writer.owesToGroup(refusal) {
                again.append(writer)
            } else {
                complete(writer, .written(outcome.answer, outcome.version), &effects)
            }
        }
        if hasLostWriter, !PlantedRequestorBug.latePopDropped.isPlanted {
            let outcomes = earlier + [last]
            effects.unclaimed += lineOperations[place].abandonedPops.reversed().compactMap {
                PoppedMembers(from: key, by: $0.element, answer: outcomes[$0.offset].answer)
            }
        }
        if !again.isEmpty { lineOperations[place].queue.insert(contentsOf: again, at: 0) }
        effects.departed.append(key)
        // An older version than the owner's own says nothing of it.
        if let unlogged, unlogged.version <= last.version { effects.settled.append((key, last.version, true)) }
        if let unlogged, unlogged.version > last.version, lines.find(key) == nil {
            // The home has not carried out the write on it.
            restore(unlogged, place, now, &effects)
        } else {
            close(place, now, &effects)
        }
    }

    private mutating func finishSet(
        _ number: UInt64,
        _ version: CacheVersion,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        guard let place = writesOpen[number] else {
            statistics.staleMessages += 1
            return
        }
        let (key, grant) = (lineOperations.key(place), LineGrant(gid: 0, state: .invalid))
        finishWrite(key, number, grant, CacheOutcome(.done, version), [], nil, now, &effects)
    }

    /// The line after a write.
    private mutating func settle(
        _ key: CacheKey,
        _ grant: LineGrant,
        _ write: CacheWrite,
        _ outcome: CacheOutcome,
        _ data: LineData?,
        _ place: Slot,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        let slot = lines.find(key)
        guard grant.state != .invalid, grant.gid > lineOperations[place].floor || leavesOut(.installBelowFloor)
        else {
            if let slot { remove(slot, key, &effects) }
            return
        }
        if let data {
            install(key, grant, data, flags: [.wroteLast], sentAt: now, now)
        } else if outcome.answer == .done, case .set(let value, let expiry, _, _) = write.operation {
            var remaining: UInt64?
            if case .after(let milliseconds) = expiry { remaining = UInt64(max(0, milliseconds)) }
            let written = LineData(value: value, version: outcome.version, remaining: remaining)
            install(key, grant, written, flags: [.wroteLast], sentAt: lineOperations[place].sentAt ?? now, now)
        } else if var slot {
            // Nothing changed: the line stays what it was.
            var fields = lines.fields(slot)
            fields.flags.remove(.pinned)
            fields.gid = grant.gid
            lines.setFields(&slot, fields)
        }
    }

    private mutating func refused(
        _ key: CacheKey,
        _ number: UInt64,
        _ isWrite: Bool,
        _ refusal: HomeRefusal,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        guard let place = lineOperations.find(key) else { return }
        let failure: CacheCallFailure
        switch refusal {
        case .busy(let reason): failure = .busy(reason: reason)
        case .backingStoreDown(let reason): failure = .backingStoreDown(reason: reason)
        case .moved(let other):
            if lineOperations[place].isAsked(number, isWrite: isWrite) { divert(place, to: other, &effects) }
            return
        }
        switch lineOperations[place].kind {
        case .reading(number) where !isWrite:
            for call in lineOperations[place].readers { complete(call, .failed(failure), &effects) }
        case .writing(let write) where isWrite && write.id.number == number:
            writesOpen[number] = nil
            for case let writer? in lineOperations[place].writers { complete(writer, .failed(failure), &effects) }
            if let data = write.data, lines.find(key).map({ !isUnlogged($0) }) ?? true {
                return restore(data, place, now, &effects)
            }
            unpin(key)
        default: return
        }
        close(place, now, &effects)
    }

    private mutating func unpin(_ key: CacheKey) {
        guard var slot = lines.find(key) else { return }
        var fields = lines.fields(slot)
        fields.flags.remove(.pinned)
        lines.setFields(&slot, fields)
    }

    /// - Returns: the state that the node holds the line in.
    @discardableResult
    private mutating func install(
        _ key: CacheKey,
        _ grant: LineGrant,
        _ data: LineData,
        flags: LineFlags,
        sentAt: Instant,
        _ now: Instant
    ) -> LineState {
        let old = lines.find(key)
        statistics.count(from: old.map { lines.state($0) } ?? .invalid, to: grant.state)
        guard grant.state != .invalid else {
            if let old { lines.remove(old) }
            return .invalid
        }
        // The home has counted from some moment between the request and now. Clients are told the latest expiry, so
        // that a lock which they extend is never cut short, and the line lapses at the earliest.
        let start = (PlantedRequestorBug.copyLifeIsTimeToLive.isPlanted ? sentAt : now).milliseconds
        let end = data.remaining.map { max(1, start + min($0, .max - start)) }
        var fields = LineFields(
            state: grant.state,
            version: data.version,
            gid: grant.gid,
            expiresAt: end ?? 0,
            exists: data.value != nil,
            flags: grant.isSilent ? flags.union(.silent) : flags
        )
        if let old { fields.durability = lines.durability(old) }
        tick += 1
        if data.collection != nil { fields.flags = .collection }
        // An owner that may write without the log expires the key itself.
        if end != nil, !grant.isSilent {
            fields.flags.formUnion(LineFlags(margin: now.milliseconds - min(sentAt, now).milliseconds))
        }
        let bytes = data.collection?.lineBytes ?? data.value ?? []
        bytes.withUnsafeBytes { value in
            if var slot = old {
                lines.store(&slot, value: value, fields)
            } else {
                key.bytes.withUnsafeBytes { key in
                    _ = lines.insert(CacheKey.hash(of: key), key: key, value: value, fields, tick: tick)
                }
            }
        }
        return grant.state
    }

    // MARK: Releasing lines

    /// Inv, Fwd-GetM (`toShared` nil) and Fwd-GetS, with the home's version. Always acknowledged, and in the same way
    /// if it comes again: the first acknowledgement may have been lost. Data goes along and is kept until the home says
    /// that the log has it.
    private mutating func release(
        _ key: CacheKey,
        _ gid: UInt64,
        toShared: CacheVersion?,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        var data: LineData?
        let place = lineOperations.find(key)
        if let place {
            lineOperations[place].floor = max(lineOperations[place].floor, gid)
            switch lineOperations[place].kind {
            case .reading: lineOperations[place].isInvalidated = true
            case .writing(let write): data = write.data
            case .putting(_, _, let leaving): data = leaving
            }
        }
        var isKept = false
        // A notice that is older than the line was overtaken by the line's grant.
        if var slot = lines.find(key), lines.gid(slot) <= gid {
            var fields = lines.fields(slot)
            if isUnlogged(slot) { data = self.data(slot, now) }
            // The log gives a key that its owner has removed another version, that of all absent keys.
            let isNamed = fields.exists || data == nil
            if let version = toShared, isNamed, fields.version >= version || leavesOut(.keepOlderLine) {
                statistics.count(from: fields.state, to: .shared)
                fields.state = .shared
                fields.gid = gid
                fields.dirtySince = nil
                fields.flags.subtract([.silent, .flushing])
                if place == nil { fields.flags.remove(.pinned) }
                lines.setFields(&slot, fields)
                isKept = true
            } else {
                remove(slot, key, &effects)
            }
        }
        if let data, !leavesOut(.dropSentData) { keep(data, key, gid, now) }
        effects.send.append(.ack(key, gid: gid, data: data, isKept: isKept))
    }

    /// Data that went along with an acknowledgement.
    private mutating func keep(_ data: LineData, _ key: CacheKey, _ gid: UInt64, _ now: Instant) {
        let place = lineOperations.find(key) ?? begin(.putting(gid: gid, .restore, data), key)
        switch lineOperations[place].kind {
        case .reading:
            // A read that waits for the node's lease to come back.
            lineOperations[place].kind = .putting(gid: gid, .restore, data)
            lineOperations[place].queueReaders()
        case .putting(_, .restore, _) where lineOperations[place].sentAt == nil: break
        case .writing, .putting: return
        }
        lineOperations[place].sentAt = now
        awaitAnswer(place, now)
    }

    // MARK: Data on its way out

    private mutating func finishPut(
        _ key: CacheKey,
        _ gid: UInt64,
        _ version: CacheVersion,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        statistics.writeBacks += 1
        if let place = lineOperations.find(key), case .putting(_, _, let data) = lineOperations[place].kind,
            data.version == version
        {
            return close(place, now, &effects)
        }
        guard finishFlush(key, version, &effects) else {
            statistics.staleMessages += 1
            return
        }
        flush(now: now, olderThan: configuration.flushInterval, into: &effects)
    }

    /// False: no flush of this version is on its way.
    private mutating func finishFlush(
        _ key: CacheKey,
        _ version: CacheVersion,
        _ effects: inout RequestorEffects
    ) -> Bool {
        guard let place = flushes.find(key) else { return false }
        // A later one has taken its place.
        guard flushes[place].version <= version else { return true }
        guard flushes[place].version == version else { return false }
        flushes.remove(place)
        guard var slot = lines.find(key) else { return true }
        var fields = lines.fields(slot)
        // Written again since: another flush will say so, or is on its way.
        guard fields.version == version, fields.flags.contains(.flushing) else { return true }
        // As in `release`.
        guard fields.exists else {
            remove(slot, key, &effects)
            return true
        }
        fields.flags.subtract(.flushing)
        if lineOperations.find(key) == nil { fields.flags.remove(.pinned) }
        if fields.state == .modified {
            statistics.count(from: .modified, to: .exclusive)
            fields.state = .exclusive
        }
        lines.setFields(&slot, fields)
        return true
    }

    /// What was a write goes on as the return of unlogged data that the write has not brought into the log.
    mutating func restore(
        _ data: LineData,
        _ place: Slot,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        lineOperations[place].kind = .putting(gid: 0, .restore, data)
        lineOperations[place].writers = []
        lineOperations[place].sentAt = nil
        send(place, now, &effects)
    }

    // MARK: What comes next for a line

    /// The line operation has ended; its queue goes on.
    mutating func close(_ place: Slot, _ now: Instant, _ effects: inout RequestorEffects) {
        let key = lineOperations.key(place)
        var queue = lineOperations.remove(place).queue
        guard !queue.isEmpty else { return }
        // The next request leaves only after this step.
        defer { if let next = lineOperations.find(key) { lineOperations[next].lateReaders = 0 } }
        while !queue.isEmpty {
            let call = queue.removeFirst()
            switch call.kind {
            case .read: read(key, call, now, &effects)
            case .write:
                if let next = lineOperations.find(key) {
                    // A read of this queue went to the home: the rest waits behind it.
                    return lineOperations[next].queue.append(contentsOf: [call] + queue)
                }
                if !writeInLine(key, call, now, &effects) {
                    return startWrite(key, call, queue: queue, now, &effects)
                }
            }
        }
    }
}
