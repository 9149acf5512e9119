// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

// What a connection is told without asking: lock events, messages and invalidations.
extension RESPConnectionHandler {
    var watchCount: Int { watches.count + (subscriptions?.count ?? 0) }
    var expectsPushes: Bool { watchCount > 0 || tracker != nil || isListening || monitor != nil }
    var takesPushes: Bool { entry != nil && !isClosing }

    func watch(_ command: RESPCommand) throws {
        guard writer.version == .three else {
            return writeError("ERR LOCK.WATCH pushes messages, which needs RESP3; say HELLO 3 first")
        }
        try watches.watch(command, as: caller) { event in
            self.push("pushed events") { EventText(event).push(into: &$0) }
        }
        writer.integer(watches.count)
    }

    func unwatch(_ command: RESPCommand) throws {
        try watches.unwatch(command, as: caller)
        writer.integer(watches.count)
    }

    /// The queue was asked for, so that a subscription to nothing is an error at once.
    func subscribe(_ terms: Receive, _ view: QueueView?) {
        guard writer.version == .three else {
            return writeError("ERR QUEUE.SUBSCRIBE pushes messages, which needs RESP3; say HELLO 3 first")
        }
        guard view != nil else { return writeError(Problem(refused: .noQueue(terms.queue)).line) }
        let all = subscriptions ?? Subscriptions(self)
        subscriptions = all
        do {
            let subscription = try all.add(terms)
            writer.integer(all.count)
            all.pump(subscription)
        } catch {
            writeError(error.line)
        }
    }

    func unsubscribe(_ command: RESPCommand) throws {
        let queue = try QueueOperations.name.read(.bytes(command.argument(1)))
        subscriptions?.remove(queue)
        writer.integer(subscriptions?.count ?? 0)
    }

    func noteWatches() {
        let count = watchCount
        entry?.description.withLock { $0.watches = count }
    }

    func endSubscriptions() { subscriptions.take()?.end() }

    func endPushes() {
        watches.unwatchAll(as: caller)
        endSubscriptions()
        endTracking()
        monitor = nil
        channels.take()?.end()
    }

    /// Writes something that the client has not asked for. `kind` names it if the client does not keep up.
    func push(_ kind: String, _ body: (inout RESPWriter) -> Void) {
        guard takesPushes else { return }
        body(&writer)
        if hasTooMuchUnasked { cutOff("reads \(kind) too slowly") } else { schedulePushFlush() }
    }

    /// Writes what the client has given credit for.
    func deliver(_ body: (inout RESPWriter) -> Void) {
        let before = writer.buffer.readableBytes
        body(&writer)
        output.countAsked(writer.buffer.readableBytes - before)
        schedulePushFlush()
    }

    /// Events come in bursts: one flush at the end of the loop's turn carries them all.
    func schedulePushFlush() {
        guard !input.isReading, let context, output.scheduleFlush() else { return }
        context.eventLoop.assumeIsolated().execute {
            self.output.beginScheduledFlush()
            self.flush()
        }
    }
}
