// SPDX-License-Identifier: Apache-2.0
import CacheCore

/// Carries out changes on an opened value and sums them up as one conditional write, so that a busy key does not need a
/// commit for each of them.
struct SealedRound {
    static let maxChanges = 256
    /// Each change may copy the whole value, so the round takes no further one after this many bytes.
    static let maxBytes = 1 << 20

    private let stored: CacheRead
    private let needsReseal: Bool
    /// Its clock stands at zero.
    private var current: CacheCurrent
    /// Only the home knows the exact moment of expiry, so it is told the change and not the result.
    private var expiry = ExpiryChange.keep
    private var answers: [CacheAnswer] = []
    private var lastChange: Int?
    private var bytes = 0

    init(_ stored: CacheRead, opened: [UInt8]?, needsReseal: Bool) {
        self.stored = stored
        self.needsReseal = needsReseal
        let end = opened == nil ? nil : stored.remaining.map { max(1, $0) }
        current = CacheCurrent(value: opened, version: stored.version, expiresAt: end ?? 0)
    }

    var count: Int { answers.count }

    /// Returns false if the change has to wait for the end of this round.
    mutating func take(_ change: SealedChange) -> Bool {
        guard count < Self.maxChanges, bytes < Self.maxBytes else { return false }
        switch change {
        case .blind: return false
        case .informed(let operation):
            switch operation {
            case .set(_, _, .version, _), .remove(.version, _):
                // A changed value has no version until the home gives it one.
                guard lastChange == nil else { return false }
            default: break
            }
            carryOut(operation)
        case .reseal:
            guard needsReseal, let value = current.value else {
                answers.append(.notDone)
                break
            }
            carryOut(.set(value: value, expiry: .keep, condition: .always, wantsOld: false))
        }
        bytes += current.value?.count ?? 0
        return true
    }

    private mutating func carryOut(_ operation: CacheOperation) {
        let change = operation.evaluate(current, now: 0)
        switch change.effect {
        case .none: return answers.append(change.answer)
        case .remove: (current.value, current.expiresAt, expiry) = (nil, 0, .never)
        case .store(let value, let end):
            guard value.count <= CountedSealer.valueBytes else { return answers.append(.refused(.tooLong)) }
            (current.value, current.expiresAt) = (value, end)
            switch operation {
            case .set(_, let new, _, _), .expire(let new, _, _): if new != .keep { expiry = new }
            case .remove, .add, .addDecimal, .append, .setRange: break
            }
        }
        lastChange = count
        answers.append(change.answer)
    }

    /// Returns what to ask of the home, not yet sealed, and how it answers if the key is still as it was read. Returns
    /// nil if the read has settled everything.
    func commit(isGuarded: Bool) -> (operation: CacheOperation, success: CacheAnswer)? {
        let condition: CacheCondition = stored.value == nil ? .absent : .version(stored.version)
        if lastChange != nil, let value = current.value {
            return (.set(value: value, expiry: expiry, condition: condition, wantsOld: false), .done)
        }
        if lastChange != nil, stored.value != nil { return (.remove(condition: condition, wantsOld: false), .count(1)) }
        guard isGuarded else { return nil }
        // A write that changes nothing still has its token checked, and still fences off older tokens.
        return (.expire(.keep, condition: .always, wantsValue: true), .value(stored.value, wasApplied: false))
    }

    /// A value that the same round replaced is reported with the outdated version that the round began with. The new
    /// version would let its client overwrite changes that it has not seen.
    func results(_ version: CacheVersion) -> [CacheWriteResult] {
        answers.enumerated().map { .answered($1, version: $0 < (lastChange ?? 0) ? stored.version : version) }
    }
}
