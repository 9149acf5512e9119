// SPDX-License-Identifier: Apache-2.0

/// How a sequence of messages is received.
public struct ConsumeOptions: Sendable, Hashable {
    /// How many unsettled messages the sequence may hold, from 1 to 1000. More is faster; fewer is fairer to others.
    public var prefetch = 32
    /// How long each delivery is leased, from 1 ms to 12 hours. With nil, the queue's setting applies. With less than
    /// 40 seconds, a delivery on a connection that has gone silent may cost an attempt before the client notices.
    public var lease: Duration?
    /// Whether leases are also extended for messages that are being processed, and not only for unread ones. Without
    /// this, a message is redelivered if processing it takes longer than its lease.
    public var extendsLeases = true
    /// How long the cluster keeps the consumer without hearing from it, and so how soon its messages go to others when
    /// this process dies; 1 second to 1 hour.
    public var ttl = Duration.seconds(10)
    /// A name of at most 256 bytes that is shown to people who inspect the queue.
    public var label = ""

    public init() {}
}

extension Queue {
    /// Returns the messages of the queue as they arrive. Each is leased, and whoever gets it must settle it.
    ///
    /// The sequence is a separate consumer, whose deliveries return to the queue when it ends or its process dies. It
    /// keeps its messages and continues when a node fails, and after the first contact it waits for the cluster
    /// indefinitely. It throws ``SynclineError`` if the queue is deleted or does not exist, or if no node can be
    /// reached at the start.
    ///
    /// It ends when its task is cancelled, when the loop is left, or with ``QueueMessages/stop()``. Messages that have
    /// not been read are given back then; those being worked on can still be settled. Several tasks may iterate over
    /// one sequence and share its messages. Dropping a message unsettled counts as a failed attempt.
    public func messages(_ options: ConsumeOptions = ConsumeOptions()) -> QueueMessages {
        QueueMessages(QueueConsumer(queue: self, options: options))
    }

    /// Calls ``messages(_:)`` with the most common options.
    public func messages(prefetch: Int, lease: Duration? = nil, extendsLeases: Bool = true) -> QueueMessages {
        var options = ConsumeOptions()
        options.prefetch = prefetch
        options.lease = lease
        options.extendsLeases = extendsLeases
        return messages(options)
    }
}

/// The messages of a queue; see ``Queue/messages(_:)``.
public struct QueueMessages: AsyncSequence, Sendable {
    public typealias Element = QueueMessage

    /// Ends the consumer when the sequence and all its iterators are gone.
    final class Lifetime: Sendable {
        let consumer: QueueConsumer

        init(_ consumer: QueueConsumer) { self.consumer = consumer }

        deinit { consumer.stop() }
    }

    public struct AsyncIterator: AsyncIteratorProtocol {
        let lifetime: Lifetime

        /// Returns the next message, or nil if the sequence has ended.
        public mutating func next() async throws -> QueueMessage? { try await lifetime.consumer.next() }
    }

    private let lifetime: Lifetime

    init(_ consumer: QueueConsumer) { lifetime = Lifetime(consumer) }

    /// The id that the cluster knows this consumer by.
    /// The cluster shows it with `~` and the name of the token's principal at the end, and accepts both spellings.
    public var consumer: String { lifetime.consumer.id }

    public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(lifetime: lifetime) }

    /// Ends the sequence: no more messages are read, and those not yet read are given back. Iterators return nil.
    public func stop() { lifetime.consumer.stop() }

    /// Calls ``stop()`` and waits until every message is settled or discarded and the consumer is closed.
    public func close() async {
        lifetime.consumer.stop()
        await lifetime.consumer.ended()
    }
}
