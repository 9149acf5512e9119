// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
package import SynclineAccessCore
import SynclineLoopSupport

/// Who asks, and from where.
package struct AccessContext: Sendable {
    let authenticator: Authenticator
    package let address: ClientAddress
    package var login: Login

    package init(_ authenticator: Authenticator, from address: SocketAddress? = nil) {
        self.init(authenticator, for: ClientAddress(address))
    }

    package init(_ authenticator: Authenticator, for address: ClientAddress) {
        (self.authenticator, self.address) = (authenticator, address)
        login = authenticator.anonymousLogin
    }

    /// Says yes or no, as no other function does. Even if no permission is required, it still asks for a login.
    package func require(_ permissions: [Permission], for operation: String) throws(Problem) {
        let unmet = permissions.first { !login.may($0) }
        let problem: Problem
        switch (login.kind, unmet) {
        case (.unchecked, nil): return
        case (.unchecked, _): throw .tokensAreOff
        case (.anonymous, nil): return authenticator.count(.anonymous, 1)
        case (.anonymous, _), (.nobody, _): problem = .noToken
        case (.principal, _) where login.ended.isFired: problem = .loginEnded
        case (.principal, nil): return
        case (.principal, let permission?): problem = .forbidden(login.name, permission)
        }
        authenticator.count(.refused, 1)
        authenticator.trail.refused(self, operation, name: unmet?.object ?? "", problem, at: .now())
        throw problem
    }

    /// Logs the outcome of an operation if it is administrative.
    package func record(
        _ operation: String,
        _ permissions: [Permission],
        _ problem: @autoclosure () -> Problem?,
        _ details: Logger.Metadata = [:]
    ) {
        guard let permission = permissions.first(where: { $0.verb == .admin }) else { return }
        authenticator.trail.acted(self, operation, name: permission.object, problem(), details)
    }

    /// The caller's rate bucket, or nil if no rate applies.
    package var bucket: RateBucket? {
        if let bucket = login.bucket { return bucket.hasRate ? bucket : nil }
        return authenticator.hasRates ? authenticator.anonymous.bucket(of: address) : nil
    }
}

extension Problem {
    static let noToken = Problem(
        .unauthenticated,
        "this request needs a token in the header 'Authorization: Bearer TOKEN'",
        inRedis: "Authentication required."
    )
    package static let wrongToken = Problem(
        .wrongToken,
        "the token is unknown, has expired or was revoked",
        inRedis: "invalid username-password pair or user is disabled."
    )
    package static let loginEnded = Problem(
        .unauthenticated,
        "the token was revoked or has expired, or its permissions have changed; nothing was done, log in again"
    )
    static let loading = Problem(.loading, "this node has not yet learned the cluster's tokens; try again shortly")
    static let tokensAreOff = Problem(.invalid, "this node does not use tokens; start it with an admin-token")

    fileprivate static func forbidden(_ principal: String, _ permission: Permission) -> Problem {
        let wanted = permission.extent == .some ? "a grant within" : "the grant"
        return Problem(
            .forbidden,
            "principal '\(principal)' needs \(wanted) '\(permission.shortened)'; nothing was done"
        )
    }
}

extension Permission {
    /// A key may be far longer than a line should be.
    fileprivate var shortened: Permission {
        Permission(verb, service, Array(name.prefix(Grant.maxBytes)), extent, database: database)
    }

    /// The permission without its verb, for the log: `queue:orders`. A key may hold a session's id, and so may a
    /// channel, which is named after a key in keyspace events.
    fileprivate var object: String {
        let isHidden = (service == .cache || service == .channel) && !name.isEmpty
        let shown = isHidden ? Permission(verb, service, Array("(hidden)".utf8), extent, database: database) : shortened
        return String(shown.description.drop { $0 != " " }.dropFirst())
    }
}
