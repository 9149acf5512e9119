// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclinePrimitives
import SynclineRESP
import SynclineRedisCommands
import SynclineSecrets
import SynclineServices

/// What an `AUTH` or a `HELLO` logs in with.
struct Credentials {
    let name: String?
    let token: [UInt8]

    init?(_ id: CommandID?, _ command: RESPCommand) {
        if id == .auth, (2...3).contains(command.count) {
            name = command.count == 3 ? command.text(1) : nil
            token = [UInt8](buffer: command.argument(command.count - 1))
            return
        }
        let options = stride(from: 2, to: command.count - 2, by: 2)
        guard id == .hello, let index = options.first(where: { command.text($0).uppercased() == "AUTH" }) else {
            return nil
        }
        name = command.text(index + 1)
        token = [UInt8](buffer: command.argument(index + 2))
    }
}

/// Decides who a connection may become, and keeps what it holds for its present login.
///
/// A login that fails changes nothing. A connection has at most one deadline for logging in, and it listens to the end
/// of at most one login.
struct LoginState {
    /// A login that has been granted, and that the connection is to adopt.
    struct Grant {
        let login: Login
        fileprivate var places: [Budget.Part] = []
        /// Whether what the connection has begun under its former login has to end.
        fileprivate(set) var isNewPrincipal = false
    }

    static let allowedBeforeLogin: [CommandID] = [.auth, .hello, .quit, .reset]
    static let anonymousLimits = RESPLimits(
        bulkBytes: 4_096,
        commandBytes: 4_096,
        arguments: 16,
        lineBytes: 4_096
    )
    private static let noPassword =
        "ERR AUTH <password> called without any password configured for the default user. "
        + "Are you sure your configuration is correct?"

    /// The places among the principal's connections, or among those that have not logged in.
    private var places: [Budget.Part] = []
    /// The timer that closes a connection that does not log in.
    private var deadline: Scheduled<Void>?
    private var listening: (login: Login, registration: UInt64)?

    /// Returns nil if the credentials are right and change nothing.
    func grant(_ credentials: Credentials, to present: Login, by authenticator: Authenticator) throws -> Grant? {
        guard authenticator.mode != .off else {
            // Where there are no tokens, a password alone is taken for a mistake, as in Redis.
            guard let name = credentials.name else { throw RedisError(line: Self.noPassword) }
            // Redis' one user may come with any password.
            if name == Principal.defaultName { return nil }
            throw Problem.wrongToken
        }
        let login = try authenticator.login(credentials.token, as: credentials.name)
        // The other token of the same principal has the same bucket, and it keeps what the connection has begun.
        guard login.bucket !== present.bucket || present.kind == .nobody else {
            return Grant(login: login, places: places)
        }
        let place = try login.bucket?.takeConnection()
        return Grant(login: login, places: place.map { [$0] } ?? [], isNewPrincipal: true)
    }

    /// Returns nil while a login is awaited. Otherwise one `RESET` after another would put the deadline off forever.
    func grantAnonymous(by authenticator: Authenticator) -> Grant? {
        deadline == nil ? Grant(login: authenticator.anonymousLogin) : nil
    }

    /// The channel is told when the login ends.
    mutating func adopt(_ grant: Grant, on channel: (any Channel)?) {
        leave()
        places = grant.places
        guard grant.login.kind == .principal, let channel else { return }
        let registration = grant.login.ended.register {
            channel.eventLoop.execute { channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.loginEnded) }
        }
        listening = (grant.login, registration)
    }

    /// Calls `expire` with the reason if a login is required and none comes in time.
    mutating func awaitLogin(
        from address: ClientAddress,
        at services: RESPServices,
        on loop: (any EventLoop)?,
        expire: @escaping (String) -> Void
    ) {
        invariant(deadline == nil, "a connection has two deadlines for logging in")
        guard services.authenticator.mode == .required else { return }
        places = services.authenticator.seat(for: address, among: services.anonymousSeats)
        let patience = places.isEmpty ? AnonymousClients.shortPatience : AnonymousClients.patience
        deadline = loop?.assumeIsolated().scheduleTask(in: patience) {
            expire("NOAUTH the connection did not log in within \(patience.nanoseconds / 1_000_000) ms")
        }
    }

    /// Lets a connection that has its places stay without a login, as Sentinel's clients do.
    func stay() { if !places.isEmpty { deadline?.cancel() } }

    mutating func releasePlaces() { places = [] }

    mutating func leave() {
        deadline?.cancel()
        if let listening { listening.login.ended.unregister(listening.registration) }
        self = LoginState()
    }
}
