// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

/// The progress of a waiting command over its attempts.
struct WaitState {
    let service: Service
    /// The end of the wait, or nil if it has none.
    var deadline: ContinuousClock.Instant?
    /// It is nil for a command that does not wait.
    let ticket: WaitingRoom.Ticket?
    /// The longest wait of one attempt, and the longest time for its answer beyond that.
    var longestAttempt: Duration?
    var round = 0
    var polls = 0
    /// Whether an earlier attempt may have been carried out.
    var isUnknown = false
    /// Whether an attempt has waited for less than was left.
    var wasShortened = false

    /// Prepares the next attempt after an empty answer. Returns false if that answer is the last.
    mutating func goOn() -> Bool {
        round = 0
        isUnknown = false
        return exchange(&wasShortened, with: false) && deadline.map { .now < $0 } ?? true
    }
}

/// Commands that wait at the server, each on a connection of its own.
extension SynclineClient {
    /// Sends a command until a node answers it, with what is left of the wait each time. Refusals are thrown, transient
    /// ones when no node does better in time.
    ///
    /// The command must be safe to send again: a receive that got lost gives its messages back, or their
    /// leases run out. Stopping `handle` closes the connection, which takes the command out of the wait queue.
    ///
    /// - Parameter lease: that of the messages, or nil if it is not known. A silent connection is given up within it.
    /// - Parameter recover: called before a command is sent again that may have been carried out.
    func wait(
        _ wait: Duration,
        lease: Duration?,
        _ handle: WaitHandle,
        recover: @Sendable () async throws(SynclineError) -> Void,
        _ make: (LockWait) -> Command
    ) async throws(SynclineError) -> RESPValue {
        let ticket = wait > .zero ? waitingRoom.enter() : nil
        defer { ticket.map(waitingRoom.leave) }
        var state = WaitState(service: .queues, deadline: .now + wait, ticket: ticket)
        state.longestAttempt = max((lease ?? .seconds(30)) / 3, .seconds(1))
        let limit = requestDeadline + wait
        while true {
            if handle.end != nil { throw .taskCancelled.after(unknownSending: state.isUnknown) }
            guard ContinuousClock.now <= limit else { throw .deadlinePassed.after(unknownSending: true) }
            if state.isUnknown { try await recover() }
            guard let value = try await waitOnce(&state, handle, make) else { continue }
            if value.elements?.isEmpty == true, state.goOn() { continue }
            guard case .error(let text) = value else { return value }
            let error = SynclineError(serverText: text)
            // The server may mistake a broken connection for a client that has gone.
            guard error.isTransient || error.code == .cancelled else {
                throw error.after(unknownSending: state.isUnknown)
            }
            if ContinuousClock.now >= limit { throw error.after(unknownSending: state.isUnknown) }
            if error.outcome == .unknown { state.isUnknown = true }
        }
    }

    /// Makes one attempt with what is left of the wait. Returns nil if the connection broke or the wait was ended.
    func waitOnce(
        _ state: inout WaitState,
        _ handle: WaitHandle,
        _ make: (LockWait) -> Command
    ) async throws(SynclineError) -> RESPValue? {
        if state.polls > 0 {
            let next = ContinuousClock.now + .seconds(min(state.polls, 4))
            await state.ticket?.wait(until: min(next, state.deadline ?? next), handle)
            guard handle.end == nil else { return nil }
        }
        guard state.ticket?.isAdmitted == true else { return try await poll(&state, make(.none)) }
        let limit = (state.deadline ?? .now) + configuration.requestTimeout
        let connection: Connection
        do throws(SynclineError) {
            guard ContinuousClock.now <= limit else { throw .deadlinePassed }
            guard let fresh = try await checkOut(state, deadline: limit, handle) else { return nil }
            connection = fresh
        } catch {
            state.round += 1
            if handle.end != nil || state.deadline == nil && error.isOutage { return nil }
            throw error.after(unknownSending: state.isUnknown)
        }
        state.round += 1
        var left = state.deadline.map { max(.zero, ContinuousClock.now.duration(to: $0)) }
        var grace = configuration.requestTimeout
        if let longest = state.longestAttempt, let whole = left {
            left = min(whole, longest)
            if longest < whole { state.wasShortened = true }
            // A link may be slow rather than silent, so each further attempt gets longer.
            grace = min(grace, longest * state.round)
        }
        do {
            let command = make(left.map(LockWait.upTo) ?? .forever)
            return try await send(command, on: connection, timeout: left.map { $0 + grace }, handle)
        } catch {
            // A wait that ends with its login had begun, and its grant may have been on the way.
            let failure = ConnectionFailure.from(error)
            if failure.wasSent || failure.code == .unauthenticated { state.isUnknown = true }
            return nil
        }
    }

