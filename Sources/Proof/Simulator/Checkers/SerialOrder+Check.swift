// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

extension SerialOrder {
    /// Call this when every write that will ever take effect is in the log.
    package func check() -> Finding? {
        for number in calls.indices {
            if let text = brokenPromise(number) { return Finding(checker: .commitAtomicity, text: text) }
        }
        var order = Order(self)
        return order.contradiction().map { Finding(checker: .commitOrder, text: $0) }
    }

    private func brokenPromise(_ number: Int) -> String? {
        let call = calls[number]
        let written = call.steps.filter(\.leavesNumber).map(\.key)
        let missing = written.filter { keys[$0].places[number] == nil }
        let names = missing.map { keys[$0].name }.joined(separator: " and ")
        if !missing.isEmpty, missing.count < written.count { return "\(describe(number)) left out \(names)" }
        switch call.outcome {
        case .done where !missing.isEmpty && (call.steps.count > 1 || keys[missing[0]].isOrdered):
            return "\(describe(number)) was confirmed, and \(names) never had it"
        case .notDone where missing.count < written.count: return "\(describe(number)) was refused and took effect"
        default: return nil
        }
    }

    fileprivate func describe(_ number: Int) -> String {
        let steps = calls[number].steps.map {
            "\($0.change == .nothing ? "read" : "\($0.change)") \(keys[$0.key].name)"
        }
        return "call \(number) (\(steps.joined(separator: ", ")))"
    }
}

/// The graph's nodes are the calls, the flushes, the absences of keys, and the moments at which a call ended.
private struct Order {
    private let history: SerialOrder
    private var keys: [SerialOrder.Key]
    private var graph: PrecedenceGraph
    /// For each key, these nodes made its links.
    private var makers: [[Int]] = []

    init(_ history: SerialOrder) {
        self.history = history
        keys = history.keys
        graph = PrecedenceGraph(nodes: history.calls.count + history.flushes)
        for key in keys.indices {
            // The log need not show that the last value has expired.
            if keys[key].isMortal { keys[key].vanish(.absence) }
            var nodes: [Int] = []
            for link in keys[key].links {
                switch link.cause {
                case .call(let number): nodes.append(number)
                case .flush(let number): nodes.append(history.calls.count + number)
                case .absence, .possibleExpiry: nodes.append(graph.addNode())
                }
            }
            makers.append(nodes)
        }
    }

    mutating func contradiction() -> String? {
        // A removal stands for the absence that follows it, so removals come before the edges of others.
        for isRemoval in [true, false] {
            for (number, call) in history.calls.enumerated() {
                guard case .done(let seen) = call.outcome else { continue }
                for case (let step, let list?) in zip(call.steps, seen) where isRemoval == (step.change == .remove) {
                    guard let text = place(number, step, after: list) else { continue }
                    return "\(history.describe(number)) saw \(keys[step.key].name) = \(list), \(text)"
                }
            }
        }
        for key in keys.indices where keys[key].isOrdered {
            for (earlier, later) in zip(makers[key], makers[key].dropFirst()) { graph.add(earlier, before: later) }
        }
        for (number, call) in history.calls.enumerated() {
            if let earlier = call.predecessor { graph.add(earlier, before: number) }
        }
        addRealTime()
        guard let cycle = graph.cycle() else { return nil }
        let calls = cycle.filter { $0 < history.calls.count }.prefix(12).map(history.describe)
        return "each of these has to come before the next, and the last before the first: \(calls)"
    }

    /// Puts the call behind the state that it saw and before the next one, or says why that is impossible.
    private mutating func place(_ number: Int, _ step: SerialOrder.Step, after list: [Int]) -> String? {
        let key = keys[step.key]
        if step.leavesNumber {
            guard let place = key.places[number], key.list(at: place - 1) != list else { return nil }
            if case .possibleExpiry = key.links[place - 1].cause, key.list(at: place - 2) == list { return nil }
            return "and its write met \(key.list(at: place - 1))"
        }
        guard key.isOrdered else { return nil }
        let places = list.last.map { key.places[$0].map { [$0] } ?? [] } ?? absences(of: key, during: number)
        guard let earliest = places.first, let latest = places.last, key.list(at: earliest) == list else {
            return "which it cannot have had at that time"
        }
        graph.add(makers[step.key][earliest], before: number)
        guard latest + 1 < key.links.count else { return nil }
        if step.change == .remove, !list.isEmpty {
            guard case .absence = key.links[latest + 1].cause, makers[step.key][latest + 1] >= history.calls.count
            else { return "and did not remove it" }
            makers[step.key][latest + 1] = number
        }
        graph.add(number, before: makers[step.key][latest + 1])
        return nil
    }

    /// All absences look alike, so only the clock tells which of them a call may have seen.
    private func absences(of key: SerialOrder.Key, during number: Int) -> [Int] {
        let call = history.calls[number]
        return key.links.indices.filter { place in
            guard key.links[place].call == nil else { return false }
            let before = place > 0 ? key.links[place - 1].call : nil
            let after = place + 1 < key.links.count ? key.links[place + 1].call : nil
            return before.map { history.calls[$0].began < call.ended } ?? true
                && after.map { call.began < history.calls[$0].ended } ?? true
        }
    }

    /// A chain of moments takes the place of an edge for every pair of calls.
    private mutating func addRealTime() {
        var events = [Int?](repeating: nil, count: history.clock + 1)
        for (number, call) in history.calls.enumerated() {
            events[call.began] = number
            if call.ended < events.count { events[call.ended] = number }
        }
        var moment = graph.addNode()
        for case (let time, let number?) in events.enumerated() {
            if time == history.calls[number].began {
                graph.add(moment, before: number)
            } else {
                let next = graph.addNode()
                graph.add(moment, before: next)
                graph.add(number, before: next)
                moment = next
            }
        }
    }
}
