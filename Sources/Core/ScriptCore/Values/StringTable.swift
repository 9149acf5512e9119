// SPDX-License-Identifier: Apache-2.0

/// Stores each distinct string once.
struct StringTable {
    struct Entry: Pooled {
        var bytes: [UInt8]
        var hash: UInt32
        /// The next entry of the same bucket, or -1.
        var next: Handle

        static let overhead = 64
        static var vacant: Entry { Entry(bytes: [], hash: 0, next: -1) }
        var byteCount: Int { Self.overhead + bytes.count }
    }

    var pool = Pool<Entry>()
    private var buckets = [Handle](repeating: -1, count: 64)
    private var permanentBuckets: [Handle] = []

    var bucketCount: Int { buckets.count }

    subscript(id: StringID) -> [UInt8] { pool[id.handle].bytes }

    /// Hashes as Redis' Lua does, because the hash decides the order in which `pairs` visits the keys.
    static func hash(_ bytes: ArraySlice<UInt8>) -> UInt32 {
        var hash = UInt32(truncatingIfNeeded: bytes.count)
        bytes.withUnsafeBufferPointer { bytes in
            var place = bytes.count
            while place > 0 {
                place &-= 1
                hash ^= (hash &<< 5) &+ (hash &>> 2) &+ UInt32(bytes[place])
            }
        }
        return hash
    }

    /// Each entry that it passes costs a step, so strings that were made to collide only slow their own script.
    /// It is mutating only because the table would otherwise be copied for each call.
    @inline(never)
    mutating func find(_ bytes: ArraySlice<UInt8>, hash: UInt32, fuel: inout Int) -> StringID? {
        var handle = buckets[Int(hash) & (buckets.count - 1)]
        while handle >= 0 {
            if pool[handle].hash == hash {
                if pool[handle].bytes.isSame(as: bytes) { return StringID(handle: handle, hash: hash) }
                fuel -= bytes.count / Cost.bytesPerStep
            }
            fuel -= 1
            handle = pool[handle].next
        }
        return nil
    }

    /// The string must not be in the table.
    mutating func add(_ bytes: [UInt8], hash: UInt32) -> StringID {
        let bucket = Int(hash) & (buckets.count - 1)
        let handle = pool.add(Entry(bytes: bytes, hash: hash, next: buckets[bucket]))
        buckets[bucket] = handle
        // The pool only grows when it has no vacancy, so all its entries are in use here.
        if pool.objects.count > buckets.count { link(pool.objects.count, bucketCount: buckets.count * 2) }
        return StringID(handle: handle, hash: hash)
    }

    mutating func makePermanent() {
        pool.makePermanent()
        link(pool.objects.count, bucketCount: buckets.count * 2)
        permanentBuckets = buckets
    }

    mutating func reset(leaving remains: inout [any Chore]) {
        if buckets.count == permanentBuckets.count, pool.objects.count < buckets.count {
            // A permanent entry never leads to another kind, so only the heads of chains have changed.
            for index in pool.permanentCount..<pool.objects.count {
                let bucket = Int(pool.objects[index].hash) & (buckets.count - 1)
                buckets[bucket] = permanentBuckets[bucket]
            }
            pool.reset(leaving: &remains)
        } else {
            pool.reset(leaving: &remains)
            link(pool.objects.count, bucketCount: permanentBuckets.count)
        }
    }

    /// Unlinks all but the permanent entries. Nothing may be looked up until `sweep` has linked the survivors again.
    mutating func beginSweep() { link(pool.permanentCount, bucketCount: buckets.count) }

    mutating func sweep(counting bytes: inout Int, fuel: inout Int) -> Bool {
        var heads: [Handle] = []
        // The closure may not touch this table while its pool is being changed.
        swap(&heads, &buckets)
        defer { buckets = heads }
        return pool.sweep(counting: &bytes, fuel: &fuel) { entry, handle in
            let bucket = Int(entry.hash) & (heads.count - 1)
            (entry.next, heads[bucket]) = (heads[bucket], handle)
        }
    }

    /// Makes new chains of the first entries.
    private mutating func link(_ count: Int, bucketCount: Int) {
        buckets = [Handle](repeating: -1, count: bucketCount)
        for index in 0..<count {
            let bucket = Int(pool.objects[index].hash) & (bucketCount - 1)
            pool.objects[index].next = buckets[bucket]
            buckets[bucket] = Handle(index)
        }
    }
}
