// SPDX-License-Identifier: Apache-2.0

extension Command {
    /// Clients probe with WAITAOF and CONFIG SET, and go on only after ERR, so those are not listed.
    private static let missing: KeyValuePairs<String, String> = [
        "expiry of fields":
            "HEXPIRE HEXPIREAT HEXPIRETIME HPERSIST HPEXPIRE HPEXPIREAT HPEXPIRETIME HPTTL HTTL HGETEX HSETEX",
        "SORT": "SORT SORT_RO",
        "such command for collections": "ZINTER ZINTERCARD ZDIFF ZDIFFSTORE ZRANGESTORE HGETDEL XINFO XSETID",
        "geospatial indexes":
            "GEOADD GEODIST GEOHASH GEOPOS GEORADIUS GEORADIUS_RO GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO GEOSEARCH "
            + "GEOSEARCHSTORE",
        "consumer groups": "XACK XAUTOCLAIM XCLAIM XGROUP XPENDING XREADGROUP",
        "such command for bitmaps": "BITCOUNT BITOP BITPOS SETBIT",
        "HyperLogLogs": "PFADD PFCOUNT PFDEBUG PFMERGE PFSELFTEST",
        "sharded channels": "SPUBLISH SSUBSCRIBE SUNSUBSCRIBE",
        "functions": "FUNCTION FCALL FCALL_RO",
        "way to swap databases": "SWAPDB",
        "RDB format": "DUMP MIGRATE RESTORE RESTORE-ASKING",
        "need to save, since it logs each write": "BGREWRITEAOF BGSAVE LASTSAVE SAVE",
        "replication with Redis": "FAILOVER PSYNC REPLCONF REPLICAOF SLAVEOF SYNC",
        "ACL users, but tokens": "ACL",
        "modules": "MODULE",
        "such command": "DEBUG LCS LOLWUT MONITOR SHUTDOWN",
    ]

    /// What Syncline lacks, for each of Redis' commands that needs it.
    package static let missingFeatures: [Substring: String] = Dictionary(
        uniqueKeysWithValues: missing.flatMap { feature, names in names.split(separator: " ").map { ($0, feature) } }
    )
}
