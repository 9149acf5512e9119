// SPDX-License-Identifier: Apache-2.0

extension Command {
    /// Clients probe with WAITAOF and CONFIG SET, and go on only after ERR, so those are not listed.
    private static let missing: KeyValuePairs<String, String> = [
        "expiry of fields":
            "HEXPIRE HEXPIREAT HEXPIRETIME HPERSIST HPEXPIRE HPEXPIREAT HPEXPIRETIME HPTTL HTTL HGETEX HSETEX",
        "SORT": "SORT SORT_RO",
        "functions": "FUNCTION FCALL FCALL_RO",
        "way to swap databases": "SWAPDB",
        "RDB format": "DUMP MIGRATE RESTORE RESTORE-ASKING",
        "need to save, since it logs each write": "BGREWRITEAOF BGSAVE LASTSAVE SAVE",
        "replication with Redis": "FAILOVER PSYNC REPLCONF REPLICAOF SLAVEOF SYNC",
        "ACL users, but tokens": "ACL",
        "modules": "MODULE",
        "such command": "DEBUG HGETDEL LCS LOLWUT PFDEBUG PFSELFTEST SHUTDOWN",
    ]

    /// What Syncline lacks, for each of Redis' commands that needs it.
    package static let missingFeatures: [Substring: String] = Dictionary(
        uniqueKeysWithValues: missing.flatMap { feature, names in names.split(separator: " ").map { ($0, feature) } }
    )
}
