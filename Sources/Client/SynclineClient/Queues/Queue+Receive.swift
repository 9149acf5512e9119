// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineRESP

extension Queue {
    /// Leases messages. Nobody else gets a message until it is settled or its lease expires.
    ///
    /// For a steady stream, use ``messages(_:)``, which keeps leases alive. A receive whose answer is lost is sent
    /// again, and the messages of the lost answer return to the queue without a counted attempt.
    ///
    /// - Parameters:
    ///   - count: the maximum number of messages, from 1 to 1024.
    ///   - wait: how long to wait for the first message, from zero to one hour. Cancelling the task ends the wait.
    ///   - lease: the length of the lease, from 1 ms to 12 hours. With nil, the queue's setting applies.
    ///   - maxBytes: the limit on the total size, at most 8 MiB (nil means 1 MiB). The first message may exceed it.
    /// - Returns: the messages, or an empty array if none arrived in time.
    public func receive(
        count: Int = 1,
        wait: Duration = .zero,
        lease: Duration? = nil,
        maxBytes: Int? = nil
    ) async throws(SynclineError) -> [QueueMessage] {
        try await receive(count: count, perKey: 1, wait: wait, lease: lease, maxBytes: maxBytes)
    }

    /// Receives up to `perKey` messages of each key, in order. Nobody gets more of a key until they are all settled.
    public func receive(count: Int, perKey: Int, wait: Duration = .zero, lease: Duration? = nil, maxBytes: Int? = nil)
        async throws(SynclineError) -> [QueueMessage]
    {
        func make(_ wait: LockWait) -> Command {
            var command = receiveCommand(count: count, wait: wait, lease: lease)
            if perKey != 1 { command.append("PERKEY", "\(perKey)") }
            return maxBytes.map { command.appending("MAXBYTES", "\($0)") } ?? command
        }
        let handle = WaitHandle()
        let value = try await handle.run { () async throws(SynclineError) in
            let id = randomName() + randomName()
            // If this fails, the leases still end.
            @Sendable func recall() async { _ = try? await call(Command("QUEUE.RECALL", name, id)) }
            do throws(SynclineError) {
                return try await client.wait(wait, lease: lease, handle, recover: recall) {
                    make($0).appending("ID", id)
                }
            } catch {
                if error.outcome == .unknown { Task { await recall() } }
                throw error
            }
        }
        return try Reply.deliveries(value, from: self)
    }

    func receiveCommand(count: Int, wait: LockWait, lease: Duration?) -> Command {
        var command = Command("QUEUE.RECEIVE", name, "COUNT", "\(count)")
        command.append(wait: wait)
        if let lease { command.append("LEASE", "\(lease.wholeMilliseconds)") }
        return command
    }

    // MARK: Settling by receipt

    /// Acknowledges messages, which removes them from the queue.
    ///
    /// - Returns: how many of these messages still existed. Acknowledging twice is not an error.
    /// - Throws: ``SynclineError`` with ``SynclineError/Code/stale`` if a delivery has already ended in another way, so
    ///   that its message is redelivered. The other receipts are still acknowledged.
    @discardableResult
    public func ack(_ receipts: String...) async throws(SynclineError) -> Int { try await ack(receipts) }

    /// Acknowledges an array of 1 to 4096 receipts; see ``ack(_:)-(String...)``.
    @discardableResult
    public func ack(_ receipts: [String]) async throws(SynclineError) -> Int {
        try await settle("QUEUE.ACK", receipts)
    }

    /// Reports a failed attempt. Each message is redelivered after the delay, or becomes a dead letter if its attempts
    /// are used up. Other messages with the same key wait for it.
    ///
    /// - Parameters:
    ///   - delay: the time until the redelivery, at most 366 days.
    ///   - reason: a text of at most 1024 bytes, which is kept with a dead letter.
    @discardableResult
    public func nack(
        _ receipts: [String],
        delay: Duration = .zero,
        reason: String = ""
    ) async throws(SynclineError) -> Int {
        var options: [String] = []
        if delay > .zero { options += ["DELAY", "\(delay.wholeMilliseconds)"] }
        if !reason.isEmpty { options += ["REASON", reason] }
        return try await settle("QUEUE.NACK", receipts, options, doubtful: .stale)
    }

    /// Returns messages unread, which does not count as an attempt.
    @discardableResult
    public func giveBack(_ receipts: [String], delay: Duration = .zero) async throws(SynclineError) -> Int {
        let options = delay > .zero ? ["DELAY", "\(delay.wholeMilliseconds)"] : []
        return try await settle("QUEUE.RETURN", receipts, options, doubtful: .stale)
    }

    /// Turns messages that nobody can process into dead letters immediately.
    @discardableResult
    public func reject(_ receipts: [String], reason: String = "") async throws(SynclineError) -> Int {
        try await settle("QUEUE.REJECT", receipts, reason.isEmpty ? [] : ["REASON", reason], doubtful: .stale)
    }

    /// Restarts a lease from now.
    ///
    /// - Parameter lease: the new length of the lease, from 1 ms to 12 hours.
    /// - Returns: false if the message no longer exists.
    @discardableResult
    public func extend(_ receipt: String, lease: Duration) async throws(SynclineError) -> Bool {
        try await settle("QUEUE.EXTEND", [receipt], ["LEASE", "\(lease.wholeMilliseconds)"]) > 0
    }

    /// - Parameter doubtful: a refusal that a first sending may have brought about itself, so that it does not tell
    ///   what became of the request.
    func settle(
        _ verb: String,
        _ receipts: [String],
        _ options: [String] = [],
        doubtful: SynclineError.Code? = nil
    ) async throws(SynclineError) -> Int {
        guard !receipts.isEmpty else { return 0 }
        var command = Command(verb, name)
        for word in receipts + options { command.append(word) }
        let reply = try await client.settlements.call([command], doubtful: doubtful)[0].get()
        return try Reply.count(reply.value, verb)
    }
}
