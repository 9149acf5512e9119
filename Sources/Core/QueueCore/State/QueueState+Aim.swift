// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Whether a lane is one of those that its queue's first lane announces, which are all that clients reach.
enum LaneStanding: UInt8, ByteCodable {
    case known, doubtful, stray
}

/// Keeps messages out of lanes that their queue does not have. A transfer to a FIFO queue, or to any lane but a first
/// one, waits until its leader has asked that queue and logged the answer.
extension QueueState {
    /// Returns the queue whose number of lanes the lane's transfer waits for.
    package func queueToAsk(forTransferFrom lane: Name) -> Name? {
        guard let queue = queueIndex[lane], let open = queues[queue].transfer, open.aim == nil else { return nil }
        return LaneMap.parse(open.target)?.queue
    }

    mutating func aimTransfer(of lane: Name, ticket: LogIndex, lanes: UInt64, _ context: ApplyContext) {
        guard transfers[lane] == ticket, let queue = queueIndex[lane], let open = queues[queue].transfer,
            open.aim == nil,
            let target = LaneMap.parse(open.target)
        else { return }
        guard queues[queue].standing != .doubtful else {
            queues[queue].standing = target.lane < lanes ? .known : .stray
            closeTransfer(of: queue)
            return mark(queue)
        }
        let map = LaneMap(queue: target.queue, lanes: Int(clamping: lanes))
        // A redrive that follows the list of dead letters could not put some of them back in their order.
        let canSplit = open.purpose != .redrive || queues[queue].redrive?.walk != nil
        let numbers = open.letters.map { [isByKey = canSplit && LaneMap.isFIFO(open.target)] letter in
            let group = store.group(of: record(letter.id))
            return isByKey && group != noSlot ? map.lane(forKey: store.groups[group].key) : Int(target.lane) % map.lanes
        }
        for (letter, number) in zip(open.letters, numbers).reversed() where number != numbers[0] {
            putOff(letter, of: open, in: queue)
        }
        queues[queue].transfer?.letters = zip(open.letters, numbers).filter { $1 == numbers[0] }.map(\.0)
        queues[queue].transfer?.aim = map.name(of: numbers.first ?? 0)
        queues[queue].transfer?.ticket = context.index
        transfers[lane] = context.index
    }

    /// Leaves a letter for a later transfer, because its group belongs in another lane.
    private mutating func putOff(_ letter: OutgoingTransfer.Letter, of transfer: OutgoingTransfer, in queue: Slot) {
        deads[store.extras[record(letter.id).extra].dead].isLeaving = false
        guard transfer.purpose != .deadLetters else { return }
        if letter.wasReady { revive(letter.id) }
        guard transfer.purpose == .redrive, let next = queues[queue].redrive?.walk?.next else { return }
        queues[queue].redrive?.walk?.next = min(next, letter.id)
    }

    func strayLetters(of queue: Slot, limit: Int) -> [Slot] {
        // Those that the first lane had no room for are in the state dead, and go first.
        let refused = queues[queue].deaths.prefix(limit).map(\.slot)
        guard refused.isEmpty else { return refused }
        var letters: [Slot] = []
        var dead = queues[queue].firstDead
        while dead != noSlot, letters.count < limit {
            letters.append(deads[dead].extra)
            dead = deads[dead].next
        }
        return letters
    }
}
