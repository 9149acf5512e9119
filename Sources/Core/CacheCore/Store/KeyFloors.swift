// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// The versions of absent keys, each for a part of the hashes, in a shard that has taken slots of others.
///
/// With one version for all of them, every removal in the cluster would fail every `WATCH` of an absent key.
struct KeyFloors: FieldList, Sendable, Equatable {
    static let vacant = KeyFloors()
    private static let parts = 256

    private var versions: [CacheVersion] = []

    /// Returns nil unless it is in use.
    func version(of hash: UInt64) -> CacheVersion? { versions.isEmpty ? nil : versions[Self.part(of: hash)] }

    mutating func begin(at floor: CacheVersion) {
        if versions.isEmpty { versions = Array(repeating: floor, count: Self.parts) }
    }

    mutating func raise(to version: CacheVersion, of hash: UInt64?) {
        guard !versions.isEmpty else { return }
        let parts = hash.map { Self.part(of: $0)..<Self.part(of: $0) + 1 } ?? versions.indices
        for part in parts { versions[part] = max(versions[part], version) }
    }

    var digest: UInt64 {
        versions.reduce(0) { StableHash.combine(StableHash.combine($0, $1.index), UInt64($1.minor)) }
    }

    private static func part(of hash: UInt64) -> Int { Int(hash % UInt64(parts)) }

    mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&versions)
        try coder.require(versions.isEmpty || versions.count == Self.parts, "versions of absent keys")
    }
}
