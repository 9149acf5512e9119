// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Checks that calls over several keys are atomic and strictly serializable.
///
/// Every write appends the number of its call to a list, so a value names all writes that made it, in their order. The
/// order of the calls then needs no search (Kingsbury and Alvaro, "Elle", VLDB 2020). This file follows the values in
/// the log, and `SerialOrder+Check.swift` compares them with what the callers were told.
package struct SerialOrder {
    package enum Change: Sendable {
        case nothing, append
        /// The list begins anew with the call's number.
        case replace
        /// Only mortal keys are removed.
        case remove
    }

    package struct Step: Sendable {
        package let key: Int
        package let change: Change

        package init(_ key: Int, _ change: Change) { (self.key, self.change) = (key, change) }

        var leavesNumber: Bool { change == .append || change == .replace }
    }

    package enum Outcome: Sendable {
        /// For each step, the caller saw this list before the change. It is empty for an absent key, and nil if the
        /// caller did not look.
        case done(seen: [[Int]?])
        case notDone, unknown
    }

    package struct Finding: Sendable {
        package let checker: CheckerName
        package let text: String
    }

    struct Call {
        let steps: [Step]
        let began: Int
        /// A call without a definite answer never ends, because it may take effect at any time.
        var ended = Int.max
        var outcome = Outcome.unknown
        /// The call before it in its connection's pipeline.
        var predecessor: Int?
    }

    /// One state that a key has had.
    struct Link {
        enum Cause {
            case call(Int)
            /// The key is absent at first, or after an expiry or a removal.
            case absence
            /// A mortal value may have expired just before it was replaced, which the log would not show.
            case possibleExpiry
            case flush(Int)
        }

        var cause: Cause
        /// The list of this state consists of the links from here on.
        let first: Int

        var call: Int? {
            if case .call(let number) = cause { number } else { nil }
        }
    }

    struct Key {
        let name: String
        let isMortal: Bool
        var isOrdered = true
        var links = [Link(cause: .absence, first: 1)]
        var places = LookupTable<Int, Int>()

        func list(at place: Int) -> [Int] { links[links[place].first..<(place + 1)].compactMap(\.call) }

        mutating func vanish(_ cause: Link.Cause) {
            if links[links.count - 1].call != nil { links.append(Link(cause: cause, first: links.count + 1)) }
        }
    }

    private(set) var keys: [Key] = []
    private(set) var calls: [Call] = []
    private(set) var flushes = 0
    /// Counts beginnings and ends, which are reported in the order of real time.
    private(set) var clock = 0

    package init() {}

    package static func value(_ list: [Int]) -> [UInt8] { list.flatMap { Array("\($0),".utf8) } }

    /// Bytes that no call has written become numbers that no call has.
    package static func list(_ value: [UInt8]?) -> [Int] {
        var (list, number): ([Int], Int) = ([], 0)
        for byte in value ?? [] {
            if byte == UInt8(ascii: ",") {
                list.append(number)
                number = 0
            } else {
                number = number &* 10 &+ Int(byte &- UInt8(ascii: "0"))
            }
        }
        return value == nil || value?.last == UInt8(ascii: ",") ? list : list + [-1]
    }

    /// A mortal key may expire or be removed.
    package mutating func addKey(_ name: String, isMortal: Bool = false) {
        keys.append(Key(name: name, isMortal: isMortal))
    }

    /// The key may have lost writes that were not logged, so reads and single writes of it promise nothing. Calls over
    /// several keys are always logged and still have to be whole.
    package mutating func giveUpOrder(of key: Int) { keys[key].isOrdered = false }

    // MARK: Calls

    /// Returns the number that the call writes.
    package mutating func begin(_ steps: [Step]) -> Int {
        clock += 1
        calls.append(Call(steps: steps, began: clock))
        return calls.count - 1
    }

    package mutating func end(_ call: Int, _ outcome: Outcome) {
        clock += 1
        calls[call].outcome = outcome
        if case .done = outcome { calls[call].ended = clock }
    }

    /// A connection's calls take effect in their order, whatever their keys, although they are under way together.
    package mutating func follows(_ call: Int, after earlier: Int) { calls[call].predecessor = earlier }

    // MARK: The log

    /// A flush or an eviction has removed these keys of one shard at one moment.
    package mutating func flushed(_ removed: [Int]) {
        for key in removed { keys[key].vanish(.flush(flushes)) }
        flushes += 1
    }

    /// The flushes from this one on were parts of one, and so have one moment.
    mutating func joinFlushes(from first: Int) {
        for key in keys.indices {
            for place in keys[key].links.indices {
                guard case .flush(let number) = keys[key].links[place].cause, number > first else { continue }
                keys[key].links[place].cause = .flush(first)
            }
        }
    }

    /// The log has this list under the key. It has to be told of every change.
    package mutating func stored(_ list: [Int], under key: Int) -> Finding? {
        let (name, last) = (keys[key].name, keys[key].links.count - 1)
        let old = keys[key].list(at: last)
        var first = keys[key].links[last].first
        let isLonger = list.starts(with: old)
        if !isLonger {
            let isReplaced = list.first.flatMap { change(of: key, by: $0) } == .replace
            if keys[key].isMortal {
                keys[key].vanish(isReplaced ? .possibleExpiry : .absence)
            } else if !isReplaced {
                return Finding(checker: .commitAtomicity, text: "\(name) was \(old) and is \(list): a write is lost")
            }
            first = keys[key].links.count
        }
        for number in list.dropFirst(isLonger ? old.count : 0) {
            guard keys[key].places[number] == nil else {
                return Finding(checker: .exactlyOnce, text: "call \(number) has changed \(name) twice: \(list)")
            }
            let change = change(of: key, by: number)
            guard change == .append || change == .replace && first == keys[key].links.count else {
                return Finding(checker: .commitAtomicity, text: "call \(number) did not ask for \(name) = \(list)")
            }
            keys[key].places[number] = keys[key].links.count
            keys[key].links.append(Link(cause: .call(number), first: first))
        }
        return nil
    }

    private func change(of key: Int, by call: Int) -> Change? {
        calls.indices.contains(call) ? calls[call].steps.first { $0.key == key }?.change : nil
    }
}
