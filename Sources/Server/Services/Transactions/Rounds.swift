// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineLoopSupport
import SynclinePrimitives

/// The transactions that wait for the rounds of one loop, which begin as its `RoundTable` decides.
final class Rounds {
    /// The place of a round that is under way. Others wait behind it until it calls `leave`.
    struct Queue {
        fileprivate let rounds: Rounds
        fileprivate let number: UInt64

        /// Returns one of the keys that another round has, if there is any.
        func claim(_ keys: [CacheKey]) -> CacheKey? { rounds.table.claim(keys, for: number) }

        /// Returns those who have come since the round began, and may still join it.
        func takeLatecomers(where mayJoin: (TransactionRun) -> Bool) -> [TransactionRun] {
            guard rounds.table.hasWaiters(in: number) else { return [] }
            let members = rounds.table.join(number) { rounds.waiting[$0.member].map { mayJoin($0.run) } ?? true }
            return members.compactMap(rounds.take)
        }

        func leave(on turns: LoopTurns) { rounds.beginNext(in: number, on: turns) }
    }

    private var table = RoundTable()
    private var waiting: [UInt64: (run: TransactionRun, timer: Scheduled<Void>)] = [:]
    private var lastMember: UInt64 = 0
    /// Rounds whose keys answer at once must not follow each other without a pause.
    private var isBeginning = false

    var isIdle: Bool { table.isIdle && waiting.isEmpty }

    func admit(_ run: TransactionRun) {
        lastMember += 1
        let member = lastMember
        switch table.admit(run.ticket(numbered: member)) {
        case .begins: Round([run], in: Queue(rounds: self, number: member)).begin()
        case .alone: Round([run], in: nil).begin()
        case .waits:
            let timer = run.service.loop.assumeIsolated().scheduleTask(deadline: run.deadline) {
                if let late = self.take(member) { late.answer(.failed(.lateTransaction)) }
            }
            waiting[member] = (run, timer)
        }
    }

    /// Returns nil if the member's time is up.
    private func take(_ member: UInt64) -> TransactionRun? {
        guard let (run, timer) = waiting.removeValue(forKey: member) else { return nil }
        timer.cancel()
        return run
    }

    private func beginNext(in number: UInt64, on turns: LoopTurns) {
        if isBeginning, table.hasWaiters(in: number) { return turns.take { self.beginNext(in: number, on: turns) } }
        while case let members = table.next(in: number), !members.isEmpty {
            guard case let runs = members.compactMap(take), !runs.isEmpty else { continue }
            isBeginning = true
            Round(runs, in: Queue(rounds: self, number: number)).begin()
            isBeginning = false
            return
        }
    }
}

extension Instant {
    init(_ moment: NIODeadline) { self.init(nanoseconds: moment.uptimeNanoseconds) }
}
