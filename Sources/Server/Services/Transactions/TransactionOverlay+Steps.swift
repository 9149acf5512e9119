// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives

/// What a transaction sends to the homes of its keys, with its keyspace events.
extension TransactionOverlay {
    var steps: [TransactionStep] {
        var named: [CacheKey: [ChangeCauses]] = [:]
        for event in allEvents ?? [] { named[event.key, default: []].append(event.causes) }
        return lines.compactMap { line in
            var step = TransactionStep(line.key, line.operations)
            if line.forwarded == nil, !line.hasUnknownEvents, !named.isEmpty { step.events = named[line.key] }
            guard line.isSeen, let base = line.base else { return step.operations.isEmpty ? nil : step }
            step.condition = base.value == nil ? .absent : .version(base.version)
            return step
        }
    }

    /// They are nil if nobody wants them.
    var allEvents: [ChangedKey]? {
        events.isOn ? events.events(changing: lines.filter(\.draft.isChanged).map(\.key)) : nil
    }

    /// A stub's answer does not show all that a command does to a stream, so the home has to name those events.
    mutating func noteEvents(
        of inner: CollectionOperation,
        answered answer: CacheAnswer,
        at place: Int,
        leavesKey: Bool
    ) {
        let operation = CacheOperation.collection(inner)
        if inner.type == .stream { lines[place].hasUnknownEvents = true }
        if case .collection(_, isChange: true) = answer {
            events.note(ChangeCauses(of: operation, leavesKey: leavesKey), of: lines[place].key)
        } else if let idle = ChangeCauses(ofIdle: operation, answer: answer, hasKey: leavesKey) {
            events.note(idle, of: lines[place].key)
        }
    }
}
