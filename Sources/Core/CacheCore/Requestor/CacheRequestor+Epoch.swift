// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Homes that come and go, the node's lease, repetition, eviction and writing back.
extension CacheRequestor {
    // MARK: The lease

    /// What the node knows of its own membership. A new incarnation begins with an empty cache.
    package mutating func membership(
        _ view: CacheView,
        own: CacheMember?,
        leaseEnd: Instant,
        now: Instant,
        into effects: inout RequestorEffects
    ) {
        if view.version > self.view.version { self.view = view }
        if own != member {
            dropLines(now, &effects)
            subscriber.beginAnew(&effects)
            member = own
            epoch = .none
            home = nil
        }
        self.leaseEnd = leaseEnd
    }

    /// No hit from now on, until `membership` tells of another lease.
    package mutating func endLease() { leaseEnd = .zero }

    /// Releases every line. What has not been logged stays until a home says what becomes of it, and what was asked for
    /// is asked again.
    private mutating func dropLines(_ now: Instant, _ effects: inout RequestorEffects) {
        var saved = OrderedMap<CacheKey, LineData>()
        var cursor = LineCursor()
        while let slot = lines.next(&cursor) {
            statistics.count(from: lines.state(slot), to: .invalid)
            if isUnlogged(slot) { saved[CacheKey([UInt8](lines.key(slot)))] = data(slot, now) }
        }
        if leavesOut(.keepLines) { return }
        lines = LineTable(policy: configuration.policy)
        flushes = KeyTable()
        hints = []
        effects.isCleared = true
        for number in batches.keys { batches.modify(number) { $0.sentAt = nil } }
        for place in lineOperations.places {
            let data = saved[lineOperations.key(place)]
            lineOperations[place].floor = 0
            lineOperations[place].isInvalidated = false
            lineOperations[place].sentAt = nil
            lineOperations[place].resendAt = .distantFuture
            switch lineOperations[place].kind {
            case .reading:
                guard let data else { break }
                lineOperations[place].kind = .putting(gid: 0, .restore, data)
                lineOperations[place].queueReaders()
            case .writing(var write):
                write.held = .nothing
                write.gid = 0
                if let data { write.data = data }
                lineOperations[place].kind = .writing(write)
            case .putting(_, _, let data): lineOperations[place].kind = .putting(gid: 0, .restore, data)
            }
        }
        for (key, data) in saved where lineOperations.find(key) == nil {
            begin(.putting(gid: 0, .restore, data), key)
        }
    }

    // MARK: Epochs

    /// EpochSync. What an earlier home granted is released before this one is told so.
    mutating func synchronise(
        _ from: NodeID,
        _ newEpoch: CacheEpoch,
        _ newer: CacheView,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        guard newEpoch >= epoch else {
            statistics.staleMessages += 1
            return
        }
        if newer.version > view.version { view = newer }
        if newEpoch > epoch || home != from {
            statistics.synchronisations += 1
            dropLines(now, &effects)
            subscriber.beginEpoch(isOfSameTerm: newEpoch.term == epoch.term && home == from, &effects)
            epoch = newEpoch
            home = from
        }
        let open = self.open
        for place in open {
            switch lineOperations[place].kind {
            case .putting(_, .restore, _): send(place, now, &effects)
            case .writing(let write):
                // Others' requests may come before this write: what was acknowledged has to be there by then.
                if let data = write.data {
                    effects.send.append(.put(lineOperations.key(place), gid: 0, .restore, data))
                }
            case .reading, .putting: break
            }
        }
        // The home keeps the changes of its term for those who subscribe before its epoch opens.
        subscriber.tick(now, every: configuration.resendInterval, &effects)
        let terms = configuration.storeBytes.map { StoreTerms(policies: configuration.storePolicies, bytes: $0) }
        effects.send.append(.synchronised(view: view, policies: configuration.storePolicies.digest, terms: terms))
        for place in open where lineOperations[place].sentAt == nil { send(place, now, &effects) }
        sendNewBatches(now, &effects)
    }

    /// Sends it, now or as soon as there is a home, and keeps it until it is answered.
    mutating func send(_ place: Slot, _ now: Instant, _ effects: inout RequestorEffects) {
        guard home != nil, member != nil else { return }
        guard lineOperations[place].sentAt != nil || mayAsk(lineOperations[place].kind, now) else {
            lineOperations[place].resendAt = now
            nextCheck = min(nextCheck, now)
            return
        }
        if lineOperations[place].sentAt == nil { lineOperations[place].sentAt = now }
        lineOperations[place].wasSent = true
        awaitAnswer(place, now)
        let key = lineOperations.key(place)
        switch lineOperations[place].kind {
        case .reading(let number): effects.send.append(.read(key, number: number))
        case .writing(var write):
            write.floor = floor
            if lineOperations[place].isFollowed { write.payload = write.payload.inquiry }
            effects.send.append(.write(key, write))
        case .putting(let gid, let reason, let data): effects.send.append(.put(key, gid: gid, reason, data))
        }
    }

