// SPDX-License-Identifier: Apache-2.0

/// The parts of Redis that Syncline lacks, so that their commands are not taken for mistakes in typing.
enum MissingFeature {
    private static let features: KeyValuePairs<String, String> = [
        "hashes": """
        HDEL HEXISTS HEXPIRE HEXPIREAT HEXPIRETIME HGET HGETALL HINCRBY HINCRBYFLOAT HKEYS HLEN HMGET HMSET HPERSIST
        HPEXPIRE HPEXPIREAT HPEXPIRETIME HPTTL HRANDFIELD HSCAN HSET HSETNX HSTRLEN HTTL HVALS
        """,
        "lists": """
        BLMOVE BLMPOP BLPOP BRPOP BRPOPLPUSH LINDEX LINSERT LLEN LMOVE LMPOP LPOP LPOS LPUSH LPUSHX LRANGE LREM LSET
        LTRIM RPOP RPOPLPUSH RPUSH RPUSHX SORT SORT_RO
        """,
        "sets": """
        SADD SCARD SDIFF SDIFFSTORE SINTER SINTERCARD SINTERSTORE SISMEMBER SMEMBERS SMISMEMBER SMOVE SPOP
        SRANDMEMBER SREM SSCAN SUNION SUNIONSTORE
        """,
        "sorted sets": "Z* BZ* GEO*",
        "streams": "XACK XADD XAUTOCLAIM XCLAIM XDEL XGROUP XINFO XLEN XPENDING XRANGE XREAD* XREVRANGE XSETID XTRIM",
        "bitmaps": "BIT* GETBIT SETBIT",
        "HyperLogLogs": "PFADD PFCOUNT PFMERGE",
        "channels": "PUBLISH PUBSUB PSUBSCRIBE PUNSUBSCRIBE SPUBLISH SSUBSCRIBE SUNSUBSCRIBE",
        "functions": "FUNCTION FCALL*",
        "way to swap databases": "SWAPDB",
    ]

    private static let commands = features.flatMap { feature, names in
        names.split(whereSeparator: \.isWhitespace).map { (name: $0, feature: feature) }
    }

    /// Returns nil for other commands. The error does not begin with ERR, for which PhpRedis merely returns false.
    static func refusal(of command: String, saying text: String) -> String? {
        let word = command.prefix(32).uppercased()
        let found = commands.first { $0.name.last == "*" ? word.hasPrefix($0.name.dropLast()) : word == $0.name }
        return found.map { "UNSUPPORTED \(text); Syncline has no \($0.feature)" }
    }
}
