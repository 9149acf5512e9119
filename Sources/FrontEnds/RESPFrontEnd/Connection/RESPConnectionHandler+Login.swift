// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineAccessCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclineRESP
import SynclineRedisCommands
import SynclineSecrets
import SynclineServices

extension RESPConnectionHandler {
    typealias Credentials = (name: String?, token: [UInt8])

    private static let allowedBeforeLogin: [CommandID] = [.auth, .hello, .quit, .reset]
    private static let anonymousLimits = RESPLimits(
        bulkBytes: 4_096,
        commandBytes: 4_096,
        arguments: 16,
        lineBytes: 4_096
    )
    private static let noPassword =
        "ERR AUTH <password> called without any password configured for the default user. "
        + "Are you sure your configuration is correct?"

    func needsNoLogin(_ id: CommandID, _ command: RESPCommand) -> Bool {
        Self.allowedBeforeLogin.contains(id) || isOpenAtSentinel(id, command)
    }

    /// Returns what an `AUTH` or a `HELLO` logs in with.
    func credentials(_ id: CommandID?, _ command: RESPCommand) -> Credentials? {
        func token(_ index: Int) -> [UInt8] { [UInt8](buffer: command.argument(index)) }
        if id == .auth, (2...3).contains(command.count) {
            return (command.count == 3 ? command.text(1) : nil, token(command.count - 1))
        }
        guard id == .hello else { return nil }
        return stride(from: 2, to: command.count - 2, by: 2).first { command.text($0).uppercased() == "AUTH" }
            .map { (command.text($0 + 1), token($0 + 2)) }
    }

    func authenticate(_ command: RESPCommand) {
        guard let credentials = credentials(.auth, command) else { return writeError(RedisError.syntax.line) }
        // Where there are no tokens, a password alone is taken for a mistake, as in Redis.
        if services.authenticator.mode == .off, credentials.name == nil { return writeError(Self.noPassword) }
        do { try logIn(credentials) } catch { return writeError(error.line) }
        writer.simple("OK")
    }

    /// A login that fails leaves the connection as it was.
    func logIn(_ credentials: Credentials) throws(Problem) {
        guard services.authenticator.mode != .off else {
            // Redis' one user may come with any password.
            if credentials.name == Principal.defaultName { return }
            throw .wrongToken
        }
        let login = try services.authenticator.login(credentials.token, as: credentials.name)
        // The other token of the same principal has the same bucket, and it keeps what the connection has begun.
        guard login.bucket !== caller.login.bucket || caller.login.kind == .nobody else {
            return become(login, places: seat.places)
        }
        let place = try login.bucket?.takeConnection()
        endPushes()
        become(login, places: place.map { [$0] } ?? [])
    }

    /// A connection is anonymous at its start and after `RESET`.
    func becomeAnonymous() {
        // Otherwise one `RESET` after another would put the deadline off forever.
        guard !seat.awaitsLogin else { return }
        let authenticator = services.authenticator
        become(authenticator.anonymousLogin, places: [])
        guard authenticator.mode == .required else { return }
        seat.places = authenticator.seat(for: caller.accessContext.address, among: services.anonymousSeats)
        let patience = seat.places.isEmpty ? AnonymousClients.shortPatience : AnonymousClients.patience
        let timer = context?.eventLoop.assumeIsolated().scheduleTask(in: patience) {
            self.dismiss("NOAUTH the connection did not log in within \(patience.nanoseconds / 1_000_000) ms")
            self.context?.close(promise: nil)
        }
        seat.awaitLogin(until: timer)
    }

    private func become(_ login: Login, places: [Budget.Part]) {
        seat.leave()
        charge()
        caller.accessContext.login = login
        host = nil
        seat.places = places
        gate.follow(caller.accessContext)
        input.parser.limits = login.kind == .nobody ? Self.anonymousLimits : services.configuration.limits
        entry?.description.withLock { $0.user = login.name }
        if login.kind == .principal, let channel = context?.channel { seat.listen(to: login, on: channel) }
    }

    /// Answers what is in flight, gives the reason and closes.
    func dismiss(_ line: String) {
        endPushes()
        // An idle client may keep its side open, while the principal's other token needs the place.
        seat.places = []
        replyMode.turnOn()
        close(afterError: line)
    }

    /// Writes the refusal and returns false if a command that the connection answers itself is not allowed.
    func isAllowed(_ name: String, _ permissions: [Permission] = []) -> Bool {
        do { try caller.accessContext.require(permissions, for: name) } catch {
            writeError(error.line)
            return false
        }
        return true
    }
}
