// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// What nodes ask for, line by line.
extension CacheHome {
    /// - Parameter request: of this home's epoch. A write that the request table knows goes to `replay` instead.
    package mutating func receive(
        _ from: CacheMember,
        _ request: HomeRequest,
        _ context: HomeContext,
        into effects: inout HomeEffects
    ) {
        guard phase != .idle, members.view.contains(from) else {
            statistics.staleMessages += 1
            return
        }
        switch request {
        case .uses(let tags): for tag in tags { room.noteUse(tag, context) }
        case .synchronised(let view, let policies, let terms):
            room.note(terms, digest: policies, of: from, context)
            learn(view, context.now, &effects)
            members.noteSynchronised(from)
            openIfReady(context, &effects)
        case .put(let key, let gid, .restore, let data):
            let isAwaited = phase == .synchronising && mover.serves(key)
            if isAwaited { members.beginRestore() }
            let work = HomeWork(from: from, kind: .put(gid: gid, .restore, data), isAwaited: isAwaited)
            accept(work, key, context, &effects)
        case .sets(let sets):
            for set in sets where !pipeline(set, from, context) { receive(from, set.request, context, into: &effects) }
        case .subscribe(let subscription): renew(subscription, from: from, &effects)
        case _ where !takesRequests: stall(from, request, &effects)
        case .read(let key, let number, let stored):
            accept(HomeWork(from: from, kind: .read(number: number, stored: stored)), key, context, &effects)
        case .write(let key, let write):
            guard !uncommitted.hasRun(write.id, for: from), !repeatVerdict(write, key, from, &effects) else { return }
            accept(HomeWork(from: from, kind: .write(write)), key, context, &effects)
        case .put(let key, let gid, let reason, let data):
            accept(HomeWork(from: from, kind: .put(gid: gid, reason, data)), key, context, &effects)
        case .batch(let batch): accept(batch, from: from, &effects)
        case .hints(let hints):
            for (key, gid) in hints { hint(key, gid, from) }
        case .ack(let key, let gid, let data, let isKept):
            acknowledge(key, gid, from, data, isKept, context, &effects)
        }
        advanceGroups(context, &effects)
    }

    mutating func stall(_ from: CacheMember, _ request: HomeRequest, _ effects: inout HomeEffects) {
        if stalled.count < configuration.maxStalled * mover.weight { return stalled.append((from, request)) }
        let reason = HomeRefusal.busy(reason: "too many requests are waiting for the shard's home")
        switch request {
        case .read(let key, let number, _):
            effects.send.append((from, .refused(key, number: number, isWrite: false, reason)))
        // It may be in the log already, which the request table knows only when that is applied.
        case .write(let key, let write) where !hasUnapplied:
            guard case .new = verdicts.lookup(write.id, floor: write.floor, from: from) else { return }
            refuse(write.id, key, from, reason, &effects)
        default: break
        }
    }

    // MARK: Verdicts

    /// Says that nothing was done, and sees to it that nothing will be: the write may come again. Without room to
    /// remember that, nothing is said.
    mutating func refuse(
        _ id: RequestID,
        _ key: CacheKey,
        _ from: CacheMember,
        _ refusal: HomeRefusal,
        _ effects: inout HomeEffects
    ) {
        guard !verdicts.isFull else { return }
        verdicts.note(id, .refused(refusal))
        effects.send.append((from, .refused(key, number: id.number, isWrite: true, refusal)))
    }

    /// - Returns: whether the write is a repetition of one that was answered without the log.
    private mutating func repeatVerdict(
        _ write: CacheWrite,
        _ key: CacheKey,
        _ from: CacheMember,
        _ effects: inout HomeEffects
    ) -> Bool {
        switch verdicts.lookup(write.id, floor: write.floor, from: from) {
        case .new: return false
        case _ where leavesOut(.forgottenVerdicts): return false
        case .forgotten, .given(.ran): statistics.staleMessages += 1
        case .given(.refused(let refusal)):
            effects.send.append((from, .refused(key, number: write.id.number, isWrite: true, refusal)))
        case .given(.unchanged(let answer, let version, let earlier)):
            sendAnswer(answer, version, earlier, write.id, key, from, &effects)
        }
        return true
    }