    mutating func awaitAnswer(_ place: Slot, _ now: Instant) {
        let end = now + configuration.resendInterval.backedOff(after: now.since(lineOperations[place].sentAt ?? now))
        lineOperations[place].resendAt = end
        nextCheck = min(nextCheck, end)
    }

    /// A home that this node still follows without a lease may not be the shard's home any more.
    private func mayAsk(_ kind: LineOperation.Kind, _ now: Instant) -> Bool {
        if case .putting = kind { return true }
        return now < leaseEnd || leavesOut(.sendWithoutLease)
    }

    // MARK: Time

    /// Due every few tens of milliseconds.
    package mutating func tick(now: Instant, into effects: inout RequestorEffects) {
        if nextCheck <= now { checkTransactions(now, &effects) }
        flush(now: now, olderThan: configuration.flushInterval, into: &effects)
        for place in flushes.places where flushes[place].resendAt <= now {
            let key = flushes.key(place)
            guard let slot = lines.find(key), isUnlogged(slot) else {
                // Gone another way.
                flushes.remove(place)
                continue
            }
            // What was sent may be lost. If the line was written again since, what stands there now goes in its place.
            flushes[place].version = lines.version(slot)
            flushes[place].resendAt = now + configuration.resendInterval
            sendFlush(slot, key, now, &effects)
        }
        sendHints(into: &effects)
        if !recentHits.tags.isEmpty { effects.send.append(.uses(recentHits.take())) }
        if home != nil { subscriber.tick(now, every: configuration.resendInterval, &effects) }
    }

    private mutating func checkTransactions(_ now: Instant, _ effects: inout RequestorEffects) {
        nextCheck = .distantFuture
        for (place, id) in open.map({ ($0, lineOperations[$0].id) }) where isOpen(place, id) {
            expireCalls(place, now, &effects)
            if isOpen(place, id), lineOperations[place].resendAt <= now { repeatRequest(place, now, &effects) }
        }
        for place in lineOperations.places { nextCheck = min(nextCheck, lineOperations[place].nextCheck) }
        checkBatches(now, &effects)
    }

    /// Whether the place has not been given to a later line operation.
    private func isOpen(_ place: Slot, _ id: UInt64) -> Bool {
        lineOperations.contains(place) && lineOperations[place].id == id
    }

    private mutating func repeatRequest(_ place: Slot, _ now: Instant, _ effects: inout RequestorEffects) {
        guard case .reading = lineOperations[place].kind, lineOperations[place].sentAt == nil, home != nil,
            now < leaseEnd
        else { return send(place, now, &effects) }
        // It waited for the node's lease. Lines are good again too.
        lineOperations[place].queueReaders()
        close(place, now, &effects)
    }

    private mutating func expireCalls(_ place: Slot, _ now: Instant, _ effects: inout RequestorEffects) {
        let lineOperation = lineOperations[place]
        var left = lineOperation
        let reason = lateness(now)
        let late = CacheCallFailure.unavailable(reason: reason)
        left.readers.removeAll {
            isLate($0, now)
                ? {
                    complete($0, .failed(late), &effects); return true
                }($0) : false
        }
        left.queue.removeAll {
            isLate($0, now)
                ? {
                    complete($0, .failed(late), &effects); return true
                }($0) : false
        }
        for call in left.takeWriters(before: now) {
            let unknown = CacheCallFailure.unknown(reason: reason)
            complete(call, .failed(left.wasSent ? unknown : late), &effects)
        }
        lineOperations[place] = left
        switch lineOperation.kind {
        case .reading where left.readers.isEmpty && !lineOperation.readers.isEmpty: close(place, now, &effects)
        case .writing(let write) where left.writers.allSatisfy({ $0 == nil }):
            // The home may have carried it out, and may carry it out yet: the line is nothing to go by any more.
            let key = lineOperations.key(place)
            let slot = lines.find(key)
            let unlogged = write.data ?? slot.flatMap { isUnlogged($0) ? data($0, now) : nil }
            if let slot { remove(slot, key, &effects) }
            lineOperations[place].isFollowed =
                left.wasSent && unlogged == nil && !left.abandonedPops.isEmpty
                && nextWrite - write.id.number <= configuration.rememberedWrites
            guard !lineOperations[place].isFollowed else { return }
            writesOpen[write.id.number] = nil
            if let unlogged { restore(unlogged, place, now, &effects) } else { close(place, now, &effects) }
        case .reading, .writing, .putting: break
        }
    }

