// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore
import SynclinePrimitives

extension CacheOperation {
    /// False when neither the answer nor the effect depends on what stands under the key, so that nobody need fetch
    /// it: a plain SET.
    package var needsCurrent: Bool {
        switch self {
        case .set(_, .never, .always, wantsOld: false), .set(_, .after, .always, wantsOld: false),
            .set(_, .at, .always, wantsOld: false):
            false
        default: true
        }
    }

    /// Why the operation cannot be done whatever stands under the key; nil if it may be.
    package func validate(key: CacheKey) -> CacheRefusal? {
        guard !key.isTooLong else { return .keyTooLong }
        switch self {
        case .set(let value, _, let condition, _):
            return Self.isTooLong(value) || condition.isTooLong ? .tooLong : nil
        case .remove(let condition, _): return condition.isTooLong ? .tooLong : nil
        case .expire, .add: return nil
        case .bitField(let steps):
            return steps.count > BitField.maxSteps || storedBytes > CacheLimits.valueBytes ? .tooLong : nil
        case .raise(let marks): return marks.count > HyperLogLog.registerCount ? .tooLong : nil
        case .collection, .setCollection: return needsPieces ? .operationTooLong : nil
        case .addDecimal(let addend): return DecimalNumber.isNumber(addend) ? nil : .notFloat
        case .append(let suffix): return Self.isTooLong(suffix) ? .tooLong : nil
        case .setRange(let offset, let bytes):
            guard !bytes.isEmpty else { return nil }
            let (end, overflow) = offset.addingReportingOverflow(UInt64(bytes.count))
            return overflow || end > UInt64(CacheLimits.valueBytes) ? .tooLong : nil
        }
    }

    /// Whether it is too large for one entry of the log, so that only a transaction can carry it out.
    package var needsPieces: Bool {
        isOfCollection
            && (furtherMembers >= CollectionLimits.handledMembers || argumentBytes > CollectionLimits().writeBytes)
    }

    /// Does what `validate` does, for an operation that may go in pieces.
    package func validateInPieces(key: CacheKey) -> CacheRefusal? {
        let refusal = validate(key: key)
        guard refusal == .operationTooLong else { return refusal }
        // The limit of a collection holds for it, so that each can be renamed.
        if case .setCollection = self { return nil }
        return furtherMembers < TransactionLimits.members && argumentBytes <= TransactionLimits.bytes ? nil : refusal
    }

    /// The most bytes by which the operation can make a value longer than nothing; what a store that is nearly full
    /// asks before it takes one.
    package var storedBytes: Int {
        switch self {
        case .set(let value, _, _, _): value.count
        case .remove, .expire: 0
        case .add: StrictInteger.textLimit
        case .addDecimal: DecimalNumber.textLimit
        case .append(let suffix): suffix.count
        case .bitField(let steps): BitField.length(for: steps)
        case .raise(let marks): min(HyperLogLog.denseBytes, HyperLogLog.headerBytes + 2 + 3 * marks.count)
        case .collection(let operation): operation.addsContent && !operation.isMove ? operation.bytes : 0
        case .setCollection(let value, _): value.bytes
        case .setRange(let offset, let bytes):
            bytes.isEmpty ? 0 : Int(min(offset, UInt64(CacheLimits.valueBytes))) + bytes.count
        }
    }

    package var storesValue: Bool { if case .set = self { true } else { storedBytes > 0 } }

    /// What it takes to keep the operation until it is carried out.
    package var argumentBytes: Int {
        switch self {
        case .set(let value, _, let condition, _): value.count + condition.comparedBytes
        case .setRange(_, let bytes): bytes.count
        case .bitField(let steps): 24 * steps.count
        case .raise(let marks): 3 * marks.count
        case .collection(let operation): operation.bytes
        case .remove, .expire, .add, .addDecimal, .append, .setCollection: storedBytes
        }
    }

    /// Bytes that it adds to an entry of the log that it shares with others like it; nil if it may not. What can only
    /// remove never waits for room in the store, what others come after must not remove (an absent key has one version,
    /// whoever removed it), and old values for many callers would make a long answer.
    var sharedBytes: Int? {
        // Pops share an entry all the same, and `CacheState` bounds their answers. Bytes count for a sixteenth, or a
        // pipeline of large jobs would take a commit for each.
        if case .collection(let operation) = self {
            return operation.isWrite ? argumentBytes / 16 + 16 * furtherMembers : nil
        }
        if case .expire(.after(1...), _, wantsValue: false) = self { return 16 }
        let bytes = storedBytes
        guard bytes > 0 else { return nil }
        switch self {
        case .set(_, .after(...0), _, _), .set(_, .at, _, _), .set(_, _, _, wantsOld: true), .collection,
            .setCollection:
            return nil
        case .set(_, _, let condition, _): return bytes + condition.comparedBytes
        // Each copies the whole value, however little it adds.
        case .append, .setRange, .bitField, .raise: return max(bytes, argumentBytes, 4 << 10)
        case .remove, .expire, .add, .addDecimal: return bytes
        }
    }

    private static func isTooLong(_ value: [UInt8]) -> Bool { value.count > CacheLimits.valueBytes }
}

extension CacheCondition {
    /// Whether it compares with a value that is longer than any.
    fileprivate var isTooLong: Bool { comparedBytes > CacheLimits.valueBytes }

    var comparedBytes: Int {
        switch self {
        case .equals(let value), .differs(let value): value.count
        case .always, .absent, .present, .version: 0
        }
    }
}