    mutating func accept(
        _ work: HomeWork,
        _ key: CacheKey,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard let place = directory.find(key) else {
            var line = DirectoryLine()
            if !proceed(work, key, &line, context, &effects) { line.queue.append(work) }
            goOn(key, &line, context, &effects)
            if !line.isIdle { directory.insert(key, consume line) }
            return
        }
        if directory[place].lineOperation?.work.repeats(work) == true {
            directory[place].lineOperation?.work.from = work.from
            return
        }
        if case .write(let write) = work.kind, !leavesOut(.pipelinedTwice),
            let number = directory[place].pipelined.firstIndex(where: { $0.id == write.id })
        {
            directory[place].pipelined[number].from = work.from
            return
        }
        if directory[place].lineOperation == nil, directory[place].queue.isEmpty {
            return withLine(place) { home, key, line in
                guard home.proceed(work, key, &line, context, &effects) else { return line.queue.append(work) }
                home.goOn(key, &line, context, &effects)
            }
        }
        if let number = directory[place].queue.firstIndex(where: work.repeats) {
            directory[place].queue[number] = work
            return
        }
        if directory[place].queue.count < configuration.maxQueue { return directory[place].queue.append(work) }
        switch work.kind {
        case .read(let number, _):
            effects.send.append((work.from, .refused(key, number: number, isWrite: false, Self.crowded)))
        case .write(let write): refuse(write.id, key, work.from, Self.crowded, &effects)
        case .group, .batch: refuse(work, key, Self.crowded, &effects)
        case .put, .expire, .evict, .prepared, .recall: conclude(work)
        }
    }

    /// Changes a line and what follows from it; one that nobody needs any more leaves the directory.
    mutating func withLine(_ place: Slot, _ body: (inout CacheHome, CacheKey, inout DirectoryLine) -> Void) {
        let key = directory.key(place)
        var line = directory.take(place)
        body(&self, key, &line)
        if line.isIdle { directory.remove(place) } else { directory[place] = consume line }
    }

    /// Its sender has been answered, or is gone, or comes again.
    mutating func conclude(_ work: HomeWork) {
        if work.isAwaited { members.endRestore() }
    }

    private static var crowded: HomeRefusal { .busy(reason: "too many requests are waiting for the key") }

    /// After a line operation: the next ones, until one has to wait.
    mutating func goOn(
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        while line.lineOperation == nil, !line.queue.isEmpty {
            let work = line.queue.removeFirst()
            guard proceed(work, key, &line, context, &effects) else { return line.queue.insert(work, at: 0) }
        }
    }

    /// Returns false if the work has to wait for the line's pipelined writes, or for its range.
    private mutating func proceed(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) -> Bool {
        guard mover.serves(key) else { return divert(work, key, &effects) }
        if !prefixLocks.isEmpty, case .write(let write) = work.kind, prefixLocks.blocks(key) {
            // In the line's queue it would keep the lock's own transaction from the key.
            stall(work.from, .write(key, write), &effects)
            return true
        }
        if uncommitted.contains(key) { return proceedUncommitted(work, key, &line, context, &effects) }
        if barrier.isClosed, case .write(let write) = work.kind {
            // As a write set it need not wait for the listings, and does not keep them from its key.
            guard line.pipelined.isEmpty else { return false }
            if !line.isSilent, members.view.contains(work.from),
                join(write, from: work.from, key, &line, context, &effects)
            {
                return true
            }
        } else if pipeline(work, key, &line, context, &effects) {
            return true
        }
        guard line.pipelined.isEmpty || leavesOut(.startWhilePipelined) else { return false }
        start(work, key, &line, context, &effects)
        return true
    }

    private mutating func start(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard members.view.contains(work.from) else { return conclude(work) }
        forgetRemoved(&line)
        guard let current = context.store.current(key) else {
            if !needsCurrent(work, key), !line.isSilent {
                // Nobody need know what stands there.
                return perform(work, key, &line, context.store.absent, context, &effects)
            }
            var lineOperation = newLineOperation(work, context.now)
            lineOperation.log = .filling
            statistics.fills += 1
            effects.fills.append((key, lineOperation.gid))
            line.lineOperation = lineOperation
            return
        }
        perform(work, key, &line, current, context, &effects)
    }

    private func needsCurrent(_ work: HomeWork, _ key: CacheKey) -> Bool {
        switch work.kind {
        case .write(let write): write.payload.needsCurrent
        case .group(let id): transactions.groups[id]?.awaits(key)?.needsCurrent ?? false
        case .read, .put, .expire, .evict, .prepared, .batch, .recall: true
        }
    }

