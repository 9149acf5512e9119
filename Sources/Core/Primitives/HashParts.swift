// SPDX-License-Identifier: Apache-2.0

/// The sizes at which a hash table is cut into parts and joined again. Each part grows, shrinks and is copied alone.
enum HashParts {
    static var count: Int { 256 }
    static var splitAt: Int { 6_000 }
    static var joinAt: Int { 1_000 }

    /// Takes the high bits, since the low ones give the position within a part.
    static func part(of hash: UInt32) -> Int { Int(hash >> 24) }
}
