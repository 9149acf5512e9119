// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
import Synchronization
package import SynclineAccessCore
package import SynclineFormats
package import SynclineLoopSupport
package import SynclinePorts
package import SynclineSecrets

/// The tokens that are valid at this node, and what each client has spent. Any thread may ask it.
package final class Authenticator: Sendable {
    /// The values of the label of a metric.
    package enum Event: String, Sendable {
        case anonymous, refused, throttled
        case failedLogin = "failed_login"
    }

    /// Tokens are looked up by their digests, so a guesser cannot steer how long a comparison takes.
    private struct Logins {
        var admins: [[UInt8]: Login] = [:]
        var principals: [[UInt8]: Login] = [:]
        var version: UInt64?
        /// The digests of both tables, by the numbers in their access key ids.
        var digests: [UInt64: [UInt8]] = [:]
        var sqsKeys: SQSKeys?
    }

    package let mode: Protection
    let trail: AuditTrail
    package let count: @Sendable (Event, Int) -> Void
    /// Clients have this login until they give a token.
    package let anonymousLogin: Login
    package let anonymous: AnonymousClients
    /// The proxies that may name the client for whom they ask.
    package let proxies: NetworkList
    private let rates: Principal.Limits
    private let adminBucket: RateBucket
    private let clock: @Sendable () -> Int64
    private let logins = Mutex(Logins())
    private let follower = Mutex<NIOLoopBound<AccessFollower>?>(nil)

    package init(
        mode: Protection = .off,
        rates: Principal.Limits = Principal.Limits(),
        proxies: NetworkList = NetworkList(),
        audit: Logger? = nil,
        clock: @escaping @Sendable () -> Int64 = { WallClock.milliseconds },
        count: @escaping @Sendable (Event, Int) -> Void = { _, _ in }
    ) {
        (self.mode, self.rates, self.clock, self.count) = (mode, rates, clock, count)
        self.proxies = proxies
        trail = AuditTrail(audit)
        anonymous = AnonymousClients(rates: rates)
        adminBucket = RateBucket(Principal.Limits(), defaults: rates)
        anonymousLogin =
            switch mode {
            case .off: Login(.unchecked, Principal.defaultName, [.all])
            case .optional: Login(.anonymous, Principal.defaultName, [.all])
            case .required: Login(.nobody, Principal.defaultName, [])
            }
    }

    var hasRates: Bool { adminBucket.hasRate }

    /// The version of the table of tokens, or nil until the system shard has answered once.
    var version: UInt64? { logins.withLock(\.version) }

    /// Returns the seats of a connection that has not logged in, or none if there is no room. A proxy speaks for many
    /// clients, so it is not held to the share of one address.
    package func seat(for address: ClientAddress, among all: Budget) -> [Budget.Part] {
        address.isAmong(proxies) ? all.take(1).map { [$0] } ?? [] : anonymous.seat(for: address, among: all)
    }

    // MARK: Tokens

    /// A client that names no principal, or `default`, is whichever principal has the token.
    package func login(_ token: [UInt8], as name: String?) throws(Problem) -> Login {
        try login(digest: Cryptography.sha256(token), as: name)
    }

    private func login(digest: [UInt8], as name: String?) throws(Problem) -> Login {
        let (found, isLoaded) = logins.withLock { ($0.admins[digest] ?? $0.principals[digest], $0.version != nil) }
        guard let found else { throw isLoaded ? .wrongToken : .loading }
        guard clock() < found.expiresAt, [nil, Principal.defaultName, found.name].contains(name) else {
            throw .wrongToken
        }
        return found
    }

    /// A token that was made at another node a moment ago is not wrong, so the table is read again before a login
    /// fails. The future also takes the delay that an address has earned by guessing.
    package func reconsider(
        _ token: [UInt8],
        as name: String?,
        from address: ClientAddress,
        on loop: any EventLoop
    ) -> EventLoopFuture<Void> {
        refresh(on: loop).flatMap { [self] in
            do throws(Problem) {
                _ = try login(token, as: name)
            } catch {
                if error.kind == .wrongToken { return failLogin(from: address, on: loop) }
            }
            return loop.makeSucceededVoidFuture()
        }
    }

    /// Counts and logs a failed login. The future takes the delay that the address has earned.
    package func failLogin(from address: ClientAddress, on loop: any EventLoop) -> EventLoopFuture<Void> {
        count(.failedLogin, 1)
        trail.failedLogin(from: address, at: loop.now)
        return loop.scheduleTask(in: anonymous.noteFailure(of: address, at: loop.now)) {}.futureResult
    }

    // MARK: Signatures

    /// Finds the token that an access key id names. That proves nothing until a signature has been checked.
    package func signer(_ number: UInt64?) throws(Problem) -> SQSSigner {
        let (keys, digest) = logins.withLock { logins in (logins.sqsKeys, number.flatMap { logins.digests[$0] } ?? []) }
        guard let keys else { throw Problem(.wrongToken, SQSSigner.noKey) }
        return SQSSigner(login: try login(digest: digest, as: nil), digest: digest, keys: keys)
    }

    func signer(of login: Login) throws(Problem) -> SQSSigner {
        let known = logins.withLock(\.self)
        guard let keys = known.sqsKeys else { throw Problem(.wrongState, SQSSigner.noKey) }
        guard let entry = [known.admins, known.principals].joined().first(where: { $0.value === login }) else {
            throw .loginEnded
        }
        return SQSSigner(login: login, digest: entry.key, keys: keys)
    }

    // MARK: Changes

    package func adopt(_ keys: SQSKeys) { logins.withLock { $0.sqsKeys = keys } }

    package func adopt(adminTokens secret: Secret) {
        replace(\.admins) { known in
            secret.lines.map { Cryptography.sha256(Array($0.revealed.utf8)) }.map {
                ($0, known.admins[$0] ?? Login(.principal, Principal.adminName, [.all], bucket: adminBucket))
            }
        }
    }

    func adopt(_ table: AccessTable) {
        replace(\.principals) { known in
            known.version = table.version
            return table.principals.flatMap { [old = known.principals] principal in
                let kept = principal.tokens.map { token in
                    old[token.digest].flatMap { $0.stands(for: token, of: principal) ? $0 : nil }
                }
                for case let login? in kept { login.widen(to: principal.grants) }
                let bucket = kept.compactMap { $0?.bucket }.first ?? RateBucket(principal.limits, defaults: rates)
                return zip(principal.tokens, kept).map { ($0.digest, $1 ?? Login(principal, $0, bucket)) }
            }
        }
    }

    private func replace(
        _ part: any WritableKeyPath<Logins, [[UInt8]: Login]> & Sendable,
        with make: (inout Logins) -> [([UInt8], Login)]
    ) {
        let ended = logins.withLock { logins in
            let next = Dictionary(make(&logins)) { first, _ in first }
            let old = exchange(&logins[keyPath: part], with: next)
            let digests = [logins.admins.keys, logins.principals.keys].joined()
            logins.digests = Dictionary(digests.map { (SQSKeys.number(of: $0), $0) }) { first, _ in first }
            return old.filter { next[$0] !== $1 }
        }
        for login in ended.values { login.ended.fire() }
    }

    /// Ends the logins whose tokens have expired, and logs the refusals that were only counted.
    func tick(at now: NIODeadline) {
        let date = clock()
        for login in logins.withLock(\.principals).values where login.expiresAt <= date { login.ended.fire() }
        // A clock that was ahead and has been set right must not leave valid tokens dead.
        logins.withLock { logins in
            for (digest, old) in logins.principals where date < old.expiresAt && old.ended.isFired {
                logins.principals[digest] = Login(
                    .principal,
                    old.name,
                    old.grants,
                    bucket: old.bucket,
                    expiresAt: old.expiresAt
                )
            }
        }
        trail.flush(at: now)
    }

    /// Keeps the table up to date from now on. Call it on the port's loop.
    package func follow(_ port: any RequestPort) {
        guard mode != .off else { return }
        let bound = NIOLoopBound(AccessFollower(self, port), eventLoop: port.eventLoop)
        follower.withLock { $0 = bound }
        bound.value.poll()
    }

    /// The future succeeds when a read of the table that began after this call has ended, well or badly.
    package func refresh(on loop: any EventLoop) -> EventLoopFuture<Void> {
        guard let follower = follower.withLock(\.self) else { return loop.makeSucceededVoidFuture() }
        return follower.eventLoop.flatSubmit { follower.value.read() }.hop(to: loop)
    }
}

extension Login {
    fileprivate convenience init(_ principal: Principal, _ token: TokenRecord, _ bucket: RateBucket) {
        self.init(.principal, principal.name, principal.grants, bucket: bucket, expiresAt: token.expiresAt)
    }

    fileprivate func stands(for token: TokenRecord, of principal: Principal) -> Bool {
        // Nearly all principals are unchanged, and comparing each grant with each would take long for a full table.
        name == principal.name && (grants == principal.grants || grants.allSatisfy { $0.isWithin(principal.grants) })
            && bucket?.limits == principal.limits
            && expiresAt == token.expiresAt ?? .max
    }
}
