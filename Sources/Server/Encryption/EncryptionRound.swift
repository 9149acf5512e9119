// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePorts

/// Carries out changes on a decrypted value and sums them up as one conditional write, so that a busy key does not need
/// a commit for each of them.
struct EncryptionRound {
    static let maxChanges = 256
    /// Each change may copy the whole value, so the round takes no further one after this many bytes.
    static let maxBytes = 1 << 20

    private let stored: CacheRead
    private let needsReseal: Bool
    private let today: UInt64
    private var draft: KeyDraft
    private var answers: [CacheAnswer] = []
    private var lastChange: Int?
    private var bytes = 0
    private(set) var events: [ChangeCauses] = []

    init(_ stored: CacheRead, opened: [UInt8]?, needsReseal: Bool, today: UInt64) {
        self.today = today
        self.stored = stored
        self.needsReseal = needsReseal
        draft = KeyDraft(
            value: opened,
            version: stored.version,
            remaining: stored.remaining,
            collection: stored.collection
        )
    }

    var count: Int { answers.count }

    /// Returns false if the change has to wait for the end of this round.
    mutating func take(_ change: EncryptedChange) -> Bool {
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
        case .reseal where stored.collection != nil: answers.append(.refused(.wrongType))
        case .reseal:
            guard needsReseal, let value = draft.current.value else {
                answers.append(.notDone)
                break
            }
            carryOut(.set(value: value, expiry: .keep, condition: .always, wantsOld: false))
        }
        bytes += draft.current.value?.count ?? 0
        return true
    }

    private mutating func carryOut(_ operation: CacheOperation) {
        let (answer, isChange, causes) = draft.carryOut(
            operation,
            valueBytes: CountedCipher.valueBytes,
            today: today,
            wantsEvents: true
        )
        if let causes { events.append(causes) }
        if isChange { lastChange = count }
        answers.append(answer)
    }

    /// Returns what to ask of the home, not yet encrypted, and how it answers if the key is still as it was read.
    /// Returns nil if the read has settled everything.
    func commit(isGuarded: Bool) -> (operation: CacheOperation, success: CacheAnswer)? {
        let condition: CacheCondition = stored.value == nil ? .absent : .version(stored.version)
        if draft.isChanged, draft.current.value != nil { return (draft.summary(if: condition), .done) }
        if draft.isChanged, stored.value != nil { return (draft.summary(if: condition), .count(1)) }
        guard isGuarded, stored.collection == nil else { return nil }
        // A write that changes nothing still has its token checked, and still fences off older tokens.
        return (.expire(.keep, condition: .always, wantsValue: true), .value(stored.value, wasApplied: false))
    }

    /// A value that the same round replaced is reported with the outdated version that the round began with. The new
    /// version would let its client overwrite changes that it has not seen.
    func results(_ version: CacheVersion) -> [CacheWriteResult] {
        answers.enumerated().map { .answered($1, version: $0 < (lastChange ?? 0) ? stored.version : version) }
    }
}
