// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension QueueState {
    /// A message that has just left its flight becomes a dead letter. It moves to the queue named for that if that is
    /// beside its own and has room. Otherwise it stays in state dead, from where a transfer may take it.
    mutating func die(
        _ id: UInt64,
        _ cause: DeadCause,
        _ reason: String,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) {
        let record = record(id)
        let queue = Slot(record.queue)
        let extra = record.extra
        guard !queues[queue].isDoomed else { return discard(id, into: &effects) }
        let origin = queues[queue].name
        var letter = DeadLetter(
            cause: cause,
            reason: reason,
            origin: origin,
            attempts: UInt64(store.extras[extra].failures),
            died: context.stamp
        )
        if store.extras[extra].dead == noSlot {
            store.extras[extra].dead = deads.insert(DeadRecord(extra: extra, letter: letter))
        } else {
            // Died again, in a dead-letter queue: where it comes from stays known.
            letter.origin = deads[store.extras[extra].dead].letter.origin
            deads[store.extras[extra].dead].letter = letter
        }
        queues[queue].totals.deadLettered += 1
        totals.deadLettered += 1
        effects.events.append(.deadLetter(origin, MessageID(rawValue: id), cause, reason: reason))
        if let target = deadLetterQueue(of: queue, context, into: &effects), target != queue,
            move(id, to: target, context, into: &effects)
        {
            store.extras[extra].forgetFailures()
            enterReady(id, atFront: false)
            return
        }
        let group = store.extras[extra].group
        if isBlocker(extra) {
            unblock(extra)
            offerHead(of: group)
        }
        enterDead(id)
        boundDead(queue, into: &effects)
    }

    /// Made if it is not there; nil when there is to be none beside this queue, or there are too many queues.
    mutating func deadLetterQueue(
        of queue: Slot,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> Slot? {
        guard let name = deadLetterLane(of: queue), isBeside(queue, name) else { return nil }
        return queueIndex[name]
            ?? makeUndeclaredQueue(name, lanes: queues[queue].settings.lanes, context, into: &effects)
    }

    func deadLetterLane(of queue: Slot) -> Name? {
        let settings = queues[queue].settings
        guard settings.deadLetter.byteCount > 0, let lane = LaneMap.parse(queues[queue].name)?.lane else { return nil }
        let name = LaneMap(queue: settings.deadLetter, lanes: Int(settings.lanes)).name(of: Int(lane))
        // A lane is made here without anybody having asked for it: what could not be declared is not made either, or no
        // snapshot of the state could be read.
        return check(name) == nil ? name : nil
    }

    mutating func boundDead(_ queue: Slot, into effects: inout QueueEffects) {
        while queues[queue].depth.dead > UInt64(limits.deadPerQueue + (queues[queue].transfer?.letters.count ?? 0)) {
            var dead = queues[queue].firstDead
            // Ready dead letters of other queues are in the list too, and are not meant.
            while dead != noSlot, deads[dead].isLeaving || record(store.extras[deads[dead].extra].id).state != .dead {
                dead = deads[dead].next
            }
            guard dead != noSlot else { return }
            remove(store.extras[deads[dead].extra].id, into: &effects)
            queues[queue].totals.dropped += 1
            totals.dropped += 1
        }
    }

    /// Moves a message that is in no state's lists to another queue, with its key, tenant and counts. False, and
    /// nothing changed, when there is no room.
    mutating func move(
        _ id: UInt64,
        to target: Slot,
        _ context: ApplyContext,
        into effects: inout QueueEffects
    ) -> Bool {
        let record = record(id)
        let source = Slot(record.queue)
        let bytes = store.bytes(record)
        let tenantName = queues[source].tenants[Int(record.tenant)].name
        guard makeRoom(target, messages: 1, bytes: bytes, into: &effects) else { return false }
        // A tenant too many shares the common turn.
        let tenant = makeTenant(tenantName, in: target) ?? 0
        let extra = record.extra
        let group = store.extras[extra].group
        let key = group == noSlot ? nil : store.groups[group].key
        leaveQueue(record)
        queues[source].bytes -= bytes
        queues[source].totals.movedOut += 1
        mark(source)
        let position = position(id)
        store.table[position].queue = UInt16(truncatingIfNeeded: target)
        store.table[position].tenant = UInt16(truncatingIfNeeded: tenant)
        queues[target].tenants[tenant].live += 1
        queues[target].bytes += bytes
        queues[target].totals.movedIn += 1
        if let key { joinGroup(extra, key, in: target) }
        renewLifetime(of: extra, in: target)
        mark(target)
        return true
    }

    mutating func renewLifetime(of extra: Slot, in queue: Slot) {
        let ttl = queues[queue].settings.ttlMilliseconds
        store.extras[extra].expires = ttl > 0 ? stamp + ttl : 0
        // An amended retention would count from the publish.
        if rules.amendsRetention { store.extras[extra].lifetime = .own }
    }

    mutating func enterDead(_ id: UInt64) {
        let record = record(id)
        let (queue, dead) = (Slot(record.queue), store.extras[record.extra].dead)
        store.table[position(id)].state = .dead
        queues[queue].bytes -= store.bytes(record)
        queues[queue].depth.dead += 1
        queues[queue].deaths.insert(record.extra, due: deads[dead].letter.died, order: id, &store.extras)
        list(dead, in: queue)
        queues[queue].deadBound = queues[queue].lastDead
    }

    mutating func leaveDead(_ id: UInt64) {
        let record = record(id)
        let queue = Slot(record.queue)
        queues[queue].depth.dead -= 1
        queues[queue].deaths.remove(at: store.extras[record.extra].heapPlace, &store.extras)
        unlist(store.extras[record.extra].dead, in: queue)
        mark(queue)
    }

    // MARK: Revival

    /// Makes a letter ready again, before the others of its key.
    /// - Parameter origin: The origin of a letter that is none any more. A message that only a task set aside has none.
    mutating func revive(_ id: UInt64, forgetting origin: Name = "") {
        let revived = record(id)
        let group = store.group(of: revived)
        let head = group != noSlot && store.groups[group].blocker == noSlot ? store.groups[group].first : noSlot
        leaveDead(id)
        queues[Slot(revived.queue)].bytes += store.bytes(revived)
        if deads[store.extras[revived.extra].dead].letter.origin == origin {
            deads.remove(exchange(&store.extras[revived.extra].dead, with: noSlot))
        }
        guard !isBlocker(revived.extra) else { return rejoin(revived.extra) }
        enterReady(id, atFront: true, behind: keepsOrder(Slot(revived.queue)) ? .older : .none)
        if head != noSlot, store.groups[group].first != head { withdraw(record(store.extras[head].id)) }
    }

    mutating func beginReviving(_ queue: Slot) {
        queues[queue].isReviving =
            rules.revivesStrandedLetters && queues[queue].depth.dead > 0 && !isPlanted("lettersStranded")
    }

    /// Takes the latest first, since each goes to the front of its key. Returns the work done.
    mutating func reviveDead(in queue: Slot, quota: Int) -> Int {
        guard queues[queue].isReviving, queues[queue].transfer == nil else { return 0 }
        var revived = 0
        var dead = queues[queue].deadBound == noSlot ? queues[queue].lastDead : queues[queue].deadBound
        while dead != noSlot, revived < quota, queues[queue].depth.dead > 0 {
            let id = store.extras[deads[dead].extra].id
            dead = deads[dead].previous
            guard record(id).state == .dead else { continue }
            revive(id, forgetting: queues[queue].name)
            revived += 1
        }
        queues[queue].deadBound = dead
        queues[queue].isReviving = queues[queue].depth.dead > 0
        return revived
    }

    // MARK: The list of dead letters

    mutating func list(_ dead: Slot, in queue: Slot) {
        guard !deads[dead].isListed else { return }
        let last = queues[queue].lastDead
        deads[dead].isListed = true
        deads[dead].previous = last
        deads[dead].next = noSlot
        if last == noSlot { queues[queue].firstDead = dead } else { deads[last].next = dead }
        queues[queue].lastDead = dead
        queues[queue].listed += 1
    }

    mutating func unlist(_ dead: Slot, in queue: Slot) {
        guard deads[dead].isListed else { return }
        let next = deads[dead].next
        let previous = deads[dead].previous
        if queues[queue].deadBound == dead { queues[queue].deadBound = previous }
        if next == noSlot { queues[queue].lastDead = previous } else { deads[next].previous = previous }
        if previous == noSlot { queues[queue].firstDead = next } else { deads[previous].next = next }
        deads[dead].isListed = false
        deads[dead].next = noSlot
        deads[dead].previous = noSlot
        queues[queue].listed -= 1
    }
}
