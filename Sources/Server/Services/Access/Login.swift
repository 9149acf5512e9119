// SPDX-License-Identifier: Apache-2.0
import Synchronization
package import SynclineAccessCore
package import SynclineLoopSupport

/// What one token stands for at this node. It can only gain rights: when the token or its principal changes in any
/// other way, the login ends, and so does everything that was begun under it. Nothing is checked again in place, where
/// it could be forgotten.
package final class Login: Sendable {
    package enum Kind {
        /// The node does not ask for tokens.
        case unchecked
        /// Tokens are optional, and none was given.
        case anonymous
        /// Tokens are required, and none was given.
        case nobody
        case principal
    }

    package let kind: Kind
    package let name: String
    /// The grants with which it began, which are read without a lock.
    private let firstGrants: [Grant]
    private let laterGrants = Mutex<[Grant]?>(nil)
    /// Whether it has had the grant `all` from its beginning.
    let mayDoAll: Bool
    /// The token ends at this Unix time in milliseconds.
    let expiresAt: UInt64
    /// The rate bucket that the tokens of one principal share. Callers without a token have the bucket of their
    /// address.
    package let bucket: RateBucket?
    package let ended = DisconnectSignal()

    package init(_ kind: Kind, _ name: String, _ grants: [Grant], bucket: RateBucket? = nil, expiresAt: UInt64? = nil) {
        (self.kind, self.name, firstGrants, self.bucket) = (kind, name, grants, bucket)
        self.expiresAt = expiresAt ?? .max
        mayDoAll = grants.contains(.all)
    }

    package var grants: [Grant] { laterGrants.withLock(\.self) ?? firstGrants }

    /// - Precondition: The new grants allow all that the present ones do.
    func widen(to grants: [Grant]) { laterGrants.withLock { $0 = grants == firstGrants ? nil : grants } }

    @inline(__always)
    private func has(_ isEnough: (Grant) -> Bool) -> Bool {
        mayDoAll || firstGrants.contains(where: isEnough)
            || laterGrants.withLock(\.self)?.contains(where: isEnough) == true
    }

    package func may(_ permission: Permission) -> Bool {
        // A token made by an anonymous client would let it in after tokens have become required.
        if permission.service == nil, kind != .principal { return false }
        return has { $0.meets(permission) }
    }

    /// Returns what all names begin with that it may read in the database.
    func readablePrefix(in database: Int) -> [UInt8] {
        let names = grants.filter {
            $0.service ?? .cache == .cache && $0.verbs.contains(.read) && $0.database ?? database == database
        }.map(\.name)
        return names.reduce(names.first ?? []) { zip($0, $1).prefix { $0.0 == $0.1 }.map(\.0) }
    }

    /// Cache hits ask this, because it needs no copy of the key.
    func may(_ verb: Verb, key: UnsafeRawBufferPointer, in database: Int = 0) -> Bool {
        has { grant in
            // The grant `all` has no service, and the empty prefix as its name.
            grant.service ?? .cache == .cache && (grant.isPrefix || grant.name.count == key.count)
                && key.starts(with: grant.name) && grant.verbs.contains(verb) && grant.database ?? database == database
        }
    }
}
