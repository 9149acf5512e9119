// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Takes the requests that have run at the home through the log and to their release (`UncommittedKeys`).
///
/// While a key is uncommitted, batches, reads and plain writes go on with its newest value. All other work waits in the
/// line's queue until the key is committed, and from then on keeps new batches away.
extension CacheHome {
    mutating func takesWriteSets(_ context: HomeContext) -> Bool {
        context.takesWriteSets && !groupCommit.isRefused
            && uncommitted.requestCount < configuration.maxGroups * mover.weight
    }

    mutating func newest(_ key: CacheKey, _ context: HomeContext) -> CacheCurrent {
        uncommitted.value(of: key) ?? context.store.current(key) ?? context.store.absent
    }

    package mutating func nextVersion(_ context: HomeContext) -> CacheVersion {
        groupCommit.nextVersion(from: context.nextIndex)
    }

    /// Returns the request's number. The caller notes its keys, and then ends one wait of it.
    /// - Parameter verdict: What is remembered instead of an entry if nothing has changed.
    mutating func begin(
        _ set: consuming WriteSet,
        bytes: Int,
        keys: Int,
        changes: [ChangedKey]?,
        answering answer: CacheNotice,
        to sender: CacheMember,
        unlogged verdict: @autoclosure () -> WriteVerdict
    ) -> UInt64 {
        let request = uncommitted.add(
            .init(id: set.id, sender: sender, answer: answer, writes: set.writes, events: changes),
            keys: keys
        )
        if set.writes.isEmpty, !verdicts.isFull {
            verdicts.note(set.id, verdict())
        } else {
            uncommitted.beginWait(of: request)
            groupCommit.append(set, of: request, bytes: bytes)
        }
        return request
    }

    // MARK: Work on an uncommitted key

    /// Returns false if the work has to wait until the key is committed.
    mutating func proceedUncommitted(
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) -> Bool {
        guard members.view.contains(work.from) else {
            conclude(work)
            return true
        }
        switch work.kind {
        case .batch: reserve(&line, of: key, for: work, context, &effects)
        case .write(let write): return join(write, from: work.from, key, &line, context, &effects)
        case .read:
            let current = newest(key, context)
            guard !current.isExpired(context.stamp) else { return false }
            var answer = HomeEffects()
            grantRead(work, key, &line, current, mayOwn: false, context, &answer)
            if PlantedBatchBug.uncommittedKeyRead.isPlanted { effects.send += answer.send }
            uncommitted.delay(answer.send, behind: key)
        case .put, .expire, .evict, .group, .prepared, .recall: return false
        }
        return true
    }

    /// Runs a write as a batch does, so that the two never take turns with a commit for each.
    mutating func join(
        _ write: CacheWrite,
        from sender: CacheMember,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) -> Bool {
        guard write.data == nil, write.payload.token == 0, write.durability.isLogged, takesWriteSets(context) else {
            return false
        }
        // Its sender may have given it up while it waited.
        guard case .new = verdicts.lookup(write.id, floor: write.floor, from: sender) else { return true }
        let before = newest(key, context)
        let (admission, demand) = room.judge(write.payload, key, before, context)
        guard admission == .taken else { return false }
        room.admit(demand.growth)
        var run = OperationRun(
            before,
            nextVersion(context),
            context.stamp,
            origin: context.dateOrigin,
            wantsCauses: feeds.isWanted
        )
        let (earlier, last) = run.carryOut(write.payload)
        let change = KeyChange(key: key, effect: run.effect)
        let writes = change.effect.isChange ? [WriteSet.Write(change, after: before)] : []
        let (answer, version) = (last.answer, last.version)
        let grant = LineGrant(gid: 0, state: .invalid)
        let request = begin(
            WriteSet(
                id: write.id,
                floor: write.floor,
                version: version,
                writes: writes,
                response: .written(answer, version, earlier: earlier)
            ),
            bytes: earlier.reduce((writes.first?.bytes ?? 0) + answer.valueBytes) { $0 + $1.answer.valueBytes },
            keys: 1,
            changes: feeds.isWanted ? run.causes.map { ChangedKey(key, causes: $0) } : nil,
            answering: .written(key, number: write.id.number, grant, answer, version, earlier: earlier, data: nil),
            to: sender,
            unlogged: .unchanged(answer, version, earlier: earlier)
        )
        dismissHolders(of: &line, after: change, by: request, context, &effects)
        uncommitted.use(key, by: request, leaving: change.effect.outcome(at: version))
        uncommitted.endWait(of: request)
        statistics.joinedWrites += 1
        return true
    }

