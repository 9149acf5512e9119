// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

extension SynclineClient {
    /// Returns the queue with this name, without contacting the cluster. Unless ``Queue/declare(_:)`` has created the
    /// queue, the first publish creates it with default settings.
    ///
    /// - Parameter name: 1 to 512 bytes of UTF-8.
    public func queue(_ name: String) -> Queue { Queue(name: name, client: self) }

    /// Returns a page of queues in the order of their names. Each queue's figures are summed over its lanes.
    ///
    /// - Parameters:
    ///   - prefix: the text with which the listed names begin.
    ///   - after: empty for the first page, and then the `next` value that the previous page returned.
    ///   - limit: the maximum size of the page, from 1 to 1000.
    /// - Returns: a page and the `after` value for the next one, which is empty after the last page.
    public func listQueues(
        prefix: String = "",
        after: String = "",
        limit: Int = 100
    ) async throws(SynclineError) -> (queues: [QueueStats], next: String) {
        var command = Command("QUEUE.LIST", "COUNT", "\(limit)")
        if !prefix.isEmpty { command.append("PREFIX", prefix) }
        if !after.isEmpty { command.append("AFTER", after) }
        let page = try await queues.call(command)
        return (try Reply.list(page["queues"], command.verb).map(Reply.queueStats), page["next"]?.string ?? "")
    }
}

/// A work queue: a message published to it is delivered to one consumer at a time until one has acknowledged it.
///
/// Delivery is *at least once*: a confirmed publish survives the loss of any minority of nodes, and a message is
/// redelivered when its consumer fails, dies or is too slow. Publishing is exact: a publish that is sent again, because
/// its first answer was lost, is stored once.
///
/// ```swift
/// let orders = client.queue("orders")
/// try await orders.publish("{\"order\": 7}", key: "customer-3")
/// for try await message in orders.messages() {
///     try await handle(message.body)
///     try await message.ack()
/// }
/// ```
public struct Queue: Sendable {
    public let name: String
    let client: SynclineClient

    // MARK: Publishing

    /// Publishes text; see ``publish(_:)-swift.method``.
    @discardableResult
    public func publish(_ text: String, key: String? = nil) async throws(SynclineError) -> String {
        try await publish(OutgoingMessage(text, key: key))
    }

    /// Stores a message, and returns once a majority of its replicas have it on disk.
    ///
    /// When an answer is lost, the publish is sent again under the same number, which has no second effect. At most 32
    /// publishes of a client to one queue are unanswered at a time; others wait for their turn.
    ///
    /// - Returns: the message's id or, if its ``OutgoingMessage/id`` is a duplicate, the id of the first message.
    /// - Throws: ``SynclineError`` with ``SynclineError/Code/full``, ``SynclineError/Code/tooLarge``,
    ///   ``SynclineError/Code/paused``, ``SynclineError/Code/fenced`` and others. When its outcome is `unknown`, the
    ///   message may or may not be in the queue.
    @discardableResult
    public func publish(_ message: OutgoingMessage) async throws(SynclineError) -> String {
        try await Reply.text(send(message, as: "QUEUE.PUBLISH"), "QUEUE.PUBLISH")
    }

    /// Publishes a message like ``publish(_:)-swift.method``, and also says whether it was taken for a duplicate.
    public func offer(_ message: OutgoingMessage) async throws(SynclineError) -> Publication {
        try await Reply.publication(send(message, as: "QUEUE.OFFER"))
    }

    /// Publishes many messages over one connection without waiting for each, in the order given.
    ///
    /// Each message is stored separately, so some may be stored and others not. If a node briefly refuses one and
    /// accepts the next, their order changes. Where order matters, publish one after another.
    ///
    /// - Returns: for each message its id, or why it failed.
    public func publish(contentsOf messages: [OutgoingMessage]) async -> [Result<String, SynclineError>] {
        await send(messages, as: "QUEUE.PUBLISH") { value throws(SynclineError) in
            try Reply.text(value, "QUEUE.PUBLISH")
        }
    }

    /// Publishes many messages like ``publish(contentsOf:)``, and also says which were taken for duplicates.
    public func offer(contentsOf messages: [OutgoingMessage]) async -> [Result<Publication, SynclineError>] {
        await send(messages, as: "QUEUE.OFFER", read: Reply.publication)
    }

