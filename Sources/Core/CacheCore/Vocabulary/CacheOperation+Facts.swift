// SPDX-License-Identifier: Apache-2.0
import SynclineCollectionCore

extension CacheOperation {
    /// What an operation reads, returns and stores of a string. One on members has its own traits.
    private struct Facts {
        var reads = false
        var returns = false
        /// Whether nothing of the old value is left afterwards.
        var replaces = false
        /// Whether the answer 0 means that nothing has changed.
        var isIdleAtZero = false
        var expiry = ExpiryChange.keep
        /// The bytes of the value that it brings, or nil if its arguments have another form.
        var givenBytes: Int? = 0
        var comparedBytes = 0
    }

    @inline(__always) private var facts: Facts {
        switch self {
        case .set(let value, let expiry, let condition, let wantsOld):
            Facts(
                reads: wantsOld || condition.comparesValue,
                returns: wantsOld,
                replaces: true,
                expiry: expiry,
                givenBytes: value.count,
                comparedBytes: condition.comparedBytes
            )
        case .remove(let condition, let wantsOld):
            Facts(
                reads: wantsOld || condition.comparesValue,
                returns: wantsOld,
                replaces: true,
                isIdleAtZero: true,
                comparedBytes: condition.comparedBytes
            )
        case .expire(let expiry, _, let wantsValue):
            Facts(reads: wantsValue, returns: wantsValue, isIdleAtZero: true, expiry: expiry)
        case .add: Facts(reads: true)
        case .addDecimal(let bytes), .append(let bytes): Facts(reads: true, givenBytes: bytes.count)
        case .setRange(_, let bytes): Facts(reads: true, isIdleAtZero: true, givenBytes: bytes.count)
        case .bitField: Facts(reads: true, givenBytes: nil)
        case .raise: Facts(reads: true, isIdleAtZero: true, givenBytes: nil)
        case .collection: Facts(givenBytes: nil)
        case .setCollection(_, let expiry): Facts(expiry: expiry, givenBytes: nil)
        }
    }

    /// Whether its answer or its effect depends on the bytes of a string.
    package var readsString: Bool { facts.reads }
    package var returnsString: Bool { facts.returns }
    /// Whether nothing of the old value is left afterwards.
    var replacesValue: Bool { if case .setCollection = self { true } else { facts.replaces } }
    var expiryChange: ExpiryChange { facts.expiry }
    /// Whether only somebody who knows the date can evaluate it.
    package var namesDate: Bool { if case .at = facts.expiry { true } else { false } }

    /// Whether it is not enough to know the key's existence, version and expiry.
    var needsValue: Bool { facts.reads || !facts.replaces }

    /// Whether its answer may be as long as a value.
    var returnsContent: Bool { if case .collection(let inner) = self { inner.returnsMembers } else { facts.returns } }

    /// Whether its caller learns something of the content.
    package var showsContent: Bool { if case .collection(let inner) = self { inner.showsContent } else { facts.reads } }

    /// The bytes that it brings to store and to compare.
    package var arguments: (value: Int, compared: Int) { (facts.givenBytes ?? argumentBytes, facts.comparedBytes) }

    /// Returns false if it has certainly changed nothing.
    package func mayHaveChanged(answering answer: CacheAnswer) -> Bool {
        if case .count(0) = answer { !facts.isIdleAtZero } else { answer.isCarriedOut }
    }
}

extension CacheAnswer {
    /// Whether no refusal or condition has stopped the operation. DEL of an absent key is carried out too.
    package var isCarriedOut: Bool {
        switch self {
        case .notDone, .refused, .stub, .fenceUnknown: false
        case .value(_, let wasApplied), .collection(_, let wasApplied): wasApplied
        case .done, .count, .number, .numbers: true
        }
    }
}
