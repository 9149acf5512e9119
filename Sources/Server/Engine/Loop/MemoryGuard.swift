// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives
package import SynclineTelemetry

/// Holds what the process keeps in memory against what it may keep, so that work is refused before the kernel ends the
/// process.
package final class MemoryGuard: Sendable {
    enum Pressure: UInt8, AtomicRepresentable {
        case none
        /// Lines of the cache make room.
        case lines
        /// They did not suffice: new work is refused, and what ends or gives back something is served.
        case work
    }

    /// In bytes; nil where it is not known, and then nothing is refused.
    package let limit: Int?
    package let account = MemoryAccount()
    /// The largest part at the moment when work began to be refused.
    private let cause = Mutex(MemoryPart.other)
    private let level = Atomic<Pressure>(.none)

    private let process: ProcessCalls

    init(limit: Int?, process: ProcessCalls) {
        self.limit = limit
        self.process = process
    }

    var pressure: Pressure { level.load(ordering: .relaxed) }

    var shortage: Shortage? { pressure == .work ? .memoryLimit(largest: cause.withLock { $0 }) : nil }

    /// Looks at the process, and returns whether clients could reach the limit between two rare looks.
    func look() -> Bool {
        guard let limit, let used = process.usedMemory() else { return false }
        let figures = account.figures(used: used)
        // Leaders go on filling this node until it names replicated data, so those parts count together.
        let data = MemoryPart.allCases.filter(\.isReplicated)
        let isData = data.reduce(0) { $0 + figures[$1] } >= figures[figures.largest]
        let largest = isData ? data.max { figures[$0] < figures[$1] } : nil
        cause.withLock { if pressure != .work || isData && !$0.isReplicated { $0 = largest ?? figures.largest } }
        level.store(Self.pressure(used: used, of: limit, before: pressure), ordering: .relaxed)
        return limit - used < 2 * Self.reserve(of: limit) + (1 << 30)
    }

    /// The bytes that stored data could still take before work is refused. Cached copies would make room for it.
    var roomBytes: Int {
        guard let limit, let used = process.usedMemory() else { return .max }
        return limit - Self.reserve(of: limit) * 4 / 3 - used + account.figures(used: used)[.copies]
    }

    /// Whether the process holds so much more than its parts that the allocator may have some to give back.
    var isTrimWorthwhile: Bool {
        let figures = account.figures(used: process.usedMemory())
        return figures[.other] > max(4 << 20, figures.total / 8)
    }

    /// What is kept free for work that is under way: requests that have come, answers, a snapshot in the making. Where
    /// the limit is low these take a larger part of it.
    package static func reserve(of limit: Int) -> Int { max(limit / 100 * 15, min(32 << 20, limit / 4)) }

    /// Lines give way before the reserve is reached, and what was refused stays refused until more than it is free.
    static func pressure(used: Int, of limit: Int, before: Pressure) -> Pressure {
        let (reserve, free) = (reserve(of: limit), limit - used)
        if free <= (before == .work ? reserve * 4 / 3 : reserve) { return .work }
        return free <= reserve * 5 / 3 ? .lines : .none
    }

    /// Gives what the allocator keeps for later back to the system. Takes a while: not on a loop.
    func trim() { process.trimMemory() }
}
