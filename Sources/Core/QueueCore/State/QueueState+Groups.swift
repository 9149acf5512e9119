// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The order within a key.
extension QueueState {
    /// Makes the message one of its key in this queue, at no place yet.
    mutating func joinGroup(_ extra: Slot, _ key: Name, in queue: Slot) {
        let groupKey = GroupKey(queue: queue, key: key)
        let group: Slot
        if let found = findGroup(groupKey) {
            group = found
        } else {
            group = store.groups.insert(GroupRecord(key: key, queue: queue))
            groupIndex.insert(SlotIndex.hash(groupKey), group)
        }
        store.groups[group].live += 1
        store.extras[extra].group = group
    }

    func findGroup(_ wanted: GroupKey) -> Slot? {
        groupIndex.find(SlotIndex.hash(wanted)) {
            store.groups[$0].queue == wanted.queue && store.groups[$0].key == wanted.key
        }
    }

    /// Lets the next of its key go on, if this message was the last to hold it up.
    mutating func unblock(_ extra: Slot) {
        let group = extra == noSlot ? noSlot : store.extras[extra].group
        guard group != noSlot, isBlocker(extra) else { return }
        let early = store.earlyHead(of: group)
        let next = exchange(&store.extras[extra].nextInGroup, with: noSlot)
        let previous = exchange(&store.extras[extra].previousInGroup, with: noSlot)
        store.extras[extra].isInBatch = false
        if next != noSlot { store.extras[next].previousInGroup = previous }
        if previous == noSlot { store.groups[group].blocker = next } else { store.extras[previous].nextInGroup = next }
        reviewEarlyHead(of: group, before: early)
        guard store.groups[group].blocker == noSlot else { return }
        let queue = store.groups[group].queue
        queues[queue].held -= UInt64(store.groups[group].ready)
        queues[queue].heldBytes -= store.groups[group].readyBytes
        mark(queue)
    }

    func isBlocker(_ extra: Slot) -> Bool {
        let group = store.extras[extra].group
        return group != noSlot && (store.groups[group].blocker == extra || store.extras[extra].isInBatch)
    }

    mutating func offerHead(of group: Slot) {
        guard group != noSlot, store.groups[group].blocker == noSlot else { return }
        let first = store.groups[group].first
        guard first != noSlot else { return }
        offer(record(store.extras[first].id))
    }

    /// Is due after each change of a group that has or had a blocker.
    mutating func reviewEarlyHead(of group: Slot, before: Slot) {
        guard case let early = store.earlyHead(of: group), early != before else { return }
        if before != noSlot { withdraw(record(store.extras[before].id)) }
        if early != noSlot { offer(record(store.extras[early].id)) }
        mark(store.groups[group].queue)
    }

    /// Makes the message one more blocker of a group that has one.
    mutating func joinBatch(_ extra: Slot, of group: Slot) {
        let latest = exchange(&store.groups[group].blocker, with: extra)
        store.extras[latest].previousInGroup = extra
        store.extras[latest].isInBatch = true
        store.extras[extra].nextInGroup = latest
        store.extras[extra].isInBatch = true
    }

    /// Makes a message ready at its old place within its key. If it has a group, it must be a blocker of that.
    mutating func rejoin(_ extra: Slot) {
        let group = store.extras[extra].group
        let byID = store.extras[extra].isInBatch || group != noSlot && keepsOrder(store.groups[group].queue)
        unblock(extra)
        enterReady(
            store.extras[extra].id,
            atFront: true,
            behind: byID && !isPlanted("batchReturnsReversed") ? .olderUnlessRedriven : .none
        )
        if group != noSlot, store.groups[group].first != extra { offerHead(of: group) }
    }

    /// Whether the rules of a FIFO queue hold.
    func keepsOrder(_ queue: Slot) -> Bool { queues[queue].isFIFO && rules.keepsFIFOOrder }

    /// Gives a new message its first state. In a FIFO queue it waits for the delayed messages of its group.
    mutating func arrive(_ id: UInt64, in queue: Slot, due: UInt64) {
        if keepsOrder(queue), case let group = store.group(of: record(id)), group != noSlot,
            !isPlanted("delayOvertaken")
        {
            // A message whose time has come stays delayed until a tick reaches it.
            if let latest = groupDelays[group], due <= max(latest, stamp),
                queues[queue].delays.first?.due ?? .max <= latest
            {
                return enterDelayed(id, due: latest)
            }
            if due > stamp { groupDelays[group] = due }
        }
        if due > stamp { enterDelayed(id, due: due) } else { enterReady(id, atFront: false) }
    }

    // MARK: A key's list

    /// The messages at the front of a key that stay before one that comes back.
    enum Precedence {
        case none, older
        /// The older ones up to the first that a redrive has put at the key's end with its old id.
        case olderUnlessRedriven
    }

    func front(of group: Slot, for id: UInt64, behind: Precedence) -> Slot {
        var member = store.groups[group].first
        while behind != .none, member != noSlot, store.extras[member].id < id,
            behind == .older || store.extras[member].cause != .redriven
        {
            member = store.extras[member].nextInGroup
        }
        return member
    }

    mutating func linkMember(_ extra: Slot, _ bytes: UInt64, _ group: Slot, before next: Slot) {
        let previous = next == noSlot ? store.groups[group].last : store.extras[next].previousInGroup
        store.extras[extra].nextInGroup = next
        store.extras[extra].previousInGroup = previous
        if next == noSlot { store.groups[group].last = extra } else { store.extras[next].previousInGroup = extra }
        if previous == noSlot { store.groups[group].first = extra } else { store.extras[previous].nextInGroup = extra }
        store.groups[group].ready += 1
        store.groups[group].readyBytes += bytes
    }

    mutating func unlinkMember(_ extra: Slot, _ bytes: UInt64, _ group: Slot) {
        let next = store.extras[extra].nextInGroup
        let previous = store.extras[extra].previousInGroup
        if next == noSlot {
            store.groups[group].last = previous
        } else {
            store.extras[next].previousInGroup = previous
        }
        if previous == noSlot {
            store.groups[group].first = next
        } else {
            store.extras[previous].nextInGroup = next
        }
        store.extras[extra].nextInGroup = noSlot
        store.extras[extra].previousInGroup = noSlot
        store.groups[group].ready -= 1
        store.groups[group].readyBytes -= bytes
    }
}
