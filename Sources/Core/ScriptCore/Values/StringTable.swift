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

    /// This is the function of Redis' Lua, because it decides the order in which `pairs` visits the keys.
    static func hash(_ bytes: ArraySlice<UInt8>) -> UInt32 {
        var hash = UInt32(truncatingIfNeeded: bytes.count)
        for byte in bytes.reversed() { hash ^= (hash << 5) &+ (hash >> 2) &+ UInt32(byte) }
        return hash
    }

    /// Each entry that it passes costs a step, so strings that were made to collide only slow their own script.
    func find(_ bytes: ArraySlice<UInt8>, hash: UInt32, fuel: inout Int) -> StringID? {
        var handle = buckets[Int(hash) & (buckets.count - 1)]
        while handle >= 0 {
            if pool[handle].hash == hash {
                if pool[handle].bytes[...] == bytes { return StringID(handle: handle, hash: hash) }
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
        if pool.objects.count > buckets.count { link(bucketCount: buckets.count * 2) { _, _ in true } }
        return StringID(handle: handle, hash: hash)
    }

    mutating func makePermanent() {
        pool.makePermanent()
        link(bucketCount: buckets.count * 2) { _, _ in true }
        permanentBuckets = buckets
    }

    mutating func reset() {
        if buckets.count == permanentBuckets.count, pool.objects.count < buckets.count {
            // A permanent entry never leads to another kind, so only the heads of chains have changed.
            for index in pool.permanentCount..<pool.objects.count {
                let bucket = Int(pool.objects[index].hash) & (buckets.count - 1)
                buckets[bucket] = permanentBuckets[bucket]
            }
            pool.reset()
        } else {
            pool.reset()
            link(bucketCount: permanentBuckets.count) { _, _ in true }
        }
    }

    mutating func sweep() -> Int {
        let bytes = pool.sweep()
        link(bucketCount: buckets.count) { $0.isLive($1) }
        return bytes
    }

    private mutating func link(bucketCount: Int, where isUsed: (Pool<Entry>, Int) -> Bool) {
        buckets = [Handle](repeating: -1, count: bucketCount)
        for index in 0..<pool.objects.count where isUsed(pool, index) {
            let bucket = Int(pool.objects[index].hash) & (bucketCount - 1)
            pool.objects[index].next = buckets[bucket]
            buckets[bucket] = Handle(index)
        }
    }
}
