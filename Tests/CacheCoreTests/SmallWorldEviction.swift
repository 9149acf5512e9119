// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

@testable import SynclineCacheCore

/// Evictions from the store, and a node that subscribes to changes.
extension SmallWorld {
    mutating func squeeze(_ home: Int) {
        budget.squeezes -= 1
        onHome(home) { machine, usual, effects in
            let full = HomeContext(
                store: usual.store,
                now: usual.now,
                stamp: usual.stamp,
                maxBytes: 0
            )
            machine.evictIfDue(full, &effects)
        }
    }

    mutating func subscribe() {
        budget.subscriptions -= 1
        onNode(2) { machine, now, effects in
            machine.subscriber.want([[]])
            if machine.home != nil { machine.subscriber.tick(now, every: .zero, &effects) }
        }
    }

    /// Returns the keys that a replica would tell its home of. FLUSHALL is told by its new epoch.
    mutating func changes(at home: Int, _ next: WorldReplica, _ entry: LogEntry) -> [CacheKey] {
        guard homes[home].box.home.wantsChanges, entry.proposal.command != .removeAll(.zero),
            next.state.current(Self.key) != homes[home].replica.state.current(Self.key)
        else { return [] }
        if isLeader(home) { owesReport = homes[home].box.home.epoch }
        return [Self.key]
    }

    /// A report promises what an answer does: from now on, no node gives an older value.
    mutating func reported(by home: Int) {
        if isLeader(home) { owesReport = nil }
        history.finished = max(history.finished, homes[home].replica.state.current(Self.key)?.version ?? .zero)
    }
}

extension SmallWorldPlan {
    private static let persisting: [ClientOperation] = [
        .expiring("a", .volatile), .expiring("b", .volatile), .set("c", .volatile),
    ]
    private static let twoCalls: [SmallWorldEvent] = [.start(client: 0), .start(client: 0)]

    static let evicting: [SmallWorldPlan] = [
        squeezed(
            "an eviction among readers and writers",
            [.init(1, [.read, .increment()]), .init(2, [.read, .read])]
        ),
        squeezed("an eviction, pipelined SETs and a full log", [.init(1, [.set("a"), .read]), .init(2, [.set("b")])]) {
            ($0.sharesEntries, $0.budget.refusals) = (true, 1)
        },
        squeezed("a silent owner makes a victim persistent", [.init(1, persisting), .init(2, [.read])]) {
            ($0.policy, $0.prologue) = (.volatileTTL, twoCalls)
            ($0.budget.squeezes, $0.budget.flushes, $0.budget.refusals) = (2, 1, 1)
        },
        squeezed("an eviction and a takeover", [.init(1, persisting + [.read])]) {
            ($0.policy, $0.prologue, $0.budget.takeovers) = (.volatileTTL, twoCalls, 1)
        },
        squeezed("a node has another policy", [.init(1, [.read])]) { ($0.dissenter, $0.budget.takeovers) = (2, 1) },
    ]

    static let subscribed: [SmallWorldPlan] = [
        SmallWorldPlan(
            "a subscriber comes among readers and writers",
            [.init(1, [.read, .set("a")]), .init(0, [.read])]
        ) {
            $0.budget.subscriptions = 1
        },
        SmallWorldPlan(
            "a subscriber comes to a silent owner",
            [.init(1, persisting + [.set("d"), .set("e", .volatile)]), .init(0, [.read])]
        ) {
            ($0.prologue, $0.budget.subscriptions, $0.budget.flushes) = (twoCalls, 1, 1)
        },
        squeezed("a subscriber hears of an eviction", [.init(1, [.read, .set("a", .volatile)]), .init(2, [.read])]) {
            $0.prologue = [.subscribe]
        },
    ]

    private static func squeezed(
        _ name: String,
        _ clients: [Client],
        _ change: (inout SmallWorldPlan) -> Void = { _ in }
    ) -> SmallWorldPlan {
        SmallWorldPlan(name, clients) {
            ($0.policy, $0.budget.squeezes) = (.allKeysLRU, 1)
            change(&$0)
        }
    }
}