    mutating func perform(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        if current.isExpired(context.stamp), line.isSilent, case .expire = work.kind {
            // Its owner may have written since, and expires it itself. If it has not, it releases it unseen.
            return expiries.retry(key, at: context.now + configuration.patience)
        }
        if current.isExpired(context.stamp), !line.isSilent, context.store.holds(key) {
            // Nobody may learn that it is gone while another can still read it.
            if case .expire = work.kind {} else { line.queue.insert(work, at: 0) }
            let expiry = HomeWork(from: work.from, kind: .expire)
            let command = CacheCommand.expire([CacheKeyVersion(key, current.version)])
            return change(command, expiry, key, &line, current, context, &effects)
        }
        switch work.kind {
        case .read: read(work, key, &line, current, context, &effects)
        case .write(let write): self.write(write, work, key, &line, current, context, &effects)
        case .put(let gid, let reason, let data):
            put(gid, reason, data, work, key, &line, current, context, &effects)
        case .group(let id): take(work, for: id, key, &line, current, context, &effects)
        case .evict(let version): evict(version, work, key, &line, current, context, &effects)
        case .batch: reserve(&line, of: key, for: work, context, &effects)
        case .expire, .prepared, .recall: break
        }
    }

    // MARK: Reads

    private mutating func read(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        if let owner = otherOwner(of: line, than: work.from) {
            return ask(sharing(owner, work, key, current, context), key, &line, &effects)
        }
        guard current.isExpired(context.stamp), line.isSilent, context.store.holds(key) else {
            return grantRead(work, key, &line, current, context, &effects)
        }
        // Before the log removes it, its owner has to release it.
        var lineOperation = newLineOperation(work, context.now)
        lineOperation.targets = line.holders.map(\.member)
        lineOperation.notice = .recall(key, gid: lineOperation.gid, toShared: false, current.version)
        ask(lineOperation, key, &line, &effects)
    }

    func otherOwner(of line: DirectoryLine, than member: CacheMember) -> CacheMember? {
        guard line.isExclusive, let owner = line.holders.first?.member, owner != member else { return nil }
        return owner
    }

    mutating func sharing(
        _ owner: CacheMember,
        _ work: HomeWork,
        _ key: CacheKey,
        _ current: CacheCurrent,
        _ context: HomeContext
    ) -> HomeOperation {
        var lineOperation = newLineOperation(work, context.now)
        lineOperation.targets = [owner]
        lineOperation.notice = .recall(key, gid: lineOperation.gid, toShared: true, current.version)
        lineOperation.fill = context.memo(key, current)
        history.noteShared(key.hash)
        statistics.recalls += 1
        return lineOperation
    }

    mutating func grantRead(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        mayOwn: Bool = true,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard case .read(let number, let stored) = work.kind else { return }
        let gid = takeGid()
        var state = LineState.invalid
        if !line.holders.isEmpty || grantsLine(of: key) {
            // An owner that asks has lost its line, or has the answer by now: it stays what it was to this home.
            let isAlone = mayOwn && line.holders.allSatisfy { $0.member == work.from }
            state = isAlone && (line.isExclusive || !history.isShared(key.hash)) ? .exclusive : .shared
            line.hold(work.from, gid)
            line.isExclusive = state == .exclusive
            line.isAbsent = current.value == nil
        }
        statistics.reads += 1
        var data = LineData(
            value: current.isExpired(context.stamp) ? nil : current.value,
            version: current.version,
            remaining: current.remaining(context.stamp),
            collection: current.isExpired(context.stamp) ? nil : current.collection?.line
        )
        let grant = LineGrant(gid: gid, state: state)
        guard stored == data.version, data.value != nil, data.collection == nil else {
            return effects.send.append((work.from, .data(key, number: number, grant, data)))
        }
        data.value = nil
        effects.send.append((work.from, .stored(key, number: number, grant, data)))
    }
}

extension CacheCurrent {
    func isExpired(_ stamp: UInt64) -> Bool { value != nil && Expiry.hasCome(expiresAt, at: stamp) }

    /// Milliseconds; nil: never, or nothing to expire.
    func remaining(_ stamp: UInt64) -> UInt64? {
        guard value != nil, expiresAt != 0 else { return nil }
        return Expiry.left(until: expiresAt, at: stamp)
    }
}

extension LineData {
    package init(_ current: CacheCurrent, _ stamp: UInt64) {
        self.init(
            value: current.value,
            version: current.version,
            remaining: current.remaining(stamp),
            collection: current.collection?.line
        )
    }
}
