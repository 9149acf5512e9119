// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclinePrimitives

/// Names in Redis. All of a shard have the same hash tag, so Redis Cluster keeps them together and scripts may touch
/// several; the cluster's id keeps apart clusters that share a Redis.
struct KeyLayout {
    private let prefix: [UInt8]

    init(cluster: UInt64) { prefix = Array("syncline:\(Hexadecimal.text(cluster, digits: 16)):{".utf8) }

    func fence(_ shard: ShardID) -> [UInt8] { prefix + Array("\(shard.rawValue)}:fence".utf8) }

    func key(_ shard: ShardID, _ key: CacheKey) -> [UInt8] { keyPrefix(shard, key.database) + key.name }

    /// For SCAN; the prefix has no character that means something in a pattern.
    /// Without a database it matches all of them.
    func pattern(_ shard: ShardID, _ database: CacheDatabase? = .zero) -> [UInt8] {
        keyPrefix(shard, database) + [UInt8(ascii: "*")]
    }

    func slot(_ shard: ShardID) -> UInt16 { HashSlot.of("\(shard.rawValue)".utf8) }

    /// Nil: not one of the keys in this layout.
    func parse(_ stored: some Collection<UInt8>) -> (shard: ShardID, key: CacheKey)? {
        guard stored.starts(with: prefix) else { return nil }
        let rest = stored.dropFirst(prefix.count)
        let digits = rest.prefix { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") }
        let tail = rest.dropFirst(digits.count)
        let label = String(decoding: tail.dropFirst(3).prefix(2).prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self)
        guard let number = UInt16(String(decoding: digits, as: UTF8.self)),
            let database = CacheDatabase(Int(label) ?? 0),
            case let start = keyPrefix(ShardID(number), database), stored.starts(with: start)
        else { return nil }
        return (ShardID(number), CacheKey(Array(stored.dropFirst(start.count)), in: database))
    }

    private func keyPrefix(_ shard: ShardID, _ database: CacheDatabase?) -> [UInt8] {
        let label = database.map { $0 == .zero ? ":" : "\($0.number):" } ?? ""
        return prefix + Array("\(shard.rawValue)}:k\(label)".utf8)
    }
}
