// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclinePrimitives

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
    private let level = Atomic<Pressure>(.none)

    private let process: ProcessCalls

    init(limit: Int?, process: ProcessCalls) {
        self.limit = limit
        self.process = process
    }

    var pressure: Pressure { level.load(ordering: .relaxed) }

    var shortage: Shortage? { pressure == .work ? .memoryLimit : nil }

    /// Looks at the process, and returns whether clients could reach the limit between two rare looks.
    func look() -> Bool {
        guard let limit, let used = process.usedMemory() else { return false }
        level.store(Self.pressure(used: used, of: limit, before: pressure), ordering: .relaxed)
        return limit - used < 2 * Self.reserve(of: limit) + (1 << 30)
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
