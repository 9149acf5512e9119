// SPDX-License-Identifier: Apache-2.0

/// A draft, which carries out operations on a copy of a key and sums them up as one operation for the key's home.
package struct KeyDraft {
    /// Its clock stands at zero, so its expiry is the time that is left.
    package private(set) var current: CacheCurrent
    package private(set) var isChanged = false
    /// Only the home knows the exact moment of expiry, so it is told the change and not the result.
    private var expiry = ExpiryChange.keep

    package init(value: [UInt8]? = nil, version: CacheVersion = .zero, remaining: UInt64? = nil) {
        let end = value == nil ? nil : remaining.map { max(1, $0) }
        current = CacheCurrent(value: value, version: version, expiresAt: end ?? 0)
    }

    /// Also returns whether the operation has changed the key.
    package mutating func carryOut(_ operation: CacheOperation, valueBytes: Int) -> (
        answer: CacheAnswer, isChange: Bool
    ) {
        var standing = current
        // A changed value has no version until the home gives it one, so no condition on a version holds of it.
        if isChanged { standing.version = CacheVersion(index: .max, minor: .max) }
        let change = operation.evaluate(standing, now: 0)
        switch change.effect {
        case .none: return (change.answer, false)
        case .remove: (current.value, current.expiresAt, expiry) = (nil, 0, .never)
        case .store(let value, let end):
            guard value.count <= valueBytes else { return (.refused(.tooLong), false) }
            (current.value, current.expiresAt) = (value, end)
            switch operation {
            case .set(_, let new, _, _), .expire(let new, _, _): if new != .keep { expiry = new }
            case .remove, .add, .addDecimal, .append, .setRange: break
            }
        }
        isChanged = true
        return (change.answer, true)
    }

    package func summary(if condition: CacheCondition) -> CacheOperation {
        guard let value = current.value else { return .remove(condition: condition, wantsOld: false) }
        return .set(value: value, expiry: expiry, condition: condition, wantsOld: false)
    }
}
