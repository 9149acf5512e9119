// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

/// Cuts a large transaction into pieces, shard after shard and in the order of the keys, and joins their answers.
struct TransactionPieces: Sendable {
    /// An operation of the last piece.
    private struct Origin: Sendable {
        let operation: Int
        /// Whether an earlier piece has had some of its members.
        let goesOn: Bool
    }

    private let size: EntrySize
    private let cutsSteps: Bool
    /// Whether a piece may say that it begins within an operation.
    private let marksParts: Bool
    /// The place of the next piece: its part, the key in that, the key's operation, and the member in that.
    private(set) var part = 0
    private var key = 0
    private var operation = 0
    private var member = 0
    private var number: UInt64 = 0
    /// The steps of the last piece, by their places in the transaction.
    private var sent: [(place: Int, origins: [Origin])] = []

    init(size: EntrySize, cutsSteps: Bool, marksParts: Bool = false) {
        self.marksParts = marksParts
        self.size = size
        self.cutsSteps = cutsSteps
    }

    /// - Parameter places: The steps of the present part.
    mutating func next(of steps: [TransactionStep], at places: [Int]) -> (steps: [TransactionStep], number: UInt64) {
        var piece: [TransactionStep] = []
        var taken = EntrySize()
        sent = []
        while key < places.count {
            let operations = steps[places[key]].operations
            let share = operation < operations.count ? operations[operation].part(from: member, within: size) : nil
            var head = sent.last?.place == places[key] ? nil : steps[places[key]]
            head?.operations = []
            if operation > 0 || member > 0 { head?.followEarlierPiece(withinOperation: marksParts && member > 0) }
            if let head { taken.add(head) }
            if let share { taken.add(share.operation) }
            // A home takes a key only with its first piece, so that one must show that the key is written.
            if !taken.fits(size), let last = piece.last, head != nil || cutsSteps && last.isWrite { break }
            if let head {
                piece.append(head)
                sent.append((places[key], []))
            }
            if let share {
                piece[piece.count - 1].operations.append(share.operation)
                sent[sent.count - 1].origins.append(Origin(operation: operation, goesOn: member > 0))
            }
            member = share?.next ?? 0
            if member == 0 { operation += 1 }
            guard operation >= operations.count else { continue }
            key += 1
            operation = 0
        }
        defer { number += 1 }
        return (piece, number)
    }

    func hasEnded(_ places: [Int]) -> Bool { key == places.count }

    mutating func beginNextPart() {
        part += 1
        key = 0
        number = 0
    }

    /// Adds the outcomes of the last piece. Returns false if an operation was refused in only some of its parts.
    func join(_ outcomes: [StepOutcome], to all: inout [StepOutcome], of steps: [TransactionStep]) -> Bool {
        guard outcomes.count == sent.count else { return false }
        for ((place, origins), outcome) in zip(sent, outcomes) {
            all[place].version = outcome.version
            for (origin, answer) in zip(origins, outcome.answers) {
                if !origin.goesOn {
                    all[place].answers.append(answer)
                } else if !steps[place].operations[origin.operation].join(
                    answer,
                    to: &all[place].answers[origin.operation]
                ) {
                    return false
                }
            }
        }
        return true
    }
}

extension TransactionStep {
    /// The step's first piece has had its condition and its events.
    fileprivate mutating func followEarlierPiece(withinOperation: Bool) {
        condition = .always
        if events != nil { events = [] }
        continuesCommand = withinOperation
    }
}

extension CacheOperation {
    fileprivate func part(from offset: Int, within size: EntrySize) -> (operation: CacheOperation, next: Int?) {
        switch self {
        case .collection(let whole):
            let part = whole.part(from: offset, maxMembers: size.members, maxBytes: size.bytes)
            return (.collection(part.operation), part.next)
        case .setCollection(let whole, let expiry) where whole.itemCount > size.members || whole.bytes > size.bytes:
            let slice = whole.slice(from: offset, maxMembers: size.members, maxBytes: size.bytes)
            let part: CacheOperation =
                offset == 0 ? .setCollection(slice, expiry: expiry) : .collection(.init(whole.type, .extend(slice)))
            return (part, offset + slice.itemCount < whole.itemCount ? offset + slice.itemCount : nil)
        default: return (self, nil)
        }
    }

    fileprivate func join(_ later: CacheAnswer, to sum: inout CacheAnswer) -> Bool {
        guard case .collection(let more, let hasChanged) = later else { return false }
        guard case .collection(let operation) = self else { return more == .done }
        guard case .collection(var answer, let isChange) = sum, operation.join(more, to: &answer) else { return false }
        sum = .collection(answer, isChange: isChange || hasChanged)
        return true
    }
}
