// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePorts
import SynclinePrimitives

/// Holds the keys for the convoys of one loop, runs their members and commits, as its `ConvoyTable` decides.
final class Convoys {
    var table = ConvoyTable()
    private var waiting: [UInt64: TransactionRun] = [:]
    private var lastMember: UInt64 = 0
    /// Convoys whose keys answer at once must not follow each other without a pause.
    private var isDeparting = false

    func admit(_ run: TransactionRun, lost: CacheKey?, _ ticket: (UInt64) -> ConvoyTicket) -> ConvoyTable.Admission {
        lastMember += 1
        let admission = table.admit(ticket(lastMember), lost: lost)
        if admission != .outside, admission != .uncontended { waiting[lastMember] = run }
        return admission
    }

    /// Sends off the key's next convoy, if anybody waits.
    func depart(_ key: CacheKey, _ service: CacheService) {
        if isDeparting, table.hasWaiters(key) { return service.turns.take { self.depart(key, service) } }
        let now = Instant(service.loop.now)
        guard let convoy = table.depart(key, now: now) else { return }
        isDeparting = true
        defer { isDeparting = false }
        guard !convoy.isLate else { return disband(convoy, service) }
        service.port.hold(convoy.keys, isClusterWide: convoy.isClusterWide, timeout: convoy.holdTime(now: now)) {
            guard case .found(let values, let hold) = $0 else { return self.disband(convoy, service) }
            self.run(convoy, values, hold, service)
        }
    }

    private func disband(_ convoy: Convoy, _ service: CacheService) {
        for ticket in convoy.tickets { waiting.removeValue(forKey: ticket.member)?.goAlone() }
        depart(convoy.key, service)
    }

    private func run(_ departed: Convoy, _ values: [LineData], _ hold: TransactionHold?, _ service: CacheService) {
        var (convoy, overlay) = (departed, TransactionOverlay(encryption: service.encryption))
        table.held(&convoy, values, now: Instant(service.loop.now))
        overlay.learn(convoy.keys, values)
        var members: [(run: TransactionRun, answer: CacheResult)] = []
        for ticket in convoy.tickets {
            guard let run = waiting.removeValue(forKey: ticket.member) else { continue }
            if let answer = run.run(in: &convoy, on: &overlay) { members.append((run, answer)) }
        }
        let steps = overlay.steps
        guard steps.contains(where: \.isWrite) || convoy.needsConfirmation && !steps.isEmpty else {
            if let hold { service.port.release(hold) }
            return end(convoy, members, .committed([], []), service)
        }
        let options = CacheWriteOptions(timeout: convoy.commitTime(now: Instant(service.loop.now)))
        #if PLANTED_BUGS
            if table.plantedTransactionBug == .answeredBeforeCommit {
                for member in exchange(&members, with: []) { member.run.end(member.answer) }
            }
        #endif
        service.port.commit(CacheTransaction(steps), through: hold, options) { [self, convoy, members] in
            switch $0 {
            case .committed(let outcomes): end(convoy, members, .committed(steps, outcomes), service)
            case .conflict(let key): end(convoy, members, .conflict(key, isLogged: service.port.isLogged(key)), service)
            case .failed(.unknown(let reason)), .failed(.partly(let reason)):
                end(convoy, members.map { ($0.run, .failed(.unknownTransaction(reason))) }, .unknown, service)
            case .refused, .failed: end(convoy, members, .refused, service)
            }
        }
    }

    private func end(
        _ convoy: Convoy,
        _ members: [(run: TransactionRun, answer: CacheResult)],
        _ ending: ConvoyTable.Ending,
        _ service: CacheService
    ) {
        let fate = table.end(convoy, ending)
        // Those who try again belong in the next convoy. A client's next request must not find the key busy in vain.
        if fate == .again { for member in members { member.run.tryAgain(after: convoy.key) } }
        depart(convoy.key, service)
        for (run, answer) in members where fate != .again {
            if fate == .alone { run.goAlone() } else { run.end(answer) }
        }
    }
}

extension Instant {
    init(_ moment: NIODeadline) { self.init(nanoseconds: moment.uptimeNanoseconds) }
}
