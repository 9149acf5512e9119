// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineCacheCore
import SynclinePrimitives

extension NodeUpkeep {
    /// On each tick.
    func watchMemory(_ now: Instant) {
        context.releaseIdleReaders(now: now)
        let memory = context.memoryGuard
        if isMemoryNear || now >= nextRelief { isMemoryNear = memory.look() }
        guard now >= nextRelief else { return }
        nextRelief = now + .milliseconds(100)
        let isPressed = memory.pressure != .none
        loop.cache.fitLines(isPressed: isPressed)
        guard now.since(lastTrim) >= .milliseconds(isPressed ? 2_000 : 10_000) else { return }
        lastTrim = now
        guard isPressed || memory.isTrimWorthwhile else { return }
        context.background { memory.trim() }
    }
}

extension LoopCache {
    /// Lines make room while memory is short, and have it back bit by bit.
    func fitLines(isPressed: Bool) {
        let full = cache.limitBytes
        let mustShed = cache.planner.withLock { planner in
            if isPressed {
                planner.limitBytes = max(full / 16, min(planner.limitBytes, planner.bytes) - full / 64)
            } else if planner.limitBytes < full {
                planner.limitBytes = min(full, planner.limitBytes + full / 64)
            }
            return planner.bytes > planner.limitBytes
        }
        if mustShed { shed() }
    }
}
