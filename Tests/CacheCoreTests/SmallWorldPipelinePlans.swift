// SPDX-License-Identifier: Apache-2.0
@testable import SynclineCacheCore

extension SmallWorldPlan {
    /// Several nodes write a key that nobody holds, with SETs in their short form.
    static let pipelined: [SmallWorldPlan] = [
        sharing(
            "pipelined SETs and a reader",
            [.init(0, [.read, .read]), .init(1, [.set("a")]), .init(2, [.set("b")])]
        ),
        sharing(
            "pipelined counting",
            [.init(0, [.increment()]), .init(1, [.increment(), .increment(), .read]), .init(2, [.set("5")])]
        ),
        sharing(
            "pipelined writes that may change nothing",
            [
                .init(0, [.delete()]), .init(1, [.set("a", .replicated, .absent), .read]),
                .init(2, [.set("b", .replicated, .equals(Array("0".utf8))), .set("c")]),
            ]
        ),
        sharing("pipelined SETs and a full log", [.init(1, [.set("a"), .read]), .init(2, [.set("b")])]) {
            $0.budget.refusals = 1
            $0.budget.requestorTicks = 1
        },
        sharing("pipelined SETs and a broken link", [.init(1, [.set("a"), .set("b")]), .init(2, [.set("c")])]) {
            $0.budget.breaks = 1
            $0.budget.requestorTicks = 1
        },
        sharing("pipelined SETs that are given up", [.init(1, [.set("a"), .set("b")]), .init(2, [.read])]) {
            $0.budget.timeouts = 1
            $0.budget.breaks = 1
        },
        sharing("pipelined writes and a takeover", [.init(1, [.set("1")]), .init(2, [.increment()])]) {
            $0.budget.takeovers = 1
        },
        sharing(
            "silent writes after pipelined ones",
            [
                .init(1, [.set("a", .volatile), .set("b", .volatile), .set("c", .volatile)]),
                .init(2, [.set("d"), .read]),
            ]
        ),
        sharing("pipelined SETs of values that expire", [.init(1, [.expiring("a"), .read]), .init(2, [.set("b")])]) {
            $0.budget.hours = 1
            $0.budget.homeTicks = 1
        },
    ]

    private static func sharing(
        _ name: String,
        _ clients: [Client],
        _ change: (inout SmallWorldPlan) -> Void = { _ in }
    ) -> SmallWorldPlan {
        SmallWorldPlan(name, clients) {
            $0.sharesEntries = true
            change(&$0)
        }
    }
}
