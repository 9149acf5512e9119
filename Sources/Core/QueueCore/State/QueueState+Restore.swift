// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension QueueState {
    mutating func restore(_ restore: LetterRestore, _ context: ApplyContext, into effects: inout QueueEffects) {
        guard let queue = queueIndex[restore.publish.queue] else {
            dropBodies(restore.publish, context, into: &effects)
            return respond(.refused(.noQueue(restore.publish.queue)), context, into: &effects)
        }
        let settings = queues[queue].settings
        // The dead take none of the queue's room, so they must not be refused for it or push a message out.
        if restore.isDead {
            queues[queue].settings.maxLength = 0
            queues[queue].settings.maxBytes = 0
        }
        publish(restore.publish, context, into: &effects)
        queues[queue].settings = settings
        var letter = restore.letter
        letter.died = context.stamp
        for ordinal in restore.publish.messages.indices {
            // A duplicate or a refused message is not there.
            guard let stored = find(MessageID(entry: context.index, ordinal: ordinal), in: queue) else { continue }
            let moves = restore.isDead || stored.state == .ready
            if moves { leaveState(stored.id) }
            let extra = makeExtra(stored.id)
            store.extras[extra].dead = deads.insert(DeadRecord(extra: extra, letter: letter))
            if restore.isDead { enterDead(stored.id) } else if moves { enterReady(stored.id, atFront: false) }
        }
        boundDead(queue, into: &effects)
    }

    func check(_ restore: LetterRestore, by rules: RuleSet) -> QueueError? {
        guard !restore.isDead || restore.publish.messages.allSatisfy({ $0.schedule == .immediately }) else {
            return .invalid("a message in the state dead cannot have a delay")
        }
        return validate(.publish(restore.publish), by: rules) ?? check(restore.letter.origin)
            ?? check(reason: restore.letter.reason)
    }
}
