// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCollectionCore
import SynclinePorts
import SynclineServices

/// The commands in flight on one key.
private struct Flight {
    /// The writes that joined the key's queue as they began.
    var queued: Int32 = 0
    /// The commands that a later one could overtake.
    var loose: Int32 = 0
}

extension Flight? {
    /// Changes a table's entry in place, so that its key is hashed once.
    fileprivate mutating func add(queued: Int32, loose: Int32) {
        let flight = Flight(queued: (self?.queued ?? 0) + queued, loose: (self?.loose ?? 0) + loose)
        self = flight.queued == 0 && flight.loose == 0 ? nil : flight
    }
}

/// The keys of a connection's commands in flight. A command waits for the earlier ones on its keys, except that a write
/// may follow writes that the port has queued in their order.
///
/// Nothing else keeps its place: a fenced write first asks the lock's shard, a transaction takes several steps, and a
/// read that waits may find a newer value than a later one that hits.
struct CacheFlights {
    /// Keys in flight together.
    static let maxKeys = 1_024
    /// What the answer to a read is taken to weigh until it is there.
    private static let readBytes = 64 << 10
    /// What a written byte weighs. The time of a write runs from its start, so few may queue on a slow link or disk.
    static let writeWeight = 8
    /// The key under which messages are counted.
    private static let messages = CacheKey("\0messages")

    /// By the key's hash: two keys that share one only wait for each other.
    private var keys: [UInt64: Flight] = [:]
    private var count = 0
    private var looseCount = 0
    /// Whether one of them must not be overtaken by a command on another key.
    private(set) var isOrdered = false

    static func promisedBytes(_ request: CacheRequest) -> Int {
        switch request {
        case .read, .collections: readBytes
        // A pipeline must not fill the links to the other nodes.
        case .publish(let message): 16 * message.bytes
        case .write(_, let operation, _): writeWeight * operation.argumentBytes
        case .setAll(let writes, _): writes.reduce(0) { $0 + writeWeight * $1.operation.argumentBytes }
        case .readMany(let keys), .watch(let keys): readBytes * min(keys.count, CacheService.readWindow)
        default: 0
        }
    }

    @inline(__always) func allows(_ request: CacheRequest) -> Bool {
        guard count > 0 else { return true }
        switch request {
        case .read(let key): return allowsRead(key.hash)
        case .collections(let asked): return asked.loneRead != nil && allowsRead(asked.keys[0].hash)
        case .write(let key, .collection(let operation), _) where operation.announces: return hasOnlyWrites(of: key)
        case .publish: return hasOnlyWrites(of: Self.messages)
        case .write(let key, _, _): return allowsWrite(key.hash)
        case .readMany(let keys), .watch(let keys):
            return count + keys.count <= Self.maxKeys && keys.allSatisfy { self.keys[$0.hash] == nil }
        case .writeMany(let writes), .setAll(let writes, _):
            return count + writes.count <= Self.maxKeys && writes.allSatisfy { keys[$0.key.hash] == nil }
        default: return false
        }
    }

    /// Returns whether the request is certain to take effect after all that need their order.
    @inline(__always) func keepsOrder(of request: CacheRequest, needsOrder: @autoclosure () -> Bool) -> Bool {
        guard count > 0, isOrdered || needsOrder() else { return true }
        switch request {
        case .write(let key, _, let options): return options.lock == nil && hasOnlyWrites(of: key)
        case .publish: return hasOnlyWrites(of: Self.messages)
        default: return false
        }
    }

    mutating func noteOrdered() { isOrdered = true }

    /// The same for a read of the key with this hash, and for a write of it without a lock.
    func allowsRead(_ hash: UInt64) -> Bool { count < Self.maxKeys && keys[hash] == nil }
    func allowsWrite(_ hash: UInt64) -> Bool {
        count < Self.maxKeys && (looseCount == 0 || keys[hash]?.loose ?? 0 == 0)
    }

    /// What tells others of data must not overtake the writes of that data.
    private func hasOnlyWrites(of key: CacheKey) -> Bool {
        count < Self.maxKeys && count == keys[key.hash]?.queued ?? 0
    }

    var isEmpty: Bool { count == 0 }
    /// Whether something is in flight, and no plain write among it.
    var hasOnlyReads: Bool { count > 0 && count == looseCount }

    mutating func releaseRoom() { if keys.isEmpty { keys = [:] } }

    mutating func begin(_ request: CacheRequest) { change(request, by: 1) }

    mutating func end(_ request: CacheRequest) {
        change(request, by: -1)
        if count == 0 { isOrdered = false }
    }

    private mutating func change(_ request: CacheRequest, by amount: Int32) {
        switch request {
        case .read(let key): change(key, loose: amount)
        case .collections(let asked): change(asked.keys[0], loose: amount)
        case .publish: change(Self.messages, queued: amount)
        case .write(let key, _, let options):
            if case .none = options.lock { change(key, queued: amount) } else { change(key, loose: amount) }
        // Nothing may start beside so many keys, so they need not be told apart.
        case _ where request.keyCount >= Self.maxKeys: count += Int(amount) * Self.maxKeys
        case .readMany(let keys), .watch(let keys): for key in keys { change(key, loose: amount) }
        case .writeMany(let writes), .setAll(let writes, _): for write in writes { change(write.key, loose: amount) }
        default: count += Int(amount)
        }
    }

    mutating func change(_ key: CacheKey, queued: Int32 = 0, loose: Int32 = 0) {
        count += Int(queued + loose)
        looseCount += Int(loose)
        keys[key.hash].add(queued: queued, loose: loose)
        if count == 0 { isOrdered = false }
    }
}

extension CacheRequest {
    fileprivate var keyCount: Int {
        switch self {
        case .readMany(let keys), .watch(let keys): keys.count
        case .writeMany(let writes), .setAll(let writes, _): writes.count
        default: 0
        }
    }
}