    // MARK: Invalidations

    /// Tells the holders of a changed key to drop their copies. The owner of a key that was only read has to share it,
    /// because it reads its old value until it has the answer to its last write.
    ///
    /// The directory forgets them at once, since whatever follows on the key waits for this request.
    mutating func dismissHolders(
        of line: inout DirectoryLine,
        after change: KeyChange,
        by request: UInt64,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        forgetRemoved(&line)
        guard let first = line.holders.first?.member, change.effect.isChange || line.isExclusive else { return }
        let (key, gid, targets) = (change.key, takeGid(), line.holders.map(\.member))
        let version = line.isExclusive ? newest(key, context).version : .zero
        let notice: CacheNotice
        if change.effect.isChange {
            notice = dismissal(line, key, gid, version, count: targets.count)
            line.holders = []
        } else {
            notice = .recall(key, gid: gid, toShared: true, version)
            statistics.recalls += 1
            history.noteShared(key.hash)
            line.hold(first, gid)
        }
        line.isExclusive = false
        for target in targets { effects.send.append((target, notice)) }
        guard !PlantedBatchBug.invalidationsUnawaited.isPlanted else { return }
        let resendAt = context.now + configuration.resendInterval
        let notices = Notices(targets: targets, notice: notice, since: context.now, resendAt: resendAt)
        uncommitted.awaitInvalidation(gid, of: key, notices, by: request)
    }

    /// Returns false if no request waits for an acknowledgement of this number.
    mutating func acknowledge(
        invalidation gid: UInt64,
        from member: CacheMember,
        isKept: Bool,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) -> Bool {
        guard let key = uncommitted.acknowledge(invalidation: gid, from: member) else { return false }
        statistics.acknowledged += 1
        if !isKept, let line = directory.find(key), directory[line].gid(of: member) == gid {
            withLine(line) { $2.drop(member) }
        }
        release(context, &effects)
        return true
    }

    // MARK: The log

    /// Only one entry is offered at a time, so that none overtakes one that is refused.
    mutating func proposeWriteSets(_ effects: inout HomeEffects) {
        guard groupCommit.hasWaiting else { return }
        effects.proposals.append(HomeProposal(id: nil, floor: 0, command: .effects(groupCommit.nextEntry)))
    }

    mutating func placed(writeSets count: Int, isTaken: Bool, _ effects: inout HomeEffects) {
        guard isTaken else { return groupCommit.noteRefusal() }
        for request in groupCommit.noteLogged(count: count) { uncommitted.noteLogged(request) }
        proposeWriteSets(&effects)
    }

    mutating func applied(writeSets count: Int, _ context: HomeContext, _ effects: inout HomeEffects) {
        for request in groupCommit.noteApplied(count: count) { uncommitted.endWait(of: request) }
        release(context, &effects)
    }

    /// Answers all that waits for nothing any more. No line may be out of the directory.
    mutating func release(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard uncommitted.hasReleased else { return }
        var freed: [CacheKey] = []
        let hasLines = !directory.isEmpty
        while let request = uncommitted.takeReleased(freed: { if hasLines { freed.append($0) } }) {
            if feeds.isWanted {
                feeds.tell(request.changes, into: &effects)
                confirmFeeds(&effects)
            }
            effects.send.append((request.sender, request.answer))
            effects.send += request.reads
            for key in freed {
                guard let place = directory.find(key), !directory[place].queue.isEmpty else { continue }
                withLine(place) { $0.goOn($1, &$2, context, &effects) }
            }
            freed.clear()
        }
    }
}