    private func send(_ message: OutgoingMessage, as verb: String) async throws(SynclineError) -> RESPValue {
        let sequencer = client.identity.sequencer(of: name)
        let number = await sequencer.begin()
        defer { sequencer.finish(number) }
        let command = publishCommand(verb, message, number)
        // The lock may have passed on since a first sending was carried out.
        let doubtful: SynclineError.Code? = message.lock == nil ? nil : .fenced
        return try await client.queues.call([command], doubtful: doubtful)[0].get().value
    }

    private func send<Answer>(
        _ messages: [OutgoingMessage],
        as verb: String,
        read: (RESPValue) throws(SynclineError) -> Answer
    ) async -> [Result<Answer, SynclineError>] {
        let sequencer = client.identity.sequencer(of: name)
        var results: [Result<Answer, SynclineError>] = []
        results.reserveCapacity(messages.count)
        while results.count < messages.count {
            var numbers = [await sequencer.begin()]
            while results.count + numbers.count < messages.count, let number = sequencer.take() {
                numbers.append(number)
            }
            defer { for number in numbers { sequencer.finish(number) } }
            let chunk = messages[results.count..<results.count + numbers.count]
            let commands = zip(chunk, numbers).map { publishCommand(verb, $0, $1) }
            results += await client.queues.call(commands).map { reply in
                Result { () throws(SynclineError) in try read(reply.get().value) }
            }
        }
        return results
    }

    private func publishCommand(_ verb: String, _ message: OutgoingMessage, _ number: UInt64) -> Command {
        var command = self.command(verb, storing: message)
        command.append(fence: message.lock)
        command.append("PRODUCER", client.identity.producer, "SEQUENCE", "\(number)")
        return command
    }

    func command(_ verb: String, storing message: OutgoingMessage) -> Command {
        var command = Command(verb, name)
        command.append(bytes: message.body)
        if let key = message.key { command.append("KEY", key) }
        switch message.schedule {
        case .immediately: break
        case .after(let delay): command.append("DELAY", "\(delay.wholeMilliseconds)")
        case .at(let milliseconds): command.append("AT", "\(milliseconds)")
        }
        if message.priority != 0 { command.append("PRIORITY", "\(message.priority)") }
        if let ttl = message.ttl { command.append("TTL", "\(ttl.wholeMilliseconds)") }
        if let id = message.id { command.append("ID", id) }
        for header in message.tracedHeaders {
            command.append("HEADER", header.name)
            command.append(bytes: header.value)
        }
        if let tenant = message.tenant { command.append("TENANT", tenant) }
        return command
    }

    // MARK: Settings

    /// Creates the queue and its dead-letter queue, if it has one, or checks that it exists with these settings.
    ///
    /// - Throws: ``SynclineError`` with ``SynclineError/Code/exists`` if the queue exists with other settings.
    public func declare(_ options: QueueOptions = QueueOptions()) async throws(SynclineError) {
        _ = try await call(options.command("QUEUE.DECLARE", name))
    }

    /// Changes the settings that are named and leaves the others. Messages keep the lifetime they were published with.
    public func update(_ options: QueueOptions) async throws(SynclineError) {
        try await change(options.command("QUEUE.UPDATE", name))
    }

    /// Returns the depths, totals and settings, or nil if the queue does not exist.
    public func stats() async throws(SynclineError) -> QueueStats? {
        try await client.queues.find(Command("QUEUE.STATS", name), absent: .noQueue).map(Reply.queueStats)
    }

    /// Stops one side: publishes are refused with ``SynclineError/Code/paused``, or receives get nothing and wait.
    public func pause(_ side: QueueSide) async throws(SynclineError) {
        try await change(Command("QUEUE.PAUSE", name, side.rawValue.uppercased()))
    }

    /// Ends a ``pause(_:)`` of that side.
    public func resume(_ side: QueueSide) async throws(SynclineError) {
        try await change(Command("QUEUE.RESUME", name, side.rawValue.uppercased()))
    }

