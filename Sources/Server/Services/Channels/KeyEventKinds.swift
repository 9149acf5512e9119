// SPDX-License-Identifier: Apache-2.0
package import SynclineCacheCore

/// A value of `notify-keyspace-events`, with a bit for each of its letters.
package struct KeyEventKinds: OptionSet, Sendable, CustomStringConvertible {
    /// The cluster map has their positions, so new ones go at the end. Redis prints them in this order.
    private static let letters = Array("g$lshzxetdnKE")
    /// What `A` stands for.
    private static let all = KeyEventKinds(rawValue: 1 << 10 - 1)
    /// The kinds that hold until somebody chooses.
    package static let initial = all.union([keyspace, keyevent])
    static let keyspace = KeyEventKinds(letter: "K")
    static let keyevent = KeyEventKinds(letter: "E")

    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    private init(letter: Character) { rawValue = Self.letters.firstIndex(of: letter).map { 1 << $0 } ?? 0 }

    /// Returns nil if a letter is unknown.
    package init?(_ text: String) {
        guard text.allSatisfy({ $0 == "A" || Self.letters.contains($0) }) else { return nil }
        self = text.reduce(into: []) { $0.formUnion($1 == "A" ? Self.all : Self(letter: $1)) }
    }

    package init(of cause: ChangeCause) {
        switch cause {
        case .expire, .persist, .del, .renameFrom, .renameTo, .moveFrom, .moveTo, .copyTo: self.init(letter: "g")
        case .set, .incrby, .incrbyfloat, .append, .setrange, .setbit, .pfadd: self.init(letter: "$")
        case .lpush, .rpush, .linsert, .lset, .lpop, .rpop, .lrem, .ltrim: self.init(letter: "l")
        case .sadd, .srem, .spop, .sinterstore, .sunionstore, .sdiffstore: self.init(letter: "s")
        case .hset, .hincrby, .hincrbyfloat, .hdel: self.init(letter: "h")
        case .zadd, .zincr, .zrem, .zpopmin, .zpopmax, .zremrangebyrank, .zremrangebyscore, .zremrangebylex,
            .zinterstore, .zunionstore, .zdiffstore, .zrangestore, .georadiusstore, .geosearchstore:
            self.init(letter: "z")
        case .xadd, .xdel, .xtrim, .xsetid, .xgroupCreate, .xgroupSetid, .xgroupCreateconsumer, .xgroupDelconsumer,
            .xgroupDestroy:
            self.init(letter: "t")
        case .expired: self.init(letter: "x")
        case .evicted: self.init(letter: "e")
        case .new: self.init(letter: "n")
        case .lost: self.init(rawValue: 0)
        }
    }

    /// Whether any event can come.
    var isOn: Bool { !isDisjoint(with: [.keyspace, .keyevent]) && !isSubset(of: [.keyspace, .keyevent]) }

    package var description: String {
        let rest = contains(Self.all) ? subtracting(Self.all) : self
        return (rest == self ? "" : "A") + String(Self.letters.filter { rest.contains(Self(letter: $0)) })
    }
}
