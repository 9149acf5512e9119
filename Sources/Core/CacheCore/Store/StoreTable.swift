// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The entries of one database in a shard, in the order of their hashes. While a copy lives for a snapshot, a change
/// copies one slab and the lists that lead to it.
struct StoreTable: Sendable {
    /// The position of a key's record, or the one where it belongs.
    struct Place {
        var bucket: Int
        var slab = 0
        var offset = 0
        var isFound = false
    }

    private static var bucketBits: Int { 6 }
    static let empty = StoreTable()

    /// The slabs whose hashes begin with the same bits. No slab is empty.
    private(set) var buckets = [[StoreSlab]](repeating: [], count: 1 << bucketBits)
    var figures = StoreFigures()
    var collections = TypeFigures()
    /// The bytes that compression saves in its streams.
    var savedBytes = 0

    private static func bucket(_ hash: UInt64) -> Int { Int(hash >> (64 - bucketBits)) }

    subscript(place: Place) -> StoreSlab {
        _read { yield buckets[place.bucket][place.slab] }
        _modify { yield &buckets[place.bucket][place.slab] }
    }

    func find(_ key: UnsafeRawBufferPointer, _ hash: UInt64) -> Place {
        var place = Place(bucket: Self.bucket(hash))
        buckets[place.bucket].withUnsafeBufferPointer { slabs in
            guard !slabs.isEmpty else { return }
            let next = partitionPoint(from: 1, to: slabs.count) {
                guard slabs[$0].firstHash == hash else { return slabs[$0].firstHash < hash }
                return slabs[$0].withRecord(at: 0) { $0.compare(to: key, hash) <= 0 }
            }
            var order = -1
            place.offset = slabs[next - 1].walk { record, _ in
                order = record.compare(to: key, hash)
                return order < 0
            }
            (place.slab, place.isFound) = (next - 1, order == 0)
        }
        return place
    }

    /// Shows the records from a hash on, and returns the hash of the one at which `goesOn` says no.
    func walk(from first: UInt64, while goesOn: (StoreRecord) -> Bool) -> UInt64? {
        for slabs in buckets[Self.bucket(first)...] where !slabs.isEmpty {
            let next = partitionPoint(from: 1, to: slabs.count) { slabs[$0].firstHash < first }
            for slab in slabs[(next - 1)...] {
                let end = slab.walk { record, _ in record.hash < first || goesOn(record) }
                if end < slab.bytes.count { return slab.withRecord(at: end) { $0.hash } }
            }
        }
        return nil
    }

    /// The records of the place's slab. The subscript would copy all arrays of the slab.
    @inline(__always) func bytes(around place: Place) -> [UInt8] { buckets[place.bucket][place.slab].bytes }

    mutating func put(_ entry: BorrowedEntry, sharing array: [UInt8]?, at place: Place) {
        if buckets[place.bucket].isEmpty { buckets[place.bucket] = [StoreSlab()] }
        self[place].put(entry, sharing: array, at: place.offset, replaces: place.isFound)
    }

    /// Splits or joins the slab after a change, which ends the validity of all places.
    mutating func balance(_ place: Place) {
        let count = bytes(around: place).count
        if count > StoreSlab.maxBytes {
            if let rest = self[place].split() { buckets[place.bucket].insert(rest, at: place.slab + 1) }
        } else if count == 0 {
            buckets[place.bucket].remove(at: place.slab)
            buckets[place.bucket].releaseSpareRoom()
        } else if count < StoreSlab.maxBytes / 4, place.slab > 0,
            buckets[place.bucket][place.slab - 1].bytes.count + count <= StoreSlab.maxBytes
        {
            let slab = buckets[place.bucket].remove(at: place.slab)
            buckets[place.bucket][place.slab - 1].append(slab)
            buckets[place.bucket].releaseSpareRoom()
        }
    }
}

/// The sums over a set of entries.
package struct StoreFigures: Sendable {
    /// The entries without the tombstones. What has lapsed counts until it is removed.
    package var count = 0
    /// Of those the ones that expire, and their moments added up.
    package var expiringCount = 0
    package var expirySum: UInt128 = 0
    var tombstoneCount = 0
    var bytes = 0
    var evictableBytes = 0
    var dirtyCount = 0
    var dirtyBytes = 0
    var digest: UInt64 = 0

    init() {}

    @inline(__always) init(_ record: StoreRecord, _ policies: StorePolicies) {
        (bytes, digest) = (record.cost, record.digest)
        if record.exists { count = 1 } else { tombstoneCount = 1 }
        if record.expiresAt != 0 { (expiringCount, expirySum) = (1, UInt128(Expiry.time(of: record.expiresAt))) }
        if record.isDirty { (dirtyCount, dirtyBytes) = (1, bytes) }
        if policies.evicts, policies.policy(of: record) != .noEviction { evictableBytes = bytes }
    }

    @inline(__always) mutating func add(_ other: StoreFigures, times sign: Int) {
        count &+= sign &* other.count
        expiringCount &+= sign &* other.expiringCount
        tombstoneCount &+= sign &* other.tombstoneCount
        bytes &+= sign &* other.bytes
        evictableBytes &+= sign &* other.evictableBytes
        dirtyCount &+= sign &* other.dirtyCount
        dirtyBytes &+= sign &* other.dirtyBytes
        expirySum = sign > 0 ? expirySum &+ other.expirySum : expirySum &- other.expirySum
        digest = sign > 0 ? digest &+ other.digest : digest &- other.digest
    }
}

/// The keys and the bytes of each type.
package struct TypeFigures: Sendable, Equatable {
    private var counts = [Int](repeating: 0, count: KeyType.allCases.count)
    private var bytes = [Int](repeating: 0, count: KeyType.allCases.count)

    package init() {}

    package subscript(type: KeyType) -> (keys: Int, bytes: Int) {
        (counts[Int(type.rawValue)], bytes[Int(type.rawValue)])
    }

    mutating func add(keys: Int, bytes added: Int, of type: KeyType) {
        counts[Int(type.rawValue)] += keys
        bytes[Int(type.rawValue)] += added
    }

    package mutating func add(_ other: TypeFigures) {
        for type in KeyType.allCases { add(keys: other[type].keys, bytes: other[type].bytes, of: type) }
    }
}
