// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import SynclineCommandSupport

/// The result of an import or its check.
struct ImportReport: SnakeCaseReport {
    private(set) var keys = 0
    private(set) var collections = 0
    private(set) var bytes = 0
    private(set) var storeBytes = 0
    private(set) var refused = 0
    private(set) var different = 0
    /// The keys that only the target has, and those that it had until they were removed.
    var extra = 0
    var removed = 0
    /// Only these make the command fail.
    var problems: [String] = []
    var warnings: [String] = []
    /// What a check could not look at.
    var unchecked: [String] = []

    mutating func count(_ key: CacheKey, as verdict: Result<KeyPair.Summary?, ImportRefusal>) {
        switch verdict {
        case .success(nil): break
        case .success(let summary?):
            keys += 1
            collections += summary.isCollection ? 1 : 0
            bytes += summary.bytes
            storeBytes += summary.storeBytes
        case .failure(let refusal):
            refused += 1
            problems.name(key, for: refusal)
        }
    }

    mutating func count(_ key: CacheKey, difference: ImportRefusal) {
        different += 1
        problems.name(key, for: difference)
    }

    /// Notes what the figures of whole databases show.
    mutating func judgeDatabases(of source: ImportSource) {
        for (number, figures) in source.databases.sorted(by: { $0.key < $1.key }) {
            if !source.includes(database: number) {
                warnings.append("the URL leaves out database \(number), which has \(counted(figures.keys, "key"))")
            } else if CacheDatabase(number) == nil {
                refused += figures.keys
                problems.append("database \(number) has keys, but Syncline has only 0 to 15")
            } else if figures.hasExpiringFields {
                problems.append("database \(number) has fields that expire, which they will not do in Syncline")
            }
        }
        if keys + refused == 0 {
            warnings.append("\(source.name) has no keys to copy, so make sure that the URL is right")
        }
    }
}

extension [String] {
    private static var maxNamedKeys: Int { 100 }

    /// Adds a line to a report's problems, unless they are too many to read.
    fileprivate mutating func name(_ key: CacheKey, for refusal: ImportRefusal) {
        if count < Self.maxNamedKeys { append("\(key.quoted): \(refusal.reason)") }
    }
}

extension CacheKey {
    var quoted: String { "'\(String(decoding: name.prefix(80), as: UTF8.self))' in database \(database.number)" }
}