    func lateness(_ now: Instant) -> String {
        now < leaseEnd
            ? "the key's home did not answer in time"
            : "this node has no lease for its cache, since the system shard's leader has not answered in time"
    }

    private func isLate(_ call: CacheCall, _ now: Instant) -> Bool { call.deadline <= now }

    // MARK: Eviction and writing back

    /// Takes a line out of the table to make room. One with unlogged data stays in memory until the home has it.
    package mutating func evict(_ slot: LineSlot, now: Instant, into effects: inout RequestorEffects) {
        let key = CacheKey([UInt8](lines.key(slot)))
        statistics.evictions += 1
        statistics.count(from: lines.state(slot), to: .invalid)
        effects.departed.append(key)
        let gid = lines.gid(slot)
        if isUnlogged(slot), lineOperations.find(key) == nil {
            let leaving = data(slot, now)
            lines.evict(slot)
            send(begin(.putting(gid: gid, .evict, leaving), key), now, &effects)
        } else {
            hints.append((key, gid))
            lines.evict(slot)
            if hints.count >= 64 { sendHints(into: &effects) }
        }
    }

    /// Gives up a clean line that nobody will read again. This is no eviction, since no room is lacking.
    package mutating func discard(_ key: CacheKey, into effects: inout RequestorEffects) {
        guard let slot = lines.find(key), !isUnlogged(slot), !isWriting(key) else { return }
        hints.append((key, lines.gid(slot)))
        remove(slot, key, &effects)
    }

    package mutating func sendHints(into effects: inout RequestorEffects) {
        guard !hints.isEmpty else { return }
        if home != nil { effects.send.append(.hints(Array(hints.prefix(HomeRequest.maxHints)))) }
        hints = []
    }

    /// Sends the home what was written without the log that long ago, the oldest first. Lines stay, owned. So many at
    /// a time as the log takes without delay to others; each that is done makes room for the next.
    package mutating func flush(now: Instant, olderThan age: Interval, into effects: inout RequestorEffects) {
        let bound = Self.deciseconds(now) &- UInt32(truncatingIfNeeded: age.nanoseconds / 100_000_000)
        flush(now: now, through: age == .zero ? nil : bound, into: &effects)
    }

    /// The same of what was written up to a mark; nil: of everything.
    package mutating func flush(now: Instant, through mark: UInt32?, into effects: inout RequestorEffects) {
        guard home != nil else { return }
        while flushes.count < configuration.maxFlushes, let slot = lines.oldestDirty, let since = lines.dirtySince(slot)
        {
            if let mark, !Self.isThrough(since, mark) { return }
            let key = CacheKey([UInt8](lines.key(slot)))
            let resendAt = now + configuration.resendInterval
            var flush = Flush(version: lines.version(slot), since: since, resendAt: resendAt)
            if let place = flushes.find(key) {
                // Nobody has confirmed what was sent before: that is a part of this one now.
                let earlier = flushes.remove(place).since
                if Self.isThrough(earlier, since) { flush.since = earlier }
            }
            flushes.insert(key, flush)
            sendFlush(slot, key, now, &effects)
        }
    }

    private mutating func sendFlush(
        _ slot: LineSlot,
        _ key: CacheKey,
        _ now: Instant,
        _ effects: inout RequestorEffects
    ) {
        effects.send.append(.put(key, gid: lines.gid(slot), .flush, data(slot, now)))
        var slot = slot
        var fields = lines.fields(slot)
        fields.dirtySince = nil
        fields.flags.formUnion([.flushing, .pinned])
        lines.setFields(&slot, fields)
    }

    /// Names this moment for `flush` and `hasUnlogged`: all that was written before, and nothing that comes a tenth of
    /// a second later.
    package static func flushMark(_ now: Instant) -> UInt32 { deciseconds(now) }

    private static func isThrough(_ since: UInt32, _ mark: UInt32) -> Bool { Int32(bitPattern: mark &- since) >= 0 }

    /// Whether the home may lack something that was written up to the mark.
    package func hasUnlogged(through mark: UInt32) -> Bool {
        if let slot = lines.oldestDirty, let since = lines.dirtySince(slot), Self.isThrough(since, mark) { return true }
        if flushes.places.contains(where: { Self.isThrough(flushes[$0].since, mark) }) { return true }
        // Lines that are gone from here, and the home has not confirmed.
        return lineOperations.places.contains { place in
            guard case .putting = lineOperations[place].kind else { return false }
            return lineOperations[place].sentAt.map { Self.isThrough(Self.deciseconds($0), mark) } ?? true
        }
    }

    /// Lines whose data the home does not have yet, those on their way included.
    package var unloggedCount: Int {
        let leaving = lineOperations.places.count { if case .putting = lineOperations[$0].kind { true } else { false } }
        return lines.dirtyCount + flushes.count + leaving
    }
}
