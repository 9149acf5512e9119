// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// How a line operation goes on: acknowledgements, the log, the backing store, and time.
extension CacheHome {
    mutating func takeGid() -> UInt64 {
        defer { nextGid += 1 }
        return nextGid
    }

    mutating func newLineOperation(_ work: HomeWork, _ now: Instant) -> HomeOperation {
        let notices = Notices(since: now, resendAt: now + configuration.resendInterval)
        return HomeOperation(work: work, gid: takeGid(), notices: notices)
    }

    mutating func ask(
        _ lineOperation: HomeOperation,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ effects: inout HomeEffects
    ) {
        if let notice = lineOperation.notice, !lineOperation.targets.isEmpty {
            for target in lineOperation.targets { effects.send.append((target, notice)) }
            open[lineOperation.gid] = key
        }
        line.lineOperation = lineOperation
    }

    // MARK: Acknowledgements

    mutating func acknowledge(
        _ key: CacheKey,
        _ gid: UInt64,
        _ from: CacheMember,
        _ data: LineData?,
        _ isKept: Bool,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        if acknowledge(invalidation: gid, from: from, isKept: isKept, context, &effects) { return }
        guard let place = directory.find(key) else { return }
        guard directory[place].lineOperation?.gid == gid,
            let target = directory[place].lineOperation?.targets.firstIndex(of: from)
        else {
            statistics.staleMessages += 1
            return
        }
        statistics.acknowledged += 1
        withLine(place) { home, key, line in
            line.lineOperation?.targets.remove(at: target)
            if let data {
                line.lineOperation?.data = data
                line.lineOperation?.giver = from
            }
            if isKept {
                line.hold(from, gid)
                line.isExclusive = false
                line.isSilent = false
            } else {
                line.drop(from)
            }
            home.advance(key, &line, context, &effects)
        }
    }

    /// Goes on with the line's operation if nothing more is awaited, and then with the line's queue.
    mutating func advance(
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        // Moved out and in again, since a copy of all of it costs more than what is done with it.
        guard line.lineOperation?.targets.isEmpty == true, var lineOperation = line.lineOperation.take() else { return }
        open[lineOperation.gid] = nil
        if let untold = lineOperation.untoldChanges.take() { feeds.tell(untold, into: &effects) }
        var command: CacheCommand?
        switch lineOperation.log {
        case .filling, .proposed, .grouped, .awaitingRoom, .reserved:
            line.lineOperation = lineOperation
            return
        case .clearing:
            cleared(lineOperation.work)
            lineOperation.log = .grouped
            line.lineOperation = lineOperation
            return
        case .held:
            guard case .write(let write) = lineOperation.work.kind else {
                invariantFailure("only a write waits for an owner's data before it is logged")
            }
            // A lock's token may be refused, and then the owner's data is what stands.
            let needs = write.payload.needsCurrent || write.payload.token != 0
            let base = lineOperation.data ?? (needs ? lineOperation.fill.map { LineData($0, context.stamp) } : nil)
            command = .write(key, write.payload.with(needs ? base : nil))
        case .notNeeded:
            if let data = lineOperation.data {
                statistics.writeBacks += 1
                command = .persist([CacheKeyData(key, data)])
            }
        case .applied(_, let isFirst):
            if let data = lineOperation.data, isUnlogged(data, key, isFirst: isFirst, context) {
                // The write was a repetition, or its sender has given it up: its entry has done nothing.
                lineOperation.isPreparation = true
                command = .persist([CacheKeyData(key, data)])
            }
        }
        if let command {
            lineOperation.log = .proposed
            propose(command, lineOperation.work, key, &effects)
            line.lineOperation = lineOperation
            return
        }
        finish(lineOperation, key, &line, context, &effects)
        goOn(key, &line, context, &effects)
    }

    /// Whether what an owner had written came to nothing with the entry that should have carried it.
    private func isUnlogged(_ data: LineData, _ key: CacheKey, isFirst: Bool, _ context: HomeContext) -> Bool {
        guard let current = context.store.current(key) else { return !isFirst }
        return current.version < data.version && current.version.index == data.version.index
    }

