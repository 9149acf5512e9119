// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The commands that answer with a queue's view and labels.
extension QueueState {
    mutating func create(
        _ name: Name,
        _ settings: QueueSettings,
        _ labels: QueueLabels,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> QueueResponse {
        let known = queueIndex[name]
        if let known, !queues[known].isUndeclared { return describe(known, context.stamp) }
        let old = known.map { queues[$0].labels } ?? QueueLabels()
        var merged = old
        for label in labels.entries { merged[label.name] = label.value }
        if let refusal = refusal(of: merged, for: old) { return .refused(refusal) }
        guard let queue = known ?? makeUndeclaredQueue(name, context, into: &effects) else { return tooManyQueues }
        var adopted = settings
        adopted.lanes = max(settings.lanes, queues[queue].settings.lanes)
        configure(queue, adopted, context, into: &effects)
        setLabels(merged, of: queue)
        mark(queue)
        return describe(queue, context.stamp)
    }

    mutating func amend(
        _ name: Name,
        _ amendment: QueueAmendment,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> QueueResponse {
        guard let queue = queueIndex[name] else { return .refused(.noQueue(name)) }
        var labels = queues[queue].labels
        for name in amendment.removedLabels { labels[name] = nil }
        for label in amendment.labels.entries { labels[label.name] = label.value }
        if let refusal = refusal(of: labels, for: queues[queue].labels) { return .refused(refusal) }
        setLabels(labels, of: queue)
        if amendment.withoutLabels != .vacant {
            let hadTarget = queues[queue].settings.deadLetter != ""
            configure(queue, amendment.applied(to: queues[queue].settings), context, into: &effects)
            if rules.amendsRetention, amendment.ttlMilliseconds != nil { amendRetention(of: queue, context) }
            if hadTarget, amendment.deadLetter == "" { beginReviving(queue) }
            mark(queue)
        }
        return describe(queue, context.stamp)
    }

    mutating func provide(_ name: Name, _ context: ApplyContext, into effects: inout QueueEffects) -> QueueResponse {
        let queue = queueIndex[name] ?? makeUndeclaredQueue(name, context, into: &effects)
        return queue.map { describe($0, context.stamp) } ?? tooManyQueues
    }

    func describe(_ queue: Slot, _ stamp: UInt64) -> QueueResponse {
        var view = view(queue, stamp)
        view.labels = queues[queue].labels
        return .queue(view)
    }

    mutating func setLabels(_ labels: QueueLabels, of queue: Slot) {
        labelBytes += labels.bytes - queues[queue].labels.bytes
        queues[queue].labels = labels
    }

    func check(_ amendment: QueueAmendment) -> QueueError? {
        let removed = amendment.removedLabels
        guard removed.count <= QueueLabels.maxCount, removed.reduce(0, { $0 + $1.utf8.count }) <= QueueLabels.maxBytes
        else { return .invalid("a change may not remove more labels than a queue can have") }
        return amendment.labels.refusal ?? check(amendment.applied(to: QueueSettings()))
    }

    var tooManyQueues: QueueResponse { .refused(.limit("queues of this shard: \(limits.queues)")) }

    private func refusal(of labels: QueueLabels, for old: QueueLabels) -> QueueError? {
        let fits = labelBytes + labels.bytes - old.bytes <= limits.queueLabelBytes
        return labels.refusal ?? (fits ? nil : .limit("bytes of this shard's labels: \(limits.queueLabelBytes)"))
    }
}
