// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension QueueState {
    mutating func startRedrive(_ redrive: Redrive, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard let queue = queueIndex[redrive.queue] else {
            return respond(.refused(.noQueue(redrive.queue)), context, into: &effects)
        }
        guard redrive.target.byteCount == 0 || queueIndex[redrive.target] != nil || !isBeside(queue, redrive.target)
        else {
            return respond(.refused(.noQueue(redrive.target)), context, into: &effects)
        }
        guard queues[queue].redrive == nil else { return respond(.refused(.redriving), context, into: &effects) }
        let listed = redrive.message == nil ? queues[queue].listed : 1
        queues[queue].redrive = RedriveJob(
            redrive: redrive,
            examine: listed,
            left: redrive.count == 0 ? listed : min(redrive.count, listed),
            began: context.stamp
        )
        beginWalkIfNeeded(in: queue, context)
        var job = RedriveJob(redrive: redrive, examine: 0, left: 0, began: context.stamp)
        _ = stepRedrive(queue, limits.workPerCommand, &job, context, into: &effects)
        mark(queue)
        respond(.redrive(moved: job.moved, left: job.left), context, into: &effects)
    }

    mutating func cancelRedrive(_ name: Name, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard let queue = queueIndex[name] else {
            return respond(.refused(.noQueue(name)), context, into: &effects)
        }
        guard let job = queues[queue].redrive else {
            return respond(.redrive(moved: 0, left: 0), context, into: &effects)
        }
        queues[queue].redrive = nil
        changeTask(
            of: queue,
            from: .running,
            to: queues[queue].transfer?.purpose == .redrive ? .cancelling : .cancelled
        )
        if queues[queue].transfer?.purpose == .redrive { queues[queue].transfer?.purpose = .cancelledRedrive }
        effects.events.append(.redriveEnded(name, moved: job.moved))
        mark(queue)
        respond(.redrive(moved: job.moved, left: job.left), context, into: &effects)
    }

    /// Goes on with a redrive, looking at no more than `quota` dead letters. Returns at how many it looked.
    mutating func stepRedrive(
        _ queue: Slot,
        _ quota: Int,
        _ report: inout RedriveJob,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> Int {
        guard var job = queues[queue].redrive else { return 0 }
        var looked = walk(&job, in: queue, quota: quota, context)
        while job.walk == nil, looked < quota, job.examine > 0, job.left > 0, job.nextDue <= context.stamp,
            queues[queue].transfer == nil
        {
            let dead = job.redrive.message.map { letter($0, listedIn: queue) } ?? queues[queue].firstDead
            guard dead != noSlot else { job.examine = 0; break }
            if let target = job.redrive.target(of: deads[dead].letter), !isBeside(queue, target),
                !job.refusedBy.contains(target)
            {
                let batch = letters(for: target, from: dead, job, context)
                job.examine -= UInt64(beginTransfer(batch, of: queue, to: target, .redrive, context))
                looked += batch.count
                break
            }
            looked += 1
            job.examine -= 1
            if redrive(dead, of: queue, job.redrive, context, into: &effects) {
                job.left -= 1
                job.moved += 1
            } else if deads[dead].isListed {
                passOver(dead, in: queue)
            }
        }
        if job.examine == 0, queues[queue].transfer?.purpose != .redrive { job.left = 0 }
        report = job
        queues[queue].redrive = job.left == 0 ? nil : job
        if job.left == 0 {
            effects.events.append(.redriveEnded(queues[queue].name, moved: job.moved))
            changeTask(of: queue, from: .running, to: job.outcome)
        }
        return looked
    }

    mutating func passOver(_ dead: Slot, in queue: Slot) {
        unlist(dead, in: queue)
        list(dead, in: queue)
    }

    private func letter(_ id: MessageID, listedIn queue: Slot) -> Slot {
        guard let record = find(id, in: queue), record.extra != noSlot else { return noSlot }
        let dead = store.extras[record.extra].dead
        return dead != noSlot && deads[dead].isListed ? dead : noSlot
    }

    /// Returns the extra records of the next letters for one target, among which those for others may stand.
    private func letters(for target: Name, from first: Slot, _ job: RedriveJob, _ context: ApplyContext) -> [Slot] {
        var (found, dead, ahead) = ([Slot](), first, job)
        for _ in 0..<min(job.examine, UInt64(limits.workPerQueue)) {
            guard dead != noSlot, found.count < job.left, ahead.nextDue <= context.stamp else { break }
            if job.redrive.target(of: deads[dead].letter) == target {
                found.append(deads[dead].extra)
                ahead.moved += 1
            }
            dead = deads[dead].next
        }
        return found
    }

    /// False, with the letter where it was, when it is not meant, its target is gone, or has no room.
    private mutating func redrive(
        _ dead: Slot,
        of queue: Slot,
        _ redrive: Redrive,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> Bool {
        let letter = deads[dead].letter
        let extra = deads[dead].extra
        let id = store.extras[extra].id
        guard let name = redrive.target(of: letter), isBeside(queue, name), let target = queueIndex[name] else {
            return false
        }
        let wasDead = record(id).state == .dead
        // Ready in its own queue: it is where it should be.
        guard wasDead || target != queue else { return false }
        let bytes = store.bytes(record(id))
        guard makeRoom(target, messages: 1, bytes: bytes, into: &effects), deads[dead].isListed,
            deads[dead].extra == extra
        else { return false }
        leaveState(id)
        if wasDead { queues[queue].bytes += bytes }
        if target != queue {
            guard move(id, to: target, context, into: &effects) else {
                invariantFailure("room that was made for a redriven message is not there")
            }
        } else {
            renewLifetime(of: extra, in: queue)
        }
        deads.remove(store.extras[extra].dead)
        store.extras[extra].dead = noSlot
        store.extras[extra].forgetFailures()
        store.extras[extra].cause = .redriven
        store.extras[extra].firstDelivered = 0
        messageOrigins[extra]?.firstDelivered = nil
        queues[queue].totals.redriven += 1
        totals.redriven += 1
        enterReady(id, atFront: false)
        return true
    }
}

extension RedriveJob {
    /// The stamp at which the next may be moved.
    var nextDue: UInt64 {
        let resumes = walk?.resumes ?? 0
        guard redrive.rate > 0 else { return resumes }
        let (whole, overflow) = moved.multipliedReportingOverflow(by: 1_000)
        return max(resumes, began + (overflow ? QueueLimits.stamp : min(whole / redrive.rate, QueueLimits.stamp)))
    }
}

extension Redrive {
    /// Returns nil for a letter that is not meant.
    func target(of letter: DeadLetter) -> Name? {
        guard cause == nil || cause == letter.cause else { return nil }
        return target.byteCount == 0 ? letter.origin : target
    }
}
