// SPDX-License-Identifier: Apache-2.0
import Foundation
import SynclineCacheCore
import SynclineSimulator
import SynclineTestSupport
import Testing

/// This says who calls what, and what may go wrong once.
struct CommitWorldPlan: CustomTestStringConvertible {
    struct Call {
        enum Kind {
            case read, transaction, script, heldScript
            /// A read that holds its keys after the first collects that differ.
            case hastyRead
        }

        /// Even clients use node 0 and odd ones node 1. Each makes its calls one after the other.
        let client: Int
        let kind: Kind
        let steps: [SerialOrder.Step]

        var node: Int { client % 2 }

        /// The keys are `a` and `b`, and a capital letter appends to its key.
        init(_ client: Int, _ kind: Kind, _ keys: String) {
            (self.client, self.kind) = (client, kind)
            steps = keys.map { SerialOrder.Step("aA".contains($0) ? 0 : 1, $0.isUppercase ? .append : .nothing) }
        }
    }

    struct Faults: Hashable {
        /// One of these actors may get a successor.
        var takeOvers: [Int] = []
        var timeOuts = 0
        /// Only node 0 crashes.
        var crashes = 0
    }

    let testDescription: String
    let calls: [Call]
    /// So many of the calls end before anything is explored.
    let prologue: Int
    let faults: Faults
    /// Without one of these rules, something in this world has to go wrong.
    let needs: [PlantedTransactionBug]
    var bug: PlantedTransactionBug?

    init(
        _ name: String,
        _ calls: [Call],
        prologue: Int = 0,
        _ faults: Faults = Faults(),
        needs: [PlantedTransactionBug] = []
    ) {
        (testDescription, self.calls, self.prologue) = (name, calls, prologue)
        (self.faults, self.needs) = (faults, needs)
    }

    private static let cached = [Call(1, .read, "ab"), Call(0, .transaction, "AB")]

    static let usual: [CommitWorldPlan] = [
        .init(
            "a reader with lines",
            cached + [Call(1, .read, "a"), Call(1, .read, "b")],
            prologue: 1,
            needs: [.preparedBeforeAcks]
        ),
        .init(
            "the decider's key is read last",
            cached + [Call(1, .read, "b"), Call(1, .read, "a")],
            prologue: 1,
            needs: [.decideBeforeAcks]
        ),
        .init("a snapshot", [Call(0, .transaction, "AB"), Call(1, .read, "ab")], needs: [.collectOnce]),
        .init("crossed commits", [Call(0, .transaction, "AB"), Call(1, .transaction, "BA")], needs: [.preparesWait]),
        .init(
            "each reads what the other writes",
            [Call(0, .transaction, "Ab"), Call(1, .transaction, "Ba")],
            needs: [.readsNotHeld]
        ),
        .init(
            "an owner has not heard that its write is done",
            Array(repeating: Call(1, .transaction, "B"), count: 3) + [
                Call(0, .transaction, "Ab"), Call(3, .read, "b"),
            ],
            prologue: 2
        ),
        .init("a script and a write", [Call(0, .script, "Ab"), Call(1, .transaction, "B")]),
        .init("a hold ends early", [Call(0, .heldScript, "AB"), Call(1, .transaction, "A")], Faults(timeOuts: 1)),
        .init(
            "the prepared key gets a new home",
            [Call(0, .transaction, "AB"), Call(1, .transaction, "B")],
            Faults(takeOvers: [3]),
            needs: [.unheldAfterReign]
        ),
        .init(
            "the decider gets a new home",
            [Call(0, .transaction, "AB")],
            Faults(takeOvers: [2], timeOuts: 1),
            needs: [.forgetEarly]
        ),
        .init(
            "one shard's commit gets a new home",
            [Call(0, .heldScript, "A"), Call(1, .transaction, "A")],
            Faults(takeOvers: [2])
        ),
        .init(
            "the coordinator dies",
            [Call(0, .transaction, "AB"), Call(1, .read, "b")],
            Faults(timeOuts: 1, crashes: 1),
            needs: [.presumedCommit]
        ),
    ]

    /// The first write makes two collects differ, and the second meets the shared holds.
    static let readers: [CommitWorldPlan] = [
        .init(
            "a reader of busy keys",
            [Call(0, .transaction, "AB"), Call(0, .heldScript, "AB"), Call(1, .hastyRead, "ab")],
            needs: [.quietKeysUnchecked, .readersWait]
        )
    ]

    static let large: [CommitWorldPlan] = [
        .init(
            "crossed commits and a new home",
            [Call(0, .transaction, "AB"), Call(1, .transaction, "BA")],
            Faults(takeOvers: [2, 3])
        ),
        .init(
            "everything befalls one commit",
            cached + [Call(1, .read, "b")],
            prologue: 1,
            Faults(takeOvers: [2, 3], timeOuts: 1, crashes: 1)
        ),
    ]
}

/// Two nodes commit two keys of two shards with the real machines, in every order of events.
@Suite("Small worlds of commits", .tags(.deep), .tiered)
struct TransactionSmallWorldTests {
    private static let isLong = ProcessInfo.processInfo.environment["SYNCLINE_EXHAUSTIVE"] == "1"

    @Test(
        "commits are whole, have one order and end",
        arguments: CommitWorldPlan.usual + (isLong ? CommitWorldPlan.large : [])
    )
    func isSerializable(_ plan: CommitWorldPlan) throws {
        let world = TransactionWorld(plan)
        if let wrong = try world.explore() { Issue.record("\(wrong)") }
        #expect(world.ends > 1, "only \(world.states) states")
    }

    @Test("reads under shared holds are of one moment, and end", arguments: CommitWorldPlan.readers)
    func sharesHolds(_ plan: CommitWorldPlan) throws { try isSerializable(plan) }

    @Test(
        "without a rule they go wrong",
        arguments: (CommitWorldPlan.usual + CommitWorldPlan.readers).flatMap(\.needs)
    )
    func isNeeded(_ bug: PlantedTransactionBug) throws {
        var plan = try #require((CommitWorldPlan.usual + CommitWorldPlan.readers).first { $0.needs.contains(bug) })
        plan.bug = bug
        #expect(try TransactionWorld(plan).explore() != nil)
    }
}
