// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePrimitives
import SynclineScriptCore

/// The transactions that wait for the convoys of one loop, which depart as its `ConvoyTable` decides.
final class Convoys {
    var table = ConvoyTable()
    private var lostKeys = LostKeys()
    private var waiting: [UInt64: TransactionRun] = [:]
    private var lastMember: UInt64 = 0
    /// Convoys whose keys answer at once must not follow each other without a pause.
    private var isDeparting = false

    func nextMember() -> UInt64 {
        lastMember += 1
        return lastMember
    }

    func admit(_ run: TransactionRun, _ ticket: ConvoyTicket, lost: CacheKey?) -> ConvoyTable.Admission {
        if let router = run.service.router, let busy = table.busyKey(among: ticket.keys) { router.noteHot(busy) }
        let admission = table.admit(ticket, lost: lost)
        if admission != .outside, admission != .uncontended { waiting[ticket.member] = run }
        return admission
    }

    func take(_ ticket: ConvoyTicket) -> TransactionRun? { waiting.removeValue(forKey: ticket.member) }

    /// Sends off the key's next convoy, if anybody waits.
    /// - Parameter isBehindMessages: Whether the last commit has yet to send messages, which a convoy that needs no
    ///   log would overtake.
    func depart(_ key: CacheKey, _ service: CacheService, isBehindMessages: Bool = false) {
        if isDeparting || isBehindMessages, table.hasWaiters(key) {
            return service.turns.take { self.depart(key, service) }
        }
        guard let convoy = table.depart(key, now: Instant(service.loop.now)) else { return }
        isDeparting = true
        defer { isDeparting = false }
        ConvoyRun(convoy, of: self, service).begin()
    }

    // MARK: Undeclared keys

    /// Returns the keys that the transaction names, and those at which its script has lately lost.
    func expectedKeys(of body: TransactionBody) -> [CacheKey] {
        guard !lostKeys.isEmpty, let script = body.script?.sha, let host = body.host else { return body.plan.named }
        return body.plan.named + lostKeys[script].filter { host.mayUse($0) && !body.plan.named.contains($0) }
    }

    func noteLoss(of body: TransactionBody, at key: CacheKey, _ service: CacheService) {
        service.router?.noteHot(key)
        if let script = body.script?.sha, !body.plan.named.contains(key) { lostKeys.note(key, of: script) }
    }

    func forgetLosses(of body: TransactionBody) {
        if let script = body.script?.sha { lostKeys.keep(of: script) { _ in false } }
    }

    @inline(never) func noteEnd(of body: TransactionBody, on overlay: inout TransactionOverlay) {
        guard !lostKeys.isEmpty, let script = body.script?.sha else { return }
        lostKeys.keep(of: script) { key in overlay.hasOwnLine { $0.key == key && $0.isNeeded } }
    }
}

extension Instant {
    init(_ moment: NIODeadline) { self.init(nanoseconds: moment.uptimeNanoseconds) }
}
