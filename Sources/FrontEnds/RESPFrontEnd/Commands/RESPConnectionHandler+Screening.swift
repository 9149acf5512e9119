// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclineRESP
import SynclineRedisCommands
import SynclineSecrets
import SynclineServices

// A client that is over its rate gets no error, because clients answer errors by trying again at once. Its next command
// is held instead, and nothing more is read meanwhile.
extension RESPConnectionHandler {
    /// Held commands wake at multiples of this many nanoseconds. Their writes then share a sync of the log, instead of
    /// each holding up other principals with one of its own. The extra wait becomes credit, so the rate stays the same.
    private static let beat: UInt64 = 100_000_000

    /// Where there are tokens or rates, every command but a cache hit comes through here.
    func screen(_ command: RESPCommand) {
        let (id, isFree) = classify(command)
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
        if authenticator.mode != .off, let (name, token) = credentials(id, command),
            (try? authenticator.login(token, as: name)) == nil
        {
            return hold(
                command,
                until: authenticator.reconsider(token, as: name, from: caller.accessContext.address, on: loop)
            )
        }
        guard let quota = gate.meter?.quota, !isFree else { return accept(command) }
        let debt = quota > 0 ? .zero : charge()
        guard debt > .zero else {
            gate.meter?.spend(operations: 1, bytes: command.buffer.readableBytes)
            return accept(command)
        }
        authenticator.count(.throttled, 1)
        entry?.description.withLock { $0.throttled += 1 }
        // The command is paid for at once, so that the next connection of the bucket waits longer.
        gate.meter?.bucket.charge(operations: 1, bytes: command.buffer.readableBytes, at: loop.now)
        let beats = ((loop.now + debt).uptimeNanoseconds + Self.beat - 1) / Self.beat
        let due = min(.uptimeNanoseconds(beats * Self.beat), loop.now + CommandGate.longestHold)
        let pause = loop.assumeIsolated().scheduleTask(deadline: due) {
            if debt < CommandGate.longestHold { self.gate.meter?.resume() }
        }
        hold(command, until: pause.futureResult)
    }

    /// What keeps or gives back a lock or a message is free, and so is what a client says to open and test a
    /// connection.
    private func classify(_ command: RESPCommand) -> (id: CommandID?, isFree: Bool) {
        command.buffer.withUnsafeReadableBytes { bytes in
            let arguments = RESPArguments(bytes: bytes, slots: command.slots)
            guard arguments.count > 0, let id = table.find(arguments[0]) else { return (nil, false) }
            guard gate.meter != nil, id.accepts(count: arguments.count) else { return (id, false) }
            switch id {
            case .auth, .hello, .quit, .select, .nodes, .sentinel, .role: return (id, true)
            case .ping: return (id, arguments.count == 1)
            case .client:
                return (id, arguments[1].isOption("SETINFO") || arguments[1].isOption("SETNAME"))
            default: return (id, (try? id.operation(for: arguments))?.operation.isFree == true)
            }
        }
    }

    func hold(_ command: RESPCommand, until release: EventLoopFuture<Void>) {
        gate.isHolding = true
        // A future that is already complete must not take further commands from within this one.
        release.flatMap { release.eventLoop.submit {} }.assumeIsolated().whenComplete { _ in
            self.gate.isHolding = false
            self.replies.resumedAt = self.caller.now
            guard !self.isClosing else { return }
            self.accept(command)
            self.advance()
            self.resume()
            self.flush()
        }
    }

    /// Returns the debt of the connection's bucket.
    @discardableResult
    func charge() -> TimeAmount { gate.meter?.charge(at: caller.now) ?? .zero }
}
