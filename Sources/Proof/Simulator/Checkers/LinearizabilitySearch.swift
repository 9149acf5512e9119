// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// The search for an order of the operations on one key.
///
/// A *lost* change is one of unknown outcome. An outage leaves dozens, whose subsets are too many to try. But if there
/// is any order, there is one that uses a lost change only where the next step depends on it.
struct LinearizabilitySearch {
    enum Result {
        case order([Int])
        /// There is none; the longest that was found.
        case none(best: [Int])
        case tooLarge
    }

    /// An operation, and a state that it can lead to.
    private struct Move {
        let operation: Int
        let state: Int
    }

    /// A step that was taken, and what is needed to take it back.
    private struct Step {
        let operation: Int
        let stateBefore: Int
        let latestBefore: UInt64
        /// The other moves from there.
        let untried: ArraySlice<Move>
    }

    /// What has been reached: a set of done operations, as 128 bits of sums over its members, and a state.
    private struct Configuration: Hashable {
        var low: UInt64 = 0
        var high: UInt64 = 0
        var state: Int = 0
    }

    private let operations: [CacheHistoryOperation]
    private let limit: Int
    private var states: LinearizabilityStates
    /// For a lost change, the equal one that was called last before it and can do all that it can.
    private var twins: [Int?]

    // Calls and returns of the operations that are not done yet, by time, in a doubly linked list. Node `i` is the call
    // of operation `i`, node `count + i` its return; the last node is both ends.
    private var next: [Int]
    private var previous: [Int]
    private let ends: Int

    private var steps: [Step] = []
    private var best: [Int] = []
    private var configuration = Configuration()
    private var seen = LookupTable<Configuration, Bool>()
    /// When the last of the done operations was called: no further one can take effect before.
    private var latest: UInt64 = 0
    /// Operations that must have a place.
    private var owed: Int

    init(_ operations: [CacheHistoryOperation], slack: UInt64, limit: Int) {
        self.operations = operations
        self.limit = limit
        states = LinearizabilityStates(operations, slack: slack)
        owed = operations.count { $0.returnedAt != nil }
        ends = 2 * operations.count
        next = Array(repeating: ends, count: ends + 1)
        previous = next
        var nodes: [(time: UInt64, isReturn: Int, node: Int)] = []
        twins = Array(repeating: nil, count: operations.count)
        for (index, operation) in operations.enumerated() {
            // A read that nobody saw the result of explains nothing.
            if operation.returnedAt == nil, operation.action == .read { continue }
            nodes.append((operation.invokedAt, 0, index))
            if let returnedAt = operation.returnedAt { nodes.append((returnedAt, 1, operations.count + index)) }
        }
        // Calls before returns of the same moment: what only touches is concurrent.
        nodes.sort { $0 < $1 }
        var last = ends
        for (_, _, node) in nodes {
            next[last] = node
            previous[node] = last
            last = node
        }
        next[last] = ends
        previous[ends] = last
        let lost = nodes.map(\.node).filter { $0 < operations.count && isLost($0) }
        for (place, index) in lost.enumerated() {
            let own = operations[index]
            twins[index] = lost[..<place].last { earlier in
                let other = operations[earlier]
                return other.action == own.action && other.outcome == own.outcome && other.version == own.version
            }
        }
    }

    mutating func run() -> Result {
        var untried = moves()[...]
        while owed > 0 {
            guard let move = untried.popFirst() else {
                if steps.count > best.count { best = order }
                guard let step = takeBack() else { return .none(best: best) }
                untried = step.untried
                continue
            }
            guard take(move, leaving: untried) else { continue }
            guard seen.count <= limit else { return .tooLarge }
            untried = moves()[...]
        }
        return .order(order)
    }

    private var order: [Int] { steps.map(\.operation) }

    private func isLost(_ index: Int) -> Bool { operations[index].returnedAt == nil }

    /// Returns what may come next, with the lost changes last.
    private mutating func moves() -> [Move] {
        let called = Array(sequence(first: next[ends]) { [next] in next[$0] }.prefix { $0 < operations.count })
        let lost = called.filter { isLost($0) && twins[$0].map(called.contains) != true }
        var moves: [Move] = []
        // Versions only suggest what to try first, which spares a busy key most wrong turns.
        let answered = called.filter { !isLost($0) }
            .sorted { operations[$0].version ?? .zero < operations[$1].version ?? .zero }
        for index in answered + lost {
            for state in choices(index) {
                let move = Move(operation: index, state: state)
                // A read that fits now gains nothing by coming later.
                if state == configuration.state, operations[index].action == .read, !states.hasExpiry { return [move] }
                moves.append(move)
            }
        }
        return moves
    }

    /// Returns the states that the operation can lead to, unless it could without the lost changes right before it.
    private mutating func choices(_ index: Int) -> [Int] {
        var choices = successors(of: configuration.state, by: index, latest: latest)
        for step in steps.reversed() {
            guard isLost(step.operation), !choices.isEmpty else { break }
            let without = successors(of: step.stateBefore, by: index, latest: step.latestBefore)
            choices.removeAll { without.contains($0) || (isLost(index) && $0 == step.stateBefore) }
        }
        return choices
    }

    private mutating func successors(of state: Int, by index: Int, latest: UInt64) -> [Int] {
        states.successors(
            of: state,
            by: index,
            notBefore: max(latest, operations[index].invokedAt),
            notAfter: states.hasExpiry ? earliestReturn : .max
        )
    }

    /// What is done next takes effect before any operation returns that is not done.
    private var earliestReturn: UInt64 {
        var node = next[ends]
        while node < operations.count { node = next[node] }
        return node == ends ? .max : operations[node - operations.count].returnedAt ?? .max
    }

    /// Returns false if the search has been to that state with the same operations done.
    private mutating func take(_ move: Move, leaving untried: ArraySlice<Move>) -> Bool {
        var reached = configuration
        // Sums of well-mixed words: the set is the same exactly if they are, but for one chance in 2^128.
        reached.low &+= StableHash.mix(UInt64(move.operation) &+ 0x517c_c1b7)
        reached.high &+= StableHash.mix(StableHash.mix(UInt64(move.operation)) &+ 0x2722_0a95)
        reached.state = move.state
        guard seen[reached] == nil else { return false }
        seen[reached] = true
        steps.append(
            Step(operation: move.operation, stateBefore: configuration.state, latestBefore: latest, untried: untried)
        )
        configuration = reached
        latest = max(latest, operations[move.operation].invokedAt)
        unlink(move.operation)
        if !isLost(move.operation) {
            unlink(operations.count + move.operation)
            owed -= 1
        }
        return true
    }

    private mutating func takeBack() -> Step? {
        guard let step = steps.popLast() else { return nil }
        // In the opposite order to that of `take`, or the neighbours would not fit.
        if !isLost(step.operation) {
            owed += 1
            relink(operations.count + step.operation)
        }
        relink(step.operation)
        configuration.low &-= StableHash.mix(UInt64(step.operation) &+ 0x517c_c1b7)
        configuration.high &-= StableHash.mix(StableHash.mix(UInt64(step.operation)) &+ 0x2722_0a95)
        configuration.state = step.stateBefore
        latest = step.latestBefore
        return step
    }

    private mutating func unlink(_ node: Int) {
        next[previous[node]] = next[node]
        previous[next[node]] = previous[node]
    }

    private mutating func relink(_ node: Int) {
        next[previous[node]] = node
        previous[next[node]] = node
    }
}
