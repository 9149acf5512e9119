// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Writes: what the log is asked to carry out, and who has to release the line meanwhile.
extension CacheHome {
    mutating func write(
        _ write: CacheWrite,
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        // What an owner has not logged is looked for at the owner, so it stays one as long as it has such data.
        if write.held == .nothing, write.data == nil, line.gid(of: work.from) == write.gid { line.drop(work.from) }
        let (admission, demand) = room.judge(write.payload, key, current, context)
        if case .refused(let refusal) = admission {
            let answers = Array(repeating: CacheAnswer.refused(refusal), count: write.earlier.count + 1)
            return answerUnchanged(answers, write, work, key, &line, current, context, &effects)
        }
        if admission == .waits {
            var lineOperation = newLineOperation(work, context.now)
            lineOperation.log = .awaitingRoom
            lineOperation.isPreparation = true
            room.wait(for: .line(key, gid: lineOperation.gid), demand, context)
            return ask(lineOperation, key, &line, &effects)
        }
        let owner = otherOwner(of: line, than: work.from)
        if line.isSilent, let owner {
            // Its data may be newer than the log's, and the operation may need it.
            var lineOperation = newLineOperation(work, context.now)
            lineOperation.targets = [owner]
            lineOperation.notice = .recall(key, gid: lineOperation.gid, toShared: false, current.version)
            lineOperation.log = .held
            lineOperation.fill = context.memo(key, current)
            statistics.recalls += 1
            return ask(lineOperation, key, &line, &effects)
        }
        // One that need not know what stands there changes it.
        let needsCurrent = write.payload.needsCurrent
        if needsCurrent, write.data == nil, write.payload.token == 0, !verdicts.isFull,
            !feeds.covers(key) || !write.payload.isAnnouncedWhenIdle,
            let answers = write.answersWithoutChange(current, context.stamp)
        {
            // An answer from here, as to a read.
            if let owner {
                var lineOperation = sharing(owner, work, key, current, context)
                lineOperation.isPreparation = true
                return ask(lineOperation, key, &line, &effects)
            }
            return answerUnchanged(answers, write, work, key, &line, current, context, &effects)
        }
        var payload = write.payload
        if needsCurrent, write.data == nil, let base = context.base(key, current) {
            payload = payload.with(LineData(base, context.stamp))
        }
        room.admit(demand.growth)
        change(.write(key, payload), work, key, &line, current, context, &effects)
    }

    /// A command for the log, while everybody but its sender is told to release the line.
    mutating func change(
        _ command: CacheCommand,
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        var lineOperation = newLineOperation(work, context.now)
        lineOperation.log = .proposed
        if !line.holders.isEmpty {
            var others = line.holders.map(\.member)
            // A write that comes late may meet a newer line of its sender, which has to go like all others.
            let keepsOwn =
                switch work.kind {
                // A writer reads its old value until it is answered, which may be after a subscriber has heard.
                case .write(let write): line.gid(of: work.from) == write.gid && !feeds.covers(key)
                case .put: true
                case .read, .expire, .evict, .group, .prepared, .batch, .recall: false
                }
            if keepsOwn { others.removeAll { $0 == work.from } }
            lineOperation.targets = others
            lineOperation.notice = dismissal(line, key, lineOperation.gid, current.version, count: others.count)
        }
        propose(command, work, key, &effects)
        ask(lineOperation, key, &line, &effects)
        if leavesOut(.noAcknowledgements) { line.lineOperation?.targets = [] }
    }

    /// Returns the notice that tells `count` holders to release the line.
    mutating func dismissal(
        _ line: DirectoryLine,
        _ key: CacheKey,
        _ gid: UInt64,
        _ version: CacheVersion,
        count: Int
    ) -> CacheNotice {
        guard line.isExclusive else {
            statistics.invalidations += UInt64(count)
            return .invalidate(key, gid: gid)
        }
        statistics.recalls += UInt64(count)
        return .recall(key, gid: gid, toShared: false, version)
    }

    mutating func propose(_ command: CacheCommand, _ work: HomeWork, _ key: CacheKey, _ effects: inout HomeEffects) {
        guard case .write(let write) = work.kind, case .write = command else {
            return proposals.propose(command, &effects)
        }
        effects.proposals.append(HomeProposal(id: write.id, floor: write.floor, command: command))
    }

    /// - Parameter answers: of all the write's operations.
    private mutating func answerUnchanged(
        _ answers: [CacheAnswer],
        _ write: CacheWrite,
        _ work: HomeWork,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ current: CacheCurrent,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard !verdicts.isFull, let answer = answers.last else { return }
        let earlier = answers.dropLast().map { CacheOutcome($0, current.version) }
        verdicts.note(write.id, .unchanged(answer, current.version, earlier: earlier))
        let gid = takeGid()
        var grant = LineGrant(gid: gid, state: .invalid)
        if line.gid(of: work.from) != nil {
            grant.state = line.isExclusive ? .modified : .shared
            grant.isSilent = line.isSilent
            line.hold(work.from, gid)
        }
        // The version of an absent key rises with every removal in the shard: the sender's may be out of date. With a
        // refusal nothing is told of the value: it may not even be known here.
        var data = grant.state != .invalid && current.value == nil ? LineData(current, context.stamp) : nil
        if case .refused = answer { data = nil }
        let (number, version) = (write.id.number, current.version)
        effects.send.append(
            (work.from, .written(key, number: number, grant, answer, version, earlier: earlier, data: data))
        )
    }

