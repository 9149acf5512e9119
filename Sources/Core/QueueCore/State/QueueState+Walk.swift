// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The progress of a redrive that passes over the shard's messages by id, again and again while it waits for some.
struct RedriveWalk: FieldList, Sendable, Equatable {
    static let vacant = Self(next: 0, last: 0)
    static let pauseMilliseconds: UInt64 = 1_000

    var next: UInt64
    /// The bound that leaves out the messages that came after the start.
    var last: UInt64
    /// The first and the last message that this pass has left where they were.
    var firstLeft: UInt64?
    var lastLeft: UInt64 = 0
    var hasMoved = false
    /// Whether this pass has met a message that is in flight or delayed, or behind such a one.
    var hasWaited = false
    /// The stamp at which the pass may begin.
    var resumes: UInt64 = 0

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&next)
        try coder.field(&last)
        try coder.field(&firstLeft)
        try coder.field(&lastLeft)
        try coder.field(&hasMoved)
        try coder.field(&hasWaited)
        try coder.amount(&resumes)
    }
}

extension RedriveJob {
    fileprivate var isTask: Bool { redrive.terms != nil }

    /// The status of a move task that has come to its end.
    var outcome: MoveTask.Status {
        guard refusedBy.isEmpty else { return .targetRefused }
        return examine == 0 && walk?.firstLeft != nil ? .sourceUnknown : .completed
    }
}

/// Move tasks, and the redrives of FIFO queues. They take the messages of a key in the order of its deliveries.
extension QueueState {
    mutating func beginWalkIfNeeded(in queue: Slot, _ context: ApplyContext) {
        guard var job = queues[queue].redrive else { return }
        let depth = queues[queue].depth
        // No receive can have changed the order of the letters that stay in their own queue.
        let isAtHome = job.redrive.target == "" && queues[queue].listed == depth.dead
        guard job.isTask || keepsOrder(queue) && !isAtHome else { return }
        let only = job.redrive.message?.rawValue
        job.walk = RedriveWalk(next: only ?? 0, last: only ?? MessageID(entry: context.index, ordinal: 0).rawValue)
        job.examine = 1
        if only == nil {
            let most = job.isTask ? depth.total : queues[queue].listed + depth.inFlight + depth.delayed
            job.left = job.redrive.count == 0 ? most : min(job.redrive.count, most)
        }
        queues[queue].redrive = job
        guard let terms = job.redrive.terms else { return }
        var task = MoveTask(started: terms.started, target: job.redrive.target, rate: terms.rate, total: job.left)
        task.otherLanes = terms.sourceLanes &- 1
        queues[queue].moveTasks = queues[queue].moveTasks.suffix(MoveTask.limit - 1) + [task]
    }

    /// Begins the next transfer if the job is a walk, and returns the work done.
    mutating func walk(_ job: inout RedriveJob, in queue: Slot, quota: Int, _ context: ApplyContext) -> Int {
        guard var walk = job.walk, quota > 0, job.examine > 0, job.left > 0, job.nextDue <= stamp,
            queues[queue].transfer == nil
        else { return 0 }
        let batch = nextBatch(of: job, &walk, in: queue, quota: min(quota, limits.workPerQueue))
        if let target = batch.target {
            beginTransfer(batch.ids.map { makeExtra($0) }, of: queue, to: target, .redrive, context)
            walk.hasMoved = true
        }
        if let next = batch.next ?? batch.ids.last {
            walk.next = next
        } else if let first = walk.firstLeft, walk.hasMoved || walk.hasWaited, job.redrive.message == nil {
            walk = RedriveWalk(
                next: first,
                last: walk.lastLeft,
                resumes: walk.hasMoved ? 0 : stamp + RedriveWalk.pauseMilliseconds
            )
        } else {
            job.examine = 0
        }
        job.walk = walk
        return quota
    }

    /// Returns messages for one target, and the id at which the pass goes on unless it has reached its end.
    private func nextBatch(of job: RedriveJob, _ walk: inout RedriveWalk, in queue: Slot, quota: Int) -> (
        ids: [UInt64], target: Name?, next: UInt64?
    ) {
        var batch: (ids: [UInt64], target: Name?, next: UInt64?) = ([], nil, nil)
        var ahead = job
        var visits = quota * Retention.visitsPerWork
        var room = min(QueueLimits.transferBytes, limits.publishBytes)
        store.table.forEach(from: walk.next, through: walk.last) { record in
            // A letter that came after the start keeps its old id if its queue lies beside this one.
            let isOwn =
                Slot(record.queue) == queue
                && letter(of: record).map { $0.died <= job.began || record.state == .dead } ?? true
            let bytes = isOwn ? Int(store.bytes(record)) : 0
            guard visits > 0, batch.ids.count < min(UInt64(quota), job.left), ahead.nextDue <= stamp,
                bytes <= room || batch.ids.isEmpty
            else {
                batch.next = batch.next ?? record.id
                return false
            }
            visits -= isOwn ? Retention.visitsPerWork / 4 : 1
            guard isOwn else { return true }
            let target = target(of: record, in: job)
            if let target, isFreeToMove(record, behind: batch.ids, last: walk.last), target == batch.target ?? target {
                batch.target = target
                batch.ids.append(record.id)
                room -= bytes
                ahead.moved += 1
            } else if batch.target != nil {
                batch.next = batch.next ?? record.id
            } else {
                walk.firstLeft = walk.firstLeft ?? record.id
                walk.lastLeft = max(walk.lastLeft, record.id)
                if target != nil, isHeldUp(record) { walk.hasWaited = true }
            }
            return true
        }
        return batch
    }

    /// Returns nil for a message that is not meant, or has nowhere to go.
    private func target(of record: MessageRecord, in job: RedriveJob) -> Name? {
        guard let letter = letter(of: record) ?? (job.isTask ? .vacant : nil),
            let target = job.redrive.target(of: letter), target != ""
        else { return nil }
        return job.refusedBy.contains(target) ? nil : target
    }

    func letter(of record: MessageRecord) -> DeadLetter? {
        let dead = record.extra == noSlot ? noSlot : store.extras[record.extra].dead
        return dead == noSlot ? nil : deads[dead].letter
    }

    private func isHeldUp(_ record: MessageRecord) -> Bool {
        let group = store.group(of: record)
        return record.state != .ready
            || group != noSlot && store.groups[group].blocker != noSlot && !isPlanted("taskPassesFlight")
    }

    private func isFreeToMove(_ record: MessageRecord, behind chosen: [UInt64], last: UInt64) -> Bool {
        guard !isHeldUp(record) else { return record.state == .dead }
        let previous = record.extra == noSlot ? noSlot : store.extras[record.extra].previousInGroup
        return previous == noSlot || store.extras[previous].id > last
            || chosen.reversed().contains(store.extras[previous].id)
    }

    mutating func changeTask(of queue: Slot, from old: MoveTask.Status, to new: MoveTask.Status) {
        guard let place = queues[queue].moveTasks.lastIndex(where: { $0.status == old }) else { return }
        queues[queue].moveTasks[place].status = new
    }

    /// Is due at the end of a redrive's transfer.
    mutating func countInTask(_ moved: UInt64, of queue: Slot, isCancelled: Bool) {
        let status: MoveTask.Status = isCancelled ? .cancelling : .running
        guard let place = queues[queue].moveTasks.lastIndex(where: { $0.status == status }) else { return }
        queues[queue].moveTasks[place].moved += moved
        changeTask(of: queue, from: .cancelling, to: .cancelled)
    }
}