    private mutating func finish(
        _ lineOperation: HomeOperation,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        let work = lineOperation.work
        if let data = lineOperation.data, let giver = lineOperation.giver {
            effects.send.append((giver, .putDone(key, gid: lineOperation.gid, data.version, isStored: true)))
        }
        switch work.kind {
        case .read:
            // What was recalled stands in the log by now; otherwise the backing store's value still holds.
            guard let current = context.store.current(key) ?? lineOperation.fill,
                !current.isExpired(context.stamp) || !context.store.holds(key)
            else { return line.queue.insert(work, at: 0) }
            grantRead(work, key, &line, current, context, &effects)
        case .write where lineOperation.isPreparation: line.queue.insert(work, at: 0)
        case .write(let write):
            // Otherwise its sender has given it up, and no answer is kept.
            guard case .applied(.written(let answer, let version, let earlier), let isFirst) = lineOperation.log else {
                return
            }
            let outcome = WriteOutcome(answer: answer, version: version, earlier: earlier, isFirst: isFirst)
            answerWrite(HomeWriter(write, from: work.from), outcome, key, &line, context, &effects)
        case .put(let gid, let reason, let data):
            switch reason {
            case .evict: line.drop(work.from)
            case .flush, .restore: break
            }
            conclude(work)
            effects.send.append((work.from, .putDone(key, gid: gid, data.version, isStored: true)))
        case .expire: statistics.expirations += 1
        case .evict where lineOperation.isPreparation: line.queue.insert(work, at: 0)
        case .evict: break
        case .group, .batch: line.queue.insert(work, at: 0)
        case .prepared, .recall: break
        }
    }

    // MARK: The log and the backing store

    /// - Parameters:
    ///   - index: where the oldest proposal without a place stands in the log; nil: it was not taken.
    ///   - refusal: why it was not; nil when leadership is about to move. Nobody is told of that: whoever waits has its
    ///     request still, and asks the next home, or this one again.
    package mutating func placed(
        _ proposal: HomeProposal,
        at index: UInt64?,
        refusal: HomeRefusal? = nil,
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        defer {
            advanceGroups(context, &effects)
            if index == nil { resumeWaiters(context, &effects) }
        }
        if let index {
            proposals.notePlaced(proposal, at: index)
            if !prefixLocks.isEmpty { prefixLocks.notePlaced(proposal, at: index) }
        }
        room.notePlaced(through: proposals.lastPlaced)
        if case .commit = proposal.command, let id = proposal.id { return placed(group: id, at: index, refusal) }
        if case .slot = proposal.command { return placedMove(at: index, context, &effects) }
        if case .effects(let sets) = proposal.command {
            return placed(writeSets: sets.count, isTaken: index != nil, &effects)
        }
        if index == nil, !refusePipelined(proposal, refusal, context, &effects) {
            for key in proposal.command.keys { refused(key, refusal, context, &effects) }
        }
    }

    /// At the end of each turn: proposes the SETs, the owners' data and the removals that have come in it.
    package mutating func proposeGathered(into effects: inout HomeEffects) {
        proposeWriteSets(&effects)
        proposals.proposeGathered(&effects)
    }

    package var hasGathered: Bool { proposals.hasGathered || groupCommit.hasWaiting }

    /// The log takes nothing more for the moment. Whoever was told to release the line may have done so; nobody is told
    /// of a change.
    mutating func refused(
        _ key: CacheKey,
        _ reason: HomeRefusal?,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard let place = directory.find(key) else { return }
        withLine(place) { $0.refused($1, &$2, reason, context, &effects) }
    }

    private mutating func refused(
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ reason: HomeRefusal?,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard var lineOperation = line.lineOperation else { return }
        if case .put(_, _, let data) = lineOperation.work.kind { lineOperation.data = data }
        if lineOperation.data != nil {
            // An acknowledged write that the log does not have: nobody may be told of an older value now. The next
            // tick proposes it again.
            var isHeld = false
            if case .write = lineOperation.work.kind { isHeld = !lineOperation.isPreparation }
            lineOperation.log = isHeld ? .held : .notNeeded
            line.lineOperation = lineOperation
            open[lineOperation.gid] = key
            return
        }
        open[lineOperation.gid] = nil
        line.lineOperation = nil
        // Targets that have not acknowledged remain holders: the next change asks them again.
        refuse(lineOperation.work, key, reason, &effects)
        if case .expire = lineOperation.work.kind {
            expiries.retry(key, at: context.now + configuration.resendInterval)
            // Whoever waits would meet the same expired value and have its removal proposed again at once, without end.
            let waiting = line.queue
            line.queue = waiting.filter(\.isPut)
            for work in waiting where !work.isPut { refuse(work, key, reason, &effects) }
        }
        goOn(key, &line, context, &effects)
    }

