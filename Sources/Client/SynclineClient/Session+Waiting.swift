// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

/// A command that may wait at the server: how to write it, and what takes its effect back.
struct WaitingRequest: Sendable {
    let command: Command
    /// The words that follow the wait, and those that follow the sequence number.
    var options: [String] = []
    var operands: [String] = []
    /// The commands that take back a grant that came after its caller had gone. Nil means that it cannot be taken back.
    let undo: [Command]?
    /// Whether the caller will never release a grant that it was not told of.
    var isScoped = false

    func make(_ wait: LockWait, _ sequence: UInt64) -> Command {
        var command = command
        command.append(wait: wait)
        for word in options + ["SEQ", "\(sequence)"] + operands { command.append(word) }
        return command
    }
}

extension Session {
    /// Sends a request that may wait, on a connection of its own, and waits for the answer.
    ///
    /// When the connection breaks it is sent again elsewhere under the same number, which keeps its place in the queue.
    /// Cancelling the task, or losing the session, closes the connection, which takes the request out of the queue.
    ///
    /// - Parameter denial: the message to throw if the request is not granted in time.
    func acquire(_ request: WaitingRequest, _ wait: LockWait, denial: String) async throws(SynclineError) -> RESPValue {
        guard let handle = keeper.beginWait() else { throw lostError() }
        defer { keeper.endWait(handle) }
        let reply = try await handle.run { () async throws(SynclineError) in try await attempts(wait, request, handle) }
        guard !reply.isNull else { throw SynclineError(code: .notAcquired, message: denial) }
        return reply
    }

    /// Acquires something whose grant is answered with one fencing token.
    func token(_ request: WaitingRequest, _ wait: LockWait, denial: String) async throws(SynclineError) -> UInt64 {
        try await Reply.token(acquire(request, wait, denial: denial), request.command.verb)
    }

    private func attempts(
        _ wait: LockWait,
        _ request: WaitingRequest,
        _ handle: WaitHandle
    ) async throws(SynclineError) -> RESPValue {
        var sequence = keeper.nextSequence()
        do {
            if wait == .none { return try await client.commands.call(request.make(.none, sequence)) }
            return try await attempts(wait, request, handle, sequence: &sequence)
        } catch {
            if error.outcome == .unknown, wait == .none || handle.end == nil {
                takeBack(request, sequence, by: request.undo?.map(numbered))
            }
            throw error
        }
    }

    private func attempts(_ wait: LockWait, _ request: WaitingRequest, _ handle: WaitHandle, sequence: inout UInt64)
        async throws(SynclineError) -> RESPValue
    {
        let ticket = client.waitingRoom.enter()
        defer { client.waitingRoom.leave(ticket) }
        var state = WaitState(service: .locks, ticket: ticket)
        if case .upTo(let duration) = wait { state.deadline = .now + duration }
        while true {
            if let end = handle.end { throw await ended(end, request, state.isUnknown ? sequence : nil) }
            // Only a party that holds something can be part of a deadlock, so the cluster has to see its waits.
            if hasOwner || tokens.count > 0 { client.waitingRoom.admit(ticket) }
            guard let value = try await client.waitOnce(&state, handle, { request.make($0, sequence) }) else {
                continue
            }
            if value.isNull, state.goOn() {
                // The old number would only get the same answer.
                sequence = keeper.nextSequence()
                continue
            }
            guard case .error(let text) = value else { return value }
            let error = SynclineError(serverText: text)
            if error.code == .cancelled, handle.end == nil {
                // The server mistook the broken connection of an earlier attempt for a client that had gone. That
                // request is over, so the next attempt is a new one.
                sequence = keeper.nextSequence()
                state.isUnknown = false
            } else if !error.isTransient {
                throw error.code == .cancelled ? error : error.after(unknownSending: state.isUnknown)
            } else if error.outcome == .unknown {
                state.isUnknown = true
            }
        }
    }

    /// Returns the error for a wait that was ended from outside, after making sure that no grant remains.
    /// - Parameter sequence: the number of an attempt that may have been carried out, if there is one.
    private func ended(_ end: WaitHandle.End, _ request: WaitingRequest, _ sequence: UInt64?) async -> SynclineError {
        guard end == .cancelled else { return lostError().after(unknownSending: sequence != nil) }
        guard let sequence else { return .taskCancelled }
        let undo = request.undo?.map(numbered)
        // This needs a separate task, because this one is cancelled.
        let outcome = await Task { await settle(request, sequence, by: undo) }.value
        if outcome == .unknown { takeBack(request, sequence, by: undo) }
        return SynclineError(code: .cancelled, message: "the task was cancelled while it waited", outcome: outcome)
    }

    /// Goes on in the background until no grant can remain, which the session would otherwise renew for ever.
    private func takeBack(_ request: WaitingRequest, _ sequence: UInt64, by undo: [Command]?) {
        guard request.isScoped, let undo else { return }
        Task { [keeper, commands = client.commands] in
            guard await keeper.insist(on: request.make(.none, sequence), over: commands)?.isNull == false else {
                return
            }
            for command in undo { await keeper.insist(on: command) }
        }
    }

    /// Asks under the same number what became of the request, and takes back a grant that came too late.
    private func settle(_ request: WaitingRequest, _ sequence: UInt64, by undo: [Command]?) async
        -> SynclineError.Outcome
    {
        let deadline = ContinuousClock.now + client.configuration.requestTimeout
        guard let reply = await question(request, sequence, deadline) else { return .unknown }
        if case .error(let text) = reply {
            let error = SynclineError(serverText: text)
            // The wait was cancelled at the server too: nothing came of it.
            return error.code == .cancelled ? .notDone : error.after(unknownSending: true).outcome
        }
        guard !reply.isNull else { return .notDone }
        guard let undo else { return .done }
        for command in undo {
            do throws(SynclineError) {
                _ = try await client.commands.call([command], deadline: deadline)[0].get()
            } catch {
                // Nothing is held either when there is no such session, or no such hold, any more.
                guard [.noSession, .sessionEnded, .notHeld].contains(error.code) else { return .unknown }
            }
        }
        return .notDone
    }

    /// Sends a request once more with a minimal wait, which replaces and so ends the one in the wait queue.
    /// Returns nil if no node answers.
    private func question(
        _ request: WaitingRequest,
        _ sequence: UInt64,
        _ deadline: ContinuousClock.Instant
    ) async -> RESPValue? {
        let command = request.make(.upTo(.milliseconds(1)), sequence)
        for _ in 0..<3 {
            guard let connection = try? await client.waiting.checkOut(for: .locks, deadline: deadline) else {
                return nil
            }
            let timeout = client.configuration.requestTimeout
            let value = try? await client.send(command, on: connection, timeout: timeout, WaitHandle())
            if let value { return value }
        }
        return nil
    }
}
