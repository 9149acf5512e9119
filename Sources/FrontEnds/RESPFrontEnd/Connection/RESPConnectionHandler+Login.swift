// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineSecrets
import SynclineServices

// Carries out what `LoginState` and `CommandGate` decide.
extension RESPConnectionHandler {
    func needsNoLogin(_ id: CommandID, _ command: RESPCommand) -> Bool {
        LoginState.allowedBeforeLogin.contains(id) || sentinel.isOpen(to: id, command)
    }

    func logIn(_ credentials: Credentials) throws {
        if let grant = try seat.grant(credentials, to: caller.login, by: services.authenticator) { adopt(grant) }
    }

    /// A connection is anonymous at its start and after `RESET`.
    func becomeAnonymous() {
        guard let grant = seat.grantAnonymous(by: services.authenticator) else { return }
        adopt(grant)
        seat.awaitLogin(from: caller.accessContext.address, at: services, on: eventLoop) { reason in
            self.dismiss(reason)
            self.context?.close(promise: nil)
        }
    }

    private func adopt(_ grant: LoginState.Grant) {
        let login = grant.login
        if grant.isNewPrincipal { endPushes() }
        seat.adopt(grant, on: socket)
        charge()
        caller.accessContext.login = login
        host = nil
        gate.follow(caller.accessContext)
        input.parser.limits = login.kind == .nobody ? LoginState.anonymousLimits : services.configuration.limits
        entry?.description.withLock { $0.user = login.name }
    }

    /// Answers what is in flight, gives the reason and closes.
    func dismiss(_ line: String) {
        endPushes()
        // An idle client may keep its side open, while the principal's other token needs the place.
        seat.releasePlaces()
        replyMode.turnOn()
        close(afterError: line)
    }

    /// Where there are tokens or rates, every command but a cache hit comes through here.
    func screen(_ command: RESPCommand) {
        let (id, isFree) = gate.classify(command, in: table)
        if caller.login.kind == .nobody {
            // A login may stand before this command.
            advance()
            guard !isClosing else { return }
        }
        if caller.login.kind == .nobody, id.map({ needsNoLogin($0, command) }) != true {
            do { try caller.accessContext.require([], for: id.map { table[$0].name } ?? "") } catch {
                return refuse(id ?? .ping, error.line)
            }
        }
        guard let loop = context?.eventLoop else { return }
        let authenticator = services.authenticator
        if authenticator.mode != .off, let given = Credentials(id, command),
            (try? authenticator.login(given.token, as: given.name)) == nil
        {
            let address = caller.accessContext.address
            return hold(command, until: authenticator.reconsider(given.token, as: given.name, from: address, on: loop))
        }
        guard !isFree, let pause = gate.pay(bytes: command.buffer.readableBytes, for: caller, on: loop) else {
            return accept(command)
        }
        authenticator.count(.throttled, 1)
        entry?.description.withLock { $0.throttled += 1 }
        let timer = loop.assumeIsolated().scheduleTask(deadline: pause.end) { self.gate.resume(after: pause) }
        hold(command, until: timer.futureResult)
    }

    func hold(_ command: RESPCommand, until release: EventLoopFuture<Void>) {
        gate.hold()
        // A future that is already complete must not take further commands from within this one.
        release.flatMap { release.eventLoop.submit {} }.assumeIsolated().whenComplete { _ in
            self.gate.release()
            self.replies.resumedAt = self.caller.now
            guard !self.isClosing else { return }
            self.accept(command)
            self.advance()
            self.resume()
            self.flush()
        }
    }

    func charge() { gate.charge(at: caller.now) }
}
