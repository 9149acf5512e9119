// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// Members that come and go, repetitions, and expiry.
extension CacheHome {
    /// Views only grow newer. Who is in none any more has lost its lease, so it need not be waited for; who is new has
    /// nothing, and is told whose lines it may hold.
    mutating func learn(_ newer: CacheView, _ now: Instant, _ effects: inout HomeEffects) {
        guard newer.version > members.view.version else { return }
        members.learn(newer, isInEpoch: phase != .idle, now, &effects)
        feeds.forget { !newer.contains($0) }
        guard phase != .idle else { return }
        if members.isOwnRemoved { return rest() }
        room.keepMembers(of: newer)
        verdicts.forget { newer.contains($0) }
    }

    /// What an owner that is gone had written without the log is lost, unless it comes back and nobody has written
    /// since.
    func forgetRemoved(_ line: inout DirectoryLine) {
        guard !line.holders.allSatisfy({ members.view.contains($0.member) }) else { return }
        line.holders.removeAll { !members.view.contains($0.member) }
        if line.holders.isEmpty {
            line.isExclusive = false
            line.isSilent = false
        }
    }

    /// Due at least every `HomeConfiguration.resendInterval`.
    package mutating func tick(_ context: HomeContext, into effects: inout HomeEffects) {
        guard phase != .idle else { return }
        members.repeatSynchronisation(context.now, &effects)
        repeatNotices(context, &effects)
        uncommitted.repeatInvalidations(to: members, context.now, &statistics, &effects)
        release(context, &effects)
        declineLateBatches(now: context.now, &effects)
        expiries.search(context, configuration)
        if phase == .active { expireDue(context, &effects) }
        watchRoom(context, into: &effects)
        room.shrinkUses(context)
        expireHolds(context, &effects)
        expireFlushes(context, &effects)
        advanceGroups(context, &effects)
        openIfReady(context, &effects)
    }

    /// Whether the next tick should come as soon as it can. Each does little, so much work needs many of them.
    package func isBehind(now: Instant) -> Bool {
        phase == .active && (hasGathered || expiries.isBehind(now: now))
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
        members.remind(&lineOperation.notices, context.now, &statistics, &effects)
        if lineOperation.targets.count < count { forgetRemoved(&line) }
        line.lineOperation = lineOperation
        if case .filling = lineOperation.log {
            open[gid] = nil
            effects.fills.append((key, gid))
        }
        advance(key, &line, context, &effects)
    }

    private mutating func expireDue(_ context: HomeContext, _ effects: inout HomeEffects) {
        guard let own = members.own else { return }
        var budget = configuration.maxRemovals * mover.weight - proposals.removalCount
        while let key = expiries.nextExpired(context, budget: &budget) {
            accept(HomeWork(from: own, kind: .expire), key, context, &effects)
        }
    }

    /// A key has got an expiry, or has lost it if `expiresAt` is zero.
    package mutating func noteExpiry(_ key: CacheKey, _ expiresAt: UInt64, _ context: HomeContext) {
        if phase != .idle { expiries.note(key, expiresAt, context) }
    }
}
