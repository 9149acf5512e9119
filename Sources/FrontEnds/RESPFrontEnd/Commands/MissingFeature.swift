// SPDX-License-Identifier: Apache-2.0

/// The parts of Redis that Syncline lacks, so that their commands are not taken for mistakes in typing.
enum MissingFeature {
    private static let features: KeyValuePairs<String, String> = [
        "expiry of fields": "HEXPIRE* HPERSIST HPEXPIRE* HPTTL HTTL HGETEX HSETEX",
        "SORT": "SORT SORT_RO",
        "such command for collections": "ZUNION ZINTER ZINTERCARD ZDIFF* ZRANGESTORE HGETDEL XINFO XSETID",
        "geospatial indexes": "GEO*",
        "consumer groups": "XACK XAUTOCLAIM XCLAIM XGROUP XPENDING XREADGROUP",
        "bitmaps": "BITCOUNT BITOP BITPOS GETBIT SETBIT",
        "HyperLogLogs": "PFADD PFCOUNT PFMERGE",
        "sharded channels": "SPUBLISH SSUBSCRIBE SUNSUBSCRIBE",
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
