// SPDX-License-Identifier: Apache-2.0

/// The keys that other loops have lately been changing too, so that an attempt without a hold would be in vain.
///
/// A key's hash chooses its slot and stands for it. Keys that displace or resemble each other only lose some time.
package struct ContendedKeys: Sendable {
    static let slots = 1_024
    /// The number of convoys without a sign of a crowd after which a key is forgotten.
    static let credit = 8

    private struct Slot: Sendable {
        var hash: UInt64 = 0
        /// The version in which this loop has last left the key.
        var version = CacheVersion.zero
        var credit = 0
    }

    private var slots = [Slot](repeating: Slot(), count: Self.slots)

    private func place(_ key: CacheKey) -> Int { Int(key.hash % UInt64(Self.slots)) }

    package init() {}

    package func contains(_ key: CacheKey) -> Bool {
        slots[place(key)].hash == key.hash && slots[place(key)].credit > 0
    }

    package mutating func noteConflict(_ key: CacheKey) {
        slots[place(key)] = Slot(hash: key.hash, credit: Self.credit)
    }

    mutating func noteCalm(_ key: CacheKey) { if contains(key) { slots[place(key)].credit -= 1 } }

    /// Holds prevent conflicts, so the sign of a crowd is then that somebody else has written in between.
    /// - Parameter isCostly: Whether the commit is worth a hold.
    mutating func noteCommit(_ key: CacheKey, read: CacheVersion, written: CacheVersion?, isCostly: Bool) {
        guard contains(key) else { return }
        let slot = slots[place(key)]
        let isCrowded = isCostly && written != nil && read != slot.version
        slots[place(key)].credit = isCrowded ? Self.credit : slot.credit - 1
        slots[place(key)].version = written ?? read
    }
}