    /// Removes every message in every state, and frees their ids. The request is not resent if its answer is lost.
    ///
    /// - Returns: how many there were.
    @discardableResult
    public func purge() async throws(SynclineError) -> Int {
        try await client.queues.count(Command("QUEUE.PURGE", name), repeatable: .no)
    }

    /// Removes the queue with its messages. The request is not resent if its answer is lost.
    ///
    /// - Returns: how many messages there were.
    @discardableResult
    public func delete() async throws(SynclineError) -> Int {
        try await client.queues.count(Command("QUEUE.DELETE", name), repeatable: .no)
    }

    // MARK: Single messages

    /// Returns the first messages in a state without changing them. Ready messages are ordered by id, those in flight
    /// by the end of their leases, delayed ones by their due time, and dead letters by the time they died.
    ///
    /// - Parameter count: the maximum number of messages, from 1 to 100.
    public func peek(_ state: MessageState = .ready, count: Int = 10) async throws(SynclineError) -> [PeekedMessage] {
        try await peek(state, count: count, after: nil)
    }

    /// Returns the next page of messages in a state.
    ///
    /// - Parameters:
    ///   - count: the maximum number of messages, from 1 to 100.
    ///   - after: the id of the last message of the previous page, or nil for the first page.
    public func peek(
        _ state: MessageState = .ready,
        count: Int = 10,
        after: String?
    ) async throws(SynclineError) -> [PeekedMessage] {
        let word = state.rawValue.uppercased().filter { $0 != "_" }
        var command = Command("QUEUE.PEEK", name, "STATE", word, "COUNT", "\(count)")
        if let after { command.append("AFTER", after) }
        return try await Reply.list(call(command), command.verb).map(Reply.peekedMessage)
    }

    /// Returns one message in any state, or nil if it does not exist.
    public func message(_ id: String) async throws(SynclineError) -> PeekedMessage? {
        try await client.queues.find(Command("QUEUE.GET", name, id)).map(Reply.peekedMessage)
    }

    /// Removes a message that no consumer has, and frees its ``OutgoingMessage/id``. The request is not resent if its
    /// answer is lost.
    public func cancel(_ id: String) async throws(SynclineError) -> CancelOutcome {
        do throws(SynclineError) {
            return try await client.queues.count(Command("QUEUE.CANCEL", name, id), repeatable: .no) == 0
                ? .notFound : .cancelled
        } catch {
            if error.code.rawValue == "INFLIGHT" { return .inFlight }
            throw error
        }
    }

    /// Moves dead letters back to the queues they came from, or to another. The request is not resent if its answer is
    /// lost. The redrive continues after the answer, and ``QueueStats/redriveLeft`` reports what remains.
    ///
    /// - Parameters:
    ///   - count: the maximum number of messages, or nil for all current dead letters.
    ///   - rate: the number of messages per second, or nil for no limit.
    ///   - target: another queue, which must share the part in braces of this one's name.
    ///   - cause: the cause to which the redrive is restricted.
    @discardableResult
    public func redrive(
        count: Int? = nil,
        rate: Int? = nil,
        to target: String? = nil,
        cause: DeadLetterCause? = nil
    ) async throws(SynclineError) -> RedriveProgress {
        var command = Command("QUEUE.REDRIVE", name)
        if let count { command.append("COUNT", "\(count)") }
        if let rate { command.append("RATE", "\(rate)") }
        if let target { command.append("TO", target) }
        if let cause { command.append("CAUSE", cause.rawValue.uppercased()) }
        return try await progress(of: command)
    }

    /// Stops the redrive that is in progress. Messages that it has already moved are not moved back.
    @discardableResult
    public func cancelRedrive() async throws(SynclineError) -> RedriveProgress {
        try await progress(of: Command("QUEUE.REDRIVECANCEL", name))
    }

    // MARK: Helpers

    func call(_ command: Command) async throws(SynclineError) -> RESPValue { try await client.queues.call(command) }

    /// Is not repeated, because the first attempt could still arrive after the caller's next change.
    private func change(_ command: Command) async throws(SynclineError) {
        _ = try await client.queues.call(command, repeatable: .no)
    }

    private func progress(of command: Command) async throws(SynclineError) -> RedriveProgress {
        try await Reply.redrive(client.queues.call(command, repeatable: .no), command.verb)
    }
}