    /// Asks without waiting, so that what is free is not held up by those who wait for other things.
    private func poll(_ state: inout WaitState, _ command: Command) async throws(SynclineError) -> RESPValue? {
        state.polls += 1
        state.wasShortened = true
        do {
            return try await (state.service == .locks ? commands : queues).call(command, repeatable: .no)
        } catch {
            if error.outcome == .unknown { state.isUnknown = true }
            let end = state.deadline.map { error.outcome == .unknown ? $0 + configuration.requestTimeout : $0 }
            guard error.isOutage, end.map({ .now < $0 }) ?? true else {
                throw error.after(unknownSending: state.isUnknown)
            }
            try? await Backoff.pause(round: state.polls, deadline: .now + .seconds(1))
            return nil
        }
    }

    /// Returns a connection to wait on, after a pause if this is not the first attempt. Returns nil as soon as the
    /// wait is ended, and a connection that opens later goes to the pool.
    private func checkOut(
        _ state: WaitState,
        deadline: ContinuousClock.Instant,
        _ handle: WaitHandle
    ) async throws(SynclineError) -> Connection? {
        let waiting = waiting
        let (results, source) = AsyncStream.makeStream(of: Result<Connection, SynclineError>.self)
        let attempt = Task {
            do throws(SynclineError) {
                if state.round > 0 { try await Backoff.pause(round: state.round, deadline: .now + .seconds(1)) }
                let connection = try await waiting.checkOut(for: state.service, deadline: deadline)
                if case .terminated = source.yield(.success(connection)) { waiting.checkIn(connection) }
            } catch {
                source.yield(.failure(error))
            }
            source.finish()
        }
        let interrupt: @Sendable () -> Void = {
            source.finish()
            attempt.cancel()
        }
        if !handle.attach(interrupt) { interrupt() }
        defer { handle.detach() }
        for await result in results { return try result.get() }
        attempt.cancel()
        return nil
    }

    /// Sends a command on a connection of the pool, and gives that back.
    func send(_ command: Command, on connection: Connection, timeout: Duration?, _ handle: WaitHandle) async throws
        -> RESPValue
    {
        guard handle.attach({ connection.close() }) else {
            waiting.checkIn(connection)
            throw ConnectionFailure(message: "the wait has ended")
        }
        // A node that hangs keeps its connections open; a fresh connection to it shows whether it still answers.
        let interval = configuration.probeInterval
        let probe = Task {
            while !Task.isCancelled {
                try await Task.sleep(for: interval)
                let isAlive = await waiting.isAlive(connection.endpoint, age: interval)
                // The connection may be another wait's by now.
                try Task.checkCancellation()
                if !isAlive { return connection.close() }
            }
        }
        defer { probe.cancel() }
        do {
            let value = try await connection.send(command.encoded(), timeout: timeout)
            handle.detach()
            waiting.checkIn(connection)
            return value
        } catch {
            handle.detach()
            connection.close()
            if handle.end == nil { selector.avoid(connection.endpoint) }
            throw error
        }
    }
}
