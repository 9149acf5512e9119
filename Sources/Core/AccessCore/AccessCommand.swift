// SPDX-License-Identifier: Apache-2.0

/// A command changes the principals, which the system shard holds.
package enum AccessCommand: Sendable, Equatable {
    /// Adds a token, and its principal if that is missing. An existing principal must already have the grants and
    /// limits that are given, and it loses the tokens that expired before `now`, a Unix time in milliseconds.
    case create(name: String, TokenRecord, grants: [Grant]?, Principal.Limits, now: UInt64)
    /// Replaces the grants and the limits that are given.
    case update(name: String, grants: [Grant]?, Principal.Limits)
    /// Removes one token, or without an id the principal with all of its tokens.
    case revoke(name: String, id: String?)

    /// The name of the principal that the command is about.
    package var name: String {
        switch self {
        case .create(let name, _, _, _, _), .update(let name, _, _), .revoke(let name, _): name
        }
    }

    /// A full disk must not keep anybody from taking a token or a grant away.
    package var needsRoom: Bool { if case .create = self { true } else { false } }
}

package enum AccessResponse: Sendable, Equatable {
    case changed(version: UInt64)
    /// The table is nil if it is not newer than the one that the asker knows.
    case table(AccessTable?)
    case refused(AccessRefusal)
}

package enum AccessRefusal: UInt8, Error {
    /// The name is malformed or reserved.
    case badName = 1
    /// A principal would have no grant, or more than `Principal.maxGrants`.
    case badGrants = 2
    case noPrincipal = 3
    case noToken = 4
    /// The principal exists with other grants or limits.
    case differs = 5
    /// The digest is malformed or already registered.
    case tokenTaken = 6
    case tooManyTokens = 7
    case tableFull = 8
    /// Only 0.14.0 says this, while a node of the system shard has not been met since the leader's start.
    case olderNode = 9
}
