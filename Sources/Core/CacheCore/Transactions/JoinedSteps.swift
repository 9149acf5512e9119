// SPDX-License-Identifier: Apache-2.0

/// The steps of transactions without conditions, joined key by key in the order of the transactions.
package struct JoinedSteps: Sendable {
    package private(set) var steps: [TransactionStep] = []
    package private(set) var bytes = 0
    private var places = KeyIndex()

    /// The positions of one transaction's operations.
    package struct Share: Sendable {
        fileprivate let ranges: [(step: Int, operations: Range<Int>)]

        #if PLANTED_BUGS
            package var movedToFront: Share { Share(ranges: ranges.map { ($0.step, 0..<$0.operations.count) }) }
        #endif

        /// Returns the transaction's own outcomes, given those of the joined steps.
        package func outcomes(of all: [StepOutcome]) -> [StepOutcome] {
            ranges.map { StepOutcome(Array(all[$0.step].answers[$0.operations]), all[$0.step].version) }
        }
    }

    package init() {}

    /// Returns whether the steps may remove a key that an earlier one has created, which its watchers would miss.
    package func mayUndoCreation(_ later: [TransactionStep]) -> Bool {
        later.contains { step in
            guard step.operations.contains(where: \.removes), let place = places[step.key] else { return false }
            return !steps[place].operations.allSatisfy(\.removes)
        }
    }

    package mutating func append(_ later: [TransactionStep]) -> Share {
        let ranges = later.map { step in
            let place = places.insert(step.key)
            if place == steps.count { steps.append(TransactionStep(step.key)) }
            let first = steps[place].operations.count
            steps[place].operations += step.operations
            bytes += step.bytes
            return (step: place, operations: first..<first + step.operations.count)
        }
        return Share(ranges: ranges)
    }
}

extension CacheOperation {
    fileprivate var removes: Bool {
        switch self {
        case .remove: true
        case .set(_, .after(let milliseconds), _, _), .expire(.after(let milliseconds), _, _): milliseconds <= 0
        default: false
        }
    }
}
