// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Members that come and go, repetitions, and expiry.
extension CacheHome {
    /// Views only grow newer. Who is in none any more has lost its lease, so it need not be waited for; who is new has
    /// nothing, and is told whose lines it may hold.
    mutating func learn(_ newer: CacheView, _ now: Instant, _ effects: inout HomeEffects) {
        guard newer.version > view.version else { return }
        let known = view
        view = newer
        feeds.forget { !newer.contains($0) }
        guard phase != .idle else { return }
        if let own, !view.contains(own) { return rest() }
        for member in view.members where !known.contains(member) {
            if leavesOut(.unconfirmedNewcomers) { synchronise(member, now, &effects) } else { newcomers.append(member) }
        }
        newcomers.removeAll { !view.contains($0) }
        agreement.keepMembers(of: newer)
        verdicts.forget { view.contains($0) }
        for member in unsynchronised.keys where !view.contains(member) { unsynchronised[member] = nil }
    }

    /// What an owner that is gone had written without the log is lost, unless it comes back and nobody has written
    /// since.
    func forgetRemoved(_ line: inout DirectoryLine) {
        guard !line.holders.allSatisfy({ view.contains($0.member) }) else { return }
        line.holders.removeAll { !view.contains($0.member) }
        if line.holders.isEmpty {
            line.isExclusive = false
            line.isSilent = false
        }
    }

    /// Due at least every `HomeConfiguration.resendInterval`.
    package mutating func tick(_ context: HomeContext, into effects: inout HomeEffects) {
        guard phase != .idle else { return }
        repeatSynchronisation(context.now, &effects)
        repeatNotices(context, &effects)
        repeatInvalidations(context, &effects)
        declineLateBatches(now: context.now, &effects)
        findExpiries(context)
        if phase == .active { expireDue(context, &effects) }
        watchRoom(context, into: &effects)
        evictor.uses.shrink(toKeys: context.store.count)
        expireHolds(context, &effects)
        expireFlushes(context, &effects)
        advanceGroups(context, &effects)
        openIfReady(context, &effects)
    }

    /// Whether the next tick should come as soon as it can. Each does little, so much work needs many of them.
    package func isBehind(now: Instant) -> Bool {
        phase == .active
            && (hasGathered || unsearched != nil || expiries.earliest ?? .distantFuture <= now)
    }

    private mutating func repeatSynchronisation(_ now: Instant, _ effects: inout HomeEffects) {
        for member in unsynchronised.keys {
            guard var wait = unsynchronised[member], wait.resendAt <= now else { continue }
            wait.resendAt = now + configuration.resendInterval
            effects.send.append((member, .synchronise(view: leavesOut(.hiddenViews) ? CacheView() : view)))
            if isOverdue(member, since: wait.since, now) {
                wait.since = now
                effects.suspects.append(member)
            }
            unsynchronised[member] = wait
        }
    }

    /// Whether a member that owes an answer since then is to be reported. While the connection to it stands, the answer
    /// most likely waits behind large values, and to remove the member would empty its cache because of load.
    private func isOverdue(_ member: CacheMember, since: Instant, _ now: Instant) -> Bool {
        now.since(since) >= configuration.patience * (reaches(member) ? configuration.connectedPatience : 1)
    }

    private mutating func repeatNotices(_ context: HomeContext, _ effects: inout HomeEffects) {
        for gid in open.keys {
            guard let key = open[gid], let place = directory.find(key) else { continue }
            withLine(place) { $0.repeatNotice(gid, $1, &$2, context, &effects) }
        }
    }

    private mutating func repeatNotice(
        _ gid: UInt64,
        _ key: CacheKey,
        _ line: inout DirectoryLine,
        _ context: HomeContext,
        _ effects: inout HomeEffects
    ) {
        guard var lineOperation = line.lineOperation, lineOperation.gid == gid else { return }
        let count = lineOperation.targets.count
        remind(&lineOperation.notices, context, &effects)
        if lineOperation.targets.count < count { forgetRemoved(&line) }
        line.lineOperation = lineOperation
        if case .filling = lineOperation.log {
            open[gid] = nil
            effects.fills.append((key, gid))
        }
        advance(key, &line, context, &effects)
    }

    /// Stops waiting for the targets that are no members any more, and asks the others again when it is time.
    mutating func remind(_ notices: inout Notices, _ context: HomeContext, _ effects: inout HomeEffects) {
        let count = notices.targets.count
        notices.targets.removeAll { !view.contains($0) }
        statistics.expired += UInt64(count - notices.targets.count)
        guard notices.resendAt <= context.now, let notice = notices.notice else { return }
        // A target whose link is down must hear soon after it is back.
        let areLinked = notices.targets.allSatisfy { connected.contains($0.node) }
        let waited = areLinked ? context.now.since(notices.since) : .zero
        notices.resendAt = context.now + configuration.resendInterval.backedOff(after: waited)
        for target in notices.targets { effects.send.append((target, notice)) }
        let overdue = notices.targets.filter { [since = notices.since] in isOverdue($0, since: since, context.now) }
        guard !overdue.isEmpty else { return }
        notices.since = context.now
        effects.suspects += overdue
    }

    private mutating func expireDue(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard let own else { return }
        var room = configuration.maxRemovals * weight - proposedRemovals - gatheredRemovals.count
        while room > 0, let key = expiries.popDue(context.now) {
            room -= 1
            guard let current = context.store.current(key), current.expiresAt != 0, current.value != nil else {
                continue
            }
            if current.isExpired(context.stamp) {
                accept(HomeWork(from: own, kind: .expire), key, context, &effects)
            } else {
                noteExpiry(key, current.expiresAt, context)
            }
        }
    }

    /// Sets timers for the next slice of the keys. A key that ends before its turn is removed by the first request that
    /// meets it.
    mutating func findExpiries(_ context: HomeContext) {
        let span = configuration.timerHorizon.milliseconds
        if unsearched == nil, context.stamp &+ span / 2 >= horizon {
            (unsearched, horizon) = (StoreCursor(), context.stamp &+ span)
        }
        guard let cursor = unsearched, context.store.expiringCount > 0 else { return unsearched = nil }
        var seen = 0
        unsearched = context.store.visit(from: cursor) { record in
            if record.expiresAt != 0, record.expiresAt <= horizon { noteExpiry(record.key, record.expiresAt, context) }
            seen += 1
            return seen < configuration.maxSlice
        }
    }

    mutating func forgetExpiries() {
        if expiries.count > configuration.maxSlice { discarded.append(expiries) }
        expiries = ExpiryTimers()
        (unsearched, horizon) = (nil, 0)
    }

    /// A key has got an expiry, or has lost it if `expiresAt` is zero.
    package mutating func noteExpiry(_ key: CacheKey, _ expiresAt: UInt64, _ context: HomeContext) {
        guard phase != .idle else { return }
        guard expiresAt != 0, expiresAt <= horizon else { return expiries.remove(key) }
        let left = expiresAt > context.stamp ? expiresAt - context.stamp : 0
        expiries.insert(key, at: context.now + .milliseconds(left))
    }
}
