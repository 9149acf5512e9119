// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import Synchronization
import SynclinePlacementCore
import SynclinePrimitives
import SynclineReplica

/// How promptly the loops and the disk work. Any thread may ask, also while a loop is paused.
final class Vitals: Sendable {
    private struct State {
        /// For each loop, the moment up to which all its work is done.
        var done: [Int: Instant] = [:]
        var longestDelay = Interval.zero
    }

    private let state = Mutex(State())
    /// The first loop's `HealthWatch` wants the node to lead nothing.
    let isHindered = Atomic(false)

    /// The longest time for which a loop or its oldest write has been paused by now.
    var stall: Interval { state.withLock { $0.done.values.min().map(NodeClock.now().since) ?? .zero } }

    func note(loop: Int, doneUpTo moment: Instant, now: Instant) {
        state.withLock { state in
            let before = state.done.updateValue(moment, forKey: loop) ?? now
            state.longestDelay = max(state.longestDelay, now.since(before))
        }
    }

    func takeLongestDelay() -> Interval { state.withLock { exchange(&$0.longestDelay, with: .zero) } }
}

extension ShardLoop {
    /// Runs on each tick.
    func watchHealth(_ now: Instant) {
        // A write that waits for room is no sign of a broken disk, and a restart would not help it.
        let oldest = shortage == .space ? nil : inFlight.first?.value.began
        context.vitals.note(loop: index, doneUpTo: min(now, oldest ?? now), now: now)
        guard index == 0 else { return }
        let before = health.hindrance
        for peer in health.tick(delay: context.vitals.takeLongestDelay(), now: now) {
            enqueue(.health(health.report), to: peer)
        }
        guard health.hindrance != before else { return }
        announce(health.hindrance)
        let isHindered = health.hindrance != nil
        context.vitals.isHindered.store(isHindered, ordering: .relaxed)
        for loop in context.loops {
            loop.post(
                .perform { loop in
                    for case let hosted? in loop.hosted { loop.step(hosted.shard, .hindered(isHindered)) }
                }
            )
        }
    }

    private func announce(_ hindrance: HealthWatch.Hindrance?) {
        switch hindrance {
        case .cutOff(let peer):
            log.warning(
                "this node hands over its shards, because it lacks a link to a peer that others reach",
                metadata: ["peer": "\(map.name(of: peer) ?? "unknown")"]
            )
        case .slow(let milliseconds):
            log.warning(
                "this node hands over its shards, because its loops or its disk are far slower than its peers'",
                metadata: ["delay_ms": "\(milliseconds)"]
            )
        case nil: log.notice("this node is fit to lead again")
        }
    }
}