    mutating func refuse(
        _ work: HomeWork,
        _ key: CacheKey,
        _ reason: HomeRefusal?,
        _ effects: inout HomeEffects
    ) {
        if case .group(let id) = work.kind { return turnAway(id, from: key, reason) }
        if case .evict = work.kind { return room.endEviction(of: key) }
        if case .batch(let id) = work.kind { return _ = batches.wake(id, at: key, isReserved: false) }
        guard let reason else { return }
        switch work.kind {
        case .write(let write): refuse(write.id, key, work.from, reason, &effects)
        case .read(let number, _):
            effects.send.append((work.from, .refused(key, number: number, isWrite: false, reason)))
        case .put, .expire, .evict, .group, .prepared, .batch, .recall: break
        }
    }

    /// An entry proposed by this home has been applied to the state.
    package mutating func applied(
        _ index: UInt64,
        _ response: CacheResponse,
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        let known = proposals.takeApplied(index)
        room.noteApplied(through: proposals.lastApplied)
        defer {
            advanceGroups(context, &effects)
            if context.evicts { evictIfDue(context, &effects) }
            if !room.waiters.isEmpty { resumeWaiters(context, &effects) }
        }
        guard let proposal = consume known else {
            appliedToGroups(index, response, context, &effects)
            return openIfReady(context, &effects)
        }
        var isFirst = false
        let own = CacheVersion(index: index &+ (mover.slots?.versionOffset ?? 0))
        if case .written(_, let version, _) = response { isFirst = version.index == own.index }
        switch proposal.command {
        case .write(let key, _):
            if let (place, writer) = takePipelined(proposal.id, key) {
                finish(writer, place, response, isFirst: isFirst, context, &effects)
            } else {
                applied(key, response, isFirst, context, &effects)
            }
        case .sets: applied(proposal.sets, as: own, response, context, &effects)
        case .removeAll: forgetExpiries()
        case .effects(let sets): applied(writeSets: sets.count, context, &effects)
        case .expire(let entries):
            for entry in entries { applied(entry.key, response, isFirst, context, &effects) }
        case .evict(let entries):
            statistics.evictions += UInt64(entries.count)
            for entry in entries {
                room.endEviction(of: entry.key)
                if !endLoneEviction(entry.key) { applied(entry.key, response, isFirst, context, &effects) }
            }
        default: for key in proposal.command.keys { applied(key, response, isFirst, context, &effects) }
        }
        openIfReady(context, &effects)
    }

    private mutating func applied(
        _ key: CacheKey,
        _ response: CacheResponse,
        _ isFirst: Bool,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard let place = directory.find(key) else { return }
        withLine(place) { home, key, line in
            line.lineOperation?.log = .applied(response, isFirst: isFirst)
            home.advance(key, &line, context, &effects)
        }
    }

    /// What the backing store has under a key. - Parameter current: nil when it cannot be reached.
    package mutating func filled(
        _ key: CacheKey,
        number: UInt64,
        _ current: CacheCurrent?,
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        guard let place = directory.find(key), let lineOperation = directory[place].lineOperation,
            lineOperation.gid == number, case .filling = lineOperation.log
        else { return }
        if current == nil, case .put = lineOperation.work.kind {
            // The next tick asks the backing store again.
            open[lineOperation.gid] = key
            return
        }
        withLine(place) { $0.filled($1, &$2, lineOperation, current, context, &effects) }
        advanceGroups(context, &effects)
    }

    private mutating func filled(
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ lineOperation: HomeOperation,
        _ current: CacheCurrent?,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        line.lineOperation = nil
        if let current {
            performFetched(lineOperation.work, key, &line, current, context, &effects)
        } else {
            refuse(lineOperation.work, key, .backingStoreDown(reason: "the backing store does not answer"), &effects)
        }
        goOn(key, &line, context, &effects)
    }
}
