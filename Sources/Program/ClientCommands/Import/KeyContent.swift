// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore

/// All that a key holds. A collection is kept as the store keeps it, so it has the same size, limits and equality.
struct KeyContent {
    enum Value {
        case string([UInt8])
        case collection(CollectionValue)
    }

    let value: Value
    /// The milliseconds that it had left when it was read, or nil if it does not expire.
    let life: Int64?
    var groups = StreamGroups()
    private let readAt = ContinuousClock.now

    /// The milliseconds that are left now. They stay above zero, which commands would refuse.
    var remaining: Int64? { life.map { max(1, $0 - Int64(readAt.duration(to: .now) / .milliseconds(1))) } }

    var collection: CollectionValue? { if case .collection(let collection) = value { collection } else { nil } }

    /// Whether it is a collection that needs more than one transaction.
    var isLarge: Bool { collection?.isLarge == true || groups.pendingCount > CollectionValue.batchMembers }

    /// Returns the commands that build a collection under an absent key, in batches to send at once.
    func batches(building key: [UInt8]) -> some Sequence<[RedisWords]> {
        let members = collection.map { AnySequence($0.batches(building: key, marksLastID: groups.isEmpty)) }
        return [members ?? AnySequence([]), AnySequence(groups.batches(building: key))].joined()
    }

    var bytes: Int {
        switch value {
        case .string(let bytes): bytes.count
        case .collection(let collection): collection.bytes
        }
    }

    var isHyperLogLog: Bool { if case .string(let bytes) = value { bytes.starts(with: "HYLL".utf8) } else { false } }

    func storeBytes(as key: CacheKey) -> Int {
        key.bytes.count + (collection.map { CacheCollection($0).cost } ?? bytes) + groups.bytes + CacheEntry.overhead
    }

    /// Leaves out the groups of a stream, and its last id, which an older Syncline does not tell.
    func hasValue(of other: KeyContent) -> Bool {
        switch (value, other.value) {
        case (.string(let own), .string(let other)): own == other
        case (.collection(let own), .collection(let other)): own.type == other.type && own.members == other.members
        default: false
        }
    }
}
