// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePrimitives

/// What a transaction sends to the homes of its keys, with its keyspace events.
extension TransactionOverlay {
    var steps: [TransactionStep] {
        var steps = lines.map { line in
            guard line.isSeen, let base = line.base else { return TransactionStep(line.key, line.operations) }
            return TransactionStep(line.key, if: base.value == nil ? .absent : .version(base.version), line.operations)
        }
        if let events = allEvents, !events.isEmpty { name(events, in: &steps) }
        steps.removeAll { $0.operations.isEmpty && $0.condition == .always }
        return steps
    }

    /// Gives each line's step its events, unless they are just what the home makes of its only operation.
    private func name(_ events: [ChangedKey], in steps: inout [TransactionStep]) {
        var implied = [ChangeCauses?](repeating: nil, count: steps.count)
        for event in events {
            guard let place = places[event.key], lines[place].forwarded == nil, !lines[place].hasUnknownEvents else {
                continue
            }
            if steps[place].events != nil {
                steps[place].events?.append(event.causes)
            } else if let first = implied[place] {
                steps[place].events = [first, event.causes]
            } else if steps[place].operations.count == 1, steps[place].operations[0].surelyGives(event.causes) {
                implied[place] = event.causes
            } else {
                steps[place].events = [event.causes]
            }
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

extension CacheOperation {
    fileprivate func surelyGives(_ causes: ChangeCauses) -> Bool {
        if case .set = self { causes == ChangeCauses(of: self, leavesKey: true) } else { false }
    }
}