    struct WriteOutcome {
        var answer: CacheAnswer
        var version: CacheVersion
        var earlier: [CacheOutcome]
        var isFirst: Bool
    }

    /// Whether the write is the second in a row by its node, which makes that the owner. It is mutating only so
    /// that the home is not copied.
    mutating func earnsLine(_ writer: HomeWriter, _ key: CacheKey) -> Bool {
        guard !writer.hasCollections, let age = history.age(ofWrite: key.hash, by: writer.from.node, at: nextGid) else {
            return false
        }
        return (!writer.isLogged || age <= configuration.ownershipWindow) && grantsLine(of: key)
    }

    mutating func answerWrite(
        _ writer: HomeWriter,
        _ outcome: WriteOutcome,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard members.view.contains(writer.from) else { return }
        let held = line.gid(of: writer.from) != nil
        let isOwner = held || earnsLine(writer, key)
        history.noteWrite(key.hash, by: writer.from.node, at: nextGid)
        // A repetition may have met its first answer in the log, and others may have written since. Whoever holds a
        // line stays a holder then, until it says otherwise.
        let current = isOwner ? context.store.current(key) : nil
        let isLatest = outcome.isFirst || current?.version == outcome.version
        let isKnown = writer.isPlainSet && outcome.answer == .done
        var grant = LineGrant(gid: takeGid(), state: .invalid)
        var data: LineData?
        let canHaveValue = isKnown || current != nil && isWorthSending(key, to: writer, line, context)
        if isOwner, isLatest, current?.collection == nil, canHaveValue {
            let wasSilent = line.isExclusive && line.isSilent && held
            // What owners write without the log is numbered after the version they begin with, so that one has to be
            // theirs alone. It is if this entry made it: nobody can have written on it before.
            let isTheirs = outcome.isFirst || leavesOut(.silenceOnOldVersion)
            let mayBegin = isTheirs && current?.value != nil && !writer.isLogged && !feeds.covers(key)
            line.isSilent = wasSilent || mayBegin
            line.hold(writer.from, grant.gid)
            line.isExclusive = true
            line.isAbsent = false
            grant.state = .modified
            grant.isSilent = line.isSilent
            if !isKnown { data = current.map { LineData($0, context.stamp) } }
        } else if held, line.holders.count == 1 {
            // The writer reads its old value until it has this answer, so the next reader has to ask it first.
            line.isExclusive = true
        }
        let number = writer.id.number
        let (answer, version, earlier) = (outcome.answer, outcome.version, outcome.earlier)
        effects.send.append(
            (writer.from, .written(key, number: number, grant, answer, version, earlier: earlier, data: data))
        )
    }

    /// A line would cost a long value its way to the writer after each `EXPIRE` or `SETBIT`. A miss costs less, since
    /// the writer's own replica has the value. One that writes without the log needs the line all the same.
    private func isWorthSending(
        _ key: CacheKey,
        to writer: HomeWriter,
        _ line: borrowing DirectoryLine,
        _ context: HomeContext
    ) -> Bool {
        guard writer.isLogged, !line.isSilent, writer.from != members.own else { return true }
        return context.store.versionOfString(key, fromBytes: configuration.longValueBytes) == nil
    }

    /// The request table has its answer: the first one was lost on the way. Nothing is granted with it.
    package mutating func replay(
        _ from: CacheMember,
        _ key: CacheKey,
        _ write: CacheWrite,
        _ response: CacheResponse,
        into effects: inout HomeEffects
    ) {
        guard phase != .idle, members.view.contains(from) else { return }
        guard phase == .active else {
            // Others may still read the old value, so the answer waits for the epoch.
            if stalled.count < configuration.maxStalled * mover.weight { stalled.append((from, .write(key, write))) }
            return
        }
        if let place = directory.find(key), case .write(let present)? = directory[place].lineOperation?.work.kind,
            present.id == write.id, !leavesOut(.answerBeforeAcknowledgements)
        {
            // It is in the log, but others have not released the line yet: the answer comes when they have.
            directory[place].lineOperation?.work.from = from
            return
        }
        guard !uncommitted.hasRun(write.id, for: from), case .written(let answer, let version, let earlier) = response
        else { return }
        sendAnswer(answer, version, earlier, write.id, key, from, &effects)
    }

    /// Without a line.
    mutating func sendAnswer(
        _ answer: CacheAnswer,
        _ version: CacheVersion,
        _ earlier: [CacheOutcome],
        _ id: RequestID,
        _ key: CacheKey,
        _ to: CacheMember,
        _ effects: inout HomeEffects
    ) {
        let (number, grant) = (id.number, LineGrant(gid: takeGid(), state: .invalid))
        effects.send.append((to, .written(key, number: number, grant, answer, version, earlier: earlier, data: nil)))
    }
}

extension CacheWrite {
    /// Nil when an operation may change something.
    func answersWithoutChange(_ current: CacheCurrent, _ stamp: UInt64) -> [CacheAnswer]? {
        guard !operation.namesDate, earlier.isEmpty || !earlier.contains(where: \.namesDate) else { return nil }
        var answers: [CacheAnswer] = []
        for operation in earlier {
            let change = operation.probe(current, now: stamp)
            guard case .none = change.effect else { return nil }
            answers.append(change.answer)
        }
        let change = operation.probe(current, now: stamp)
        guard case .none = change.effect else { return nil }
        return answers + [change.answer]
    }
}
