// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCacheCore
import SynclineCatalogue
import SynclinePorts
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// Begins and ends all that a connection is told without asking: lock events, the messages of queues and channels,
/// invalidations and the lines of `MONITOR`.
///
/// No source outlives the principal that has begun it, and the connection's entry in the list of clients shows each.
/// The sources keep their connection alive, so it must end them and release this object when it goes.
final class PushSources {
    private let connection: any PushTarget
    private let services: RESPServices
    private let caller: Caller
    private let servesCache: Bool

    let pubSub: PubSub
    private(set) var subscriptions: Subscriptions?
    private(set) var tracker: KeyTracker?
    private var watches = LockWatches()
    private var monitor: CommandMonitor? {
        didSet { connection.entry?.description.withLock { [isMonitor = monitor != nil] in $0.isMonitor = isMonitor } }
    }

    init(_ connection: any PushTarget, _ services: RESPServices, _ caller: Caller, _ cache: CacheCaller?) {
        (self.connection, self.services, self.caller) = (connection, services, caller)
        servesCache = cache != nil
        pubSub = PubSub(connection, services, caller, cache)
    }

    var watchCount: Int { watches.count + (subscriptions?.count ?? 0) }
    var isEmpty: Bool { watchCount == 0 && tracker == nil && pubSub.listener == nil && monitor == nil }

    func endAll() {
        watches.unwatchAll(as: caller)
        endSubscriptions()
        endTracking()
        monitor.take()?.end()
        pubSub.end()
    }

    // MARK: Locks and queues

    /// Returns the number of names that are watched then, as does `unwatch`.
    func watch(_ command: RESPCommand) throws -> Int {
        guard connection.version == .three else {
            throw RedisError("LOCK.WATCH pushes messages, which needs RESP3; say HELLO 3 first")
        }
        try watches.watch(command, as: caller) { [connection] event in
            connection.push("pushed events") { EventText(event).push(into: &$0) }
        }
        return watches.count
    }

    func unwatch(_ command: RESPCommand) throws -> Int {
        try watches.unwatch(command, as: caller)
        return watches.count
    }

    /// The queue was asked for, so that a subscription to nothing is an error at once.
    /// - Parameter confirm: Writes the number of subscriptions, ahead of the first message.
    func subscribe(_ terms: Receive, _ view: QueueView?, confirm: (Int) -> Void) throws(RedisError) {
        guard connection.version == .three else {
            throw RedisError("QUEUE.SUBSCRIBE pushes messages, which needs RESP3; say HELLO 3 first")
        }
        guard view != nil else { throw RedisError(line: Problem(refused: .noQueue(terms.queue)).line) }
        let all = subscriptions ?? Subscriptions(connection, caller) { self.noteWatches() }
        subscriptions = all
        let subscription = try all.add(terms)
        confirm(all.count)
        all.pump(subscription)
    }

    /// Returns the number of subscriptions that are left.
    func unsubscribe(_ command: RESPCommand) throws -> Int {
        let queue = try QueueOperations.name.read(.bytes(command.argument(1)))
        subscriptions?.remove(queue)
        return subscriptions?.count ?? 0
    }

    func endSubscriptions() { subscriptions.take()?.end() }

    private func noteWatches() { connection.entry?.description.withLock { [watchCount] in $0.watches = watchCount } }

    // MARK: Tracking and MONITOR

    /// Carries out `CLIENT TRACKING`. Returns a future if the answer comes later.
    func changeTracking(_ command: RESPCommand, in database: CacheDatabase) throws(RedisError)
        -> EventLoopFuture<String>?
    {
        let terms = try TrackingTerms(command, of: caller.login, among: services.registry)
        switch command.text(2).uppercased() {
        case "ON":
            try terms.check(against: tracker?.terms)
            guard servesCache else { throw RedisError(line: services.cacheRefusal) }
            let changed = tracker ?? KeyTracker(connection, services, caller)
            let pending = try changed.change(to: terms, in: database)
            tracker = changed
            noteTracking()
            return pending
        case "OFF":
            endTracking()
            return nil
        default: throw .syntax
        }
    }

    private func endTracking() {
        guard let ended = tracker.take() else { return }
        ended.end()
        noteTracking()
    }

    private func noteTracking() {
        let redirect = tracker?.redirect
        connection.entry?.description.withLock {
            $0.isTracking = redirect != nil
            $0.redirect = redirect ?? -1
        }
    }

    /// The future succeeds once all nodes keep their commands.
    func beginMonitor(on loop: any EventLoop) throws(Problem) -> EventLoopFuture<Void> {
        try caller.accessContext.require(ActivityCaller.monitorPermissions, for: "MONITOR")
        guard monitor == nil else { return loop.makeSucceededVoidFuture() }
        caller.accessContext.record("MONITOR", ActivityCaller.monitorPermissions, nil)
        let begun = CommandMonitor(connection, services, caller)
        monitor = begun
        return begun.poll(on: loop)
    }
}
