// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The reads or the claim of one command of a consumer group. One that is too large for an operation goes in parts.
struct GroupRead: Sendable {
    private let operations: [CollectionOperation]
    /// One for each key that is done.
    private(set) var answers: [CollectionAnswer] = []
    /// What is left of the next key's action, and what its parts have returned.
    private var rest: GroupAction?
    private var entries = Members(layout: .timed)
    private var partEntries = GroupAction.deliveredEntries

    init(_ operations: [CollectionOperation]) { self.operations = operations }

    var isDone: Bool { answers.count == operations.count }
    var bytes: Int { answers.reduce(entries.bytes) { $0 + $1.bytes } }

    /// Goes on until it is done, or has carried out one part.
    mutating func advance(on keys: inout some CollectionKeys, limits: CollectionLimits) throws(CollectionRefusal) {
        while !isDone, rest == nil {
            let operation = operations[answers.count]
            do { answers.append(try keys.ask(operation, at: answers.count)) } catch {
                guard error.needsProgram, case .group(_, let action) = operation.action else { throw error }
                rest = action
            }
        }
        guard let action = rest, case .group(let name, _) = operations[answers.count].action else { return }
        let part = CollectionOperation(.stream, .group(name, action.prefix(partEntries)), options: .current)
        let found: Members
        do {
            found = if case .members(let members) = try keys.ask(part, at: answers.count) { members } else { .empty }
        } catch {
            guard error.needsProgram, partEntries > 1 else { throw error }
            return partEntries = max(1, partEntries / 8)
        }
        entries.append(found)
        guard bytes <= limits.readBytes else { throw .readTooLong }
        rest = action.dropping(partEntries, answeredBy: found)
        if rest == nil { answers.append(.members(exchange(&entries, with: Members(layout: .timed)))) }
    }
}

extension GroupAction {
    fileprivate func prefix(_ most: Int) -> GroupAction {
        switch self {
        case .deliver(let consumer, let count, let awaitsAck):
            .deliver(to: consumer, count: min(count, most), awaitsAck: awaitsAck)
        case .redeliver(let consumer, let id, let count): .redeliver(to: consumer, after: id, count: min(count, most))
        case .claim(let ids, let claim): .claim(Array(ids.prefix(most)), claim)
        default: self
        }
    }

    /// Returns what follows its `prefix`, or nil if that was all.
    fileprivate func dropping(_ most: Int, answeredBy found: Members) -> GroupAction? {
        switch self {
        case .deliver(let consumer, let count, let awaitsAck) where found.count == most && count > most:
            .deliver(to: consumer, count: count - most, awaitsAck: awaitsAck)
        case .redeliver(let consumer, _, let count) where found.count == most && count > most:
            .redeliver(
                to: consumer,
                after: found.items.withItem(at: most - 1, StreamID.init(bytes:)),
                count: count - most
            )
        case .claim(let ids, let claim) where ids.count > most: .claim(Array(ids.dropFirst(most)), claim)
        default: nil
        }
    }
}
