// SPDX-License-Identifier: Apache-2.0

/// Says what has to come before what. One order satisfies all edges exactly if they form no cycle.
struct PrecedenceGraph {
    private var successors: [[Int]]

    init(nodes: Int) { successors = Array(repeating: [], count: nodes) }

    mutating func addNode() -> Int {
        successors.append([])
        return successors.count - 1
    }

    mutating func add(_ earlier: Int, before later: Int) {
        if earlier != later { successors[earlier].append(later) }
    }

    /// Returns the nodes of a cycle in their order. The search keeps its own stack, because a history is long.
    func cycle() -> [Int]? {
        enum Mark { case new, open, closed }
        var marks = Array(repeating: Mark.new, count: successors.count)
        for root in successors.indices where marks[root] == .new {
            var path = [(node: root, next: 0)]
            marks[root] = .open
            while let (node, next) = path.popLast() {
                guard next < successors[node].count else {
                    marks[node] = .closed
                    continue
                }
                path.append((node, next + 1))
                let successor = successors[node][next]
                if marks[successor] == .open { return shortestCycle(through: successor) }
                guard marks[successor] == .new else { continue }
                marks[successor] = .open
                path.append((successor, 0))
            }
        }
        return nil
    }

    /// The first cycle that a search meets may run through most of a history, and a short one explains more.
    private func shortestCycle(through first: Int) -> [Int] {
        var parents = Array(repeating: -1, count: successors.count)
        var (queue, head) = ([first], 0)
        while parents[first] < 0 {
            for successor in successors[queue[head]] where parents[successor] < 0 {
                parents[successor] = queue[head]
                queue.append(successor)
            }
            head += 1
        }
        return sequence(first: parents[first]) { $0 == first ? nil : parents[$0] }.reversed()
    }
}
