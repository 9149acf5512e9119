// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclineAccessCore
package import SynclineLockCore
import SynclineLoopSupport
package import SynclinePorts
package import SynclinePrimitives
package import SynclineQueueCore
import SynclineRaftCore
package import SynclineReplica

/// A front end's only way into the cluster. Each of its calls passes `AccessContext.require` when it starts.
///
/// It stays on its port's event loop. Each completion is called exactly once, possibly before its call returns. `name`
/// is the command or route that asks, for the audit trail.
package final class Caller {
    private let port: any RequestPort
    private let queues: QueueService
    private let timeout: Interval
    package let cache: CacheCaller
    package var accessContext: AccessContext { didSet { cache.accessContext = accessContext } }

    init(
        _ accessContext: AccessContext,
        port: any RequestPort,
        cache: CachePorts,
        queues: QueueServices,
        timeout: Interval,
        budget: RequestBudget
    ) {
        (self.accessContext, self.port, self.queues, self.timeout) = (
            accessContext, port, queues.service(port), timeout
        )
        self.cache = CacheCaller(accessContext, cache, timeout: timeout, loop: port.eventLoop, budget: budget)
    }

    package var login: Login { accessContext.login }
    package var now: NIODeadline { port.eventLoop.now }
    package var shardCount: Int { port.shardCount }

    // MARK: Locks

    @discardableResult
    package func submit(
        _ request: Request,
        as name: @autoclosure () -> String,
        completion: @escaping (ServiceResult) -> Void
    )
        -> LockCall
    {
        if login.kind == .unchecked {
            return LockCall(handle: port.submit(request, timeout: timeout) { completion(.lock($0)) })
        }
        let name = name()
        if case .lock(.openSession(let open)) = request, login.mayAdopt(open.id.name, request.permissions(of: login)) {
            port.submit(.lockQuery(.session(open.id), .readIndex), timeout: timeout) { [self] response in
                guard case .lock(.session(let found)) = response else { return completion(.lock(response)) }
                _ = attempt(found == nil ? login.opening(request) : request, name, completion)
            }
            return LockCall(second: SecondAttempt())
        }
        guard let own = login.claiming(request), own.permissions(of: login).allSatisfy(login.may) else {
            return attempt(login.opening(request), name, completion)
        }
        let second = SecondAttempt()
        var call = attempt(own, name) { [self] result in
            switch result {
            case .lock(.lock(.refused(.noSession))), .lock(.lock(.session(nil))):
                let call = attempt(request, name, completion)
                second.began { self.cancel(call) }
            default: completion(result)
            }
        }
        call.second = second
        return call
    }

    private func attempt(_ request: Request, _ name: String, _ completion: @escaping (ServiceResult) -> Void)
        -> LockCall
    {
        let (accessContext, login, permissions) = (accessContext, login, request.permissions(of: login))
        do { try accessContext.require(permissions, for: name) } catch {
            completion(.denied(error))
            return LockCall()
        }
        // The cursor of a page would tell whether hidden names have the prefix, so the prefix is applied afterwards.
        if case .lockQuery(.list(let namespace, let prefix, let cursor, let limit), let mode) = request,
            !prefix.isEmpty,
            !login.may(.lock(.read, namespace, Name(prefix), .every))
        {
            return attempt(
                .lockQuery(.list(namespace: namespace, prefix: "", cursor: cursor, limit: limit), mode),
                name
            ) {
                guard case .lock(.lock(.list(let views, let next))) = $0 else { return completion($0) }
                completion(
                    .lock(.lock(.list(views.filter { $0.name.text.utf8.starts(with: prefix.utf8) }, cursor: next)))
                )
            }
        }
        let handle = port.submit(request, timeout: timeout) { response in
            accessContext.record(name, permissions, Problem(response))
            switch response {
            case .lock(.refused(.cancelled)) where login.ended.isFired: completion(.denied(.loginEnded))
            case .lock(let answer): completion(.lock(.lock(login.shown(answer, to: permissions))))
            default: completion(.lock(response))
            }
        }
        return LockCall(handle: handle)
    }

    package func take(_ take: LockTake, as name: String, completion: @escaping (ServiceResult) -> Void) -> LockCall {
        do { try accessContext.require(take.acquire.permissions(of: login), for: name) } catch {
            completion(.denied(error))
            return LockCall()
        }
        var take = take
        if case .lock(.openSession(let own)) = login.opening(.lock(.openSession(take.open))) { take.open = own }
        let taking = LockTaking(take, port: port, timeout: timeout, completion: completion)
        return LockCall(second: taking.start(by: self, as: name))
    }

    /// A wait leaves the wait queue. Its completion is still called.
    package func cancel(_ call: LockCall) {
        if call.second?.cancel() != true, let handle = call.handle { port.cancel(handle) }
    }

    /// Tells `sink` of the events that the caller may read, of these locks or, if none is named, of all.
    package func watch(namespace: Name, names: [Name], sink: @escaping (LockEvent) -> Void) -> WatchHandle {
        port.watch(namespace: namespace, names: names) { [login] in login.shown($0).map(sink) }
    }

    package func unwatch(_ handle: WatchHandle) { port.unwatch(handle) }

    // MARK: Queues

    /// - Parameter mayPurge: False spares a front end that knows better the look at the operation.
    @discardableResult
    package func perform(
        _ operation: QueueOperation,
        as name: @autoclosure () -> String,
        mayPurge: Bool = true,
        completion: @escaping (QueueResult) -> Void
    ) -> QueueCall {
        if login.kind == .unchecked {
            // The trail names who has removed all messages, also without tokens.
            if mayPurge, operation.removesAll { return attempt(operation, name(), completion) }
            return queues.perform(operation, timeout: timeout, completion: completion)
        }
        let name = name()
        if case .openConsumer(let queue, let open) = operation,
            login.mayAdopt(open.id, operation.permissions(of: login))
        {
            return queues.perform(.consumer(queue, open.id), timeout: timeout) { [self] result in
                guard case .consumer(let found) = result else { return completion(result) }
                _ = attempt(found == nil ? login.opening(operation) : operation, name, completion)
            }
        }
        guard let own = login.claiming(operation), own.permissions(of: login).allSatisfy(login.may) else {
            return attempt(login.opening(operation), name, completion)
        }
        let second = SecondAttempt()
        var call = attempt(own, name) { [self] result in
            guard result.lacksConsumer else { return completion(result) }
            let call = attempt(operation, name, completion)
            second.began { self.cancel(call) }
        }
        call.second = second
        return call
    }

    private func attempt(_ operation: QueueOperation, _ name: String, _ completion: @escaping (QueueResult) -> Void)
        -> QueueCall
    {
        let (accessContext, login, permissions) = (accessContext, login, operation.permissions(of: login))
        do { try accessContext.require(permissions, for: name) } catch {
            completion(.denied(error))
            return QueueCall()
        }
        if case .listUsable(let prefix, let after, let limit) = operation {
            queues.list(prefix, after, limit, timeout, showing: { login.may(.anyUse(of: $0, by: login)) }, completion)
            return QueueCall()
        }
        if case .list(let prefix, let after, let limit) = operation {
            queues.list(prefix, after, limit, timeout, showing: { login.may(.queue(.read, $0)) }, completion)
            return QueueCall()
        }
        return queues.perform(operation, timeout: timeout) { result in
            accessContext.record(name, permissions, ServiceResult.queue(result).problem)
            if case .failed(let response) = result, response.queueRefusal == .cancelled, login.ended.isFired {
                return completion(.denied(.loginEnded))
            }
            completion(result)
        }
    }

    /// Returns whether commands that need this may go as a run. What the caller may not do goes command by command, so
    /// that each is refused, counted and audited.
    package func mayRun(_ verb: Verb, _ queue: Name) -> Bool {
        login.kind == .unchecked || login.kind != .nobody && !login.ended.isFired && login.may(.queue(verb, queue))
    }

    /// `perform` counts a run as one request, and this counts its other commands.
    package func count(run commands: Int) {
        if login.kind == .anonymous { accessContext.authenticator.count(.anonymous, commands - 1) }
    }

    /// Returns whether the queue is known to have several lanes, which its publishes take in turn.
    package func hasLanes(_ queue: Name) -> Bool { queues.knownLanes(of: queue) ?? 1 > 1 }

    package func cancel(_ call: QueueCall) { if call.second?.cancel() != true { queues.cancel(call) } }

    /// Returns deliveries that were made to this caller and that nobody will settle. This needs no grant, because it
    /// must also work after the login has ended.
    package func giveBack(_ receipts: [Receipt], of queue: Name, completion: @escaping () -> Void = {}) {
        let settle = Settle(queue: queue, receipts: receipts, settlement: .giveBack(delayMilliseconds: 0))
        queues.perform(.settle(settle), timeout: timeout) { _ in completion() }
    }

    // MARK: Tokens

    package func perform(_ request: TokenRequest, as name: String, completion: @escaping (ServiceResult) -> Void) {
        do { try accessContext.require([.all], for: name) } catch { return completion(.denied(error)) }
        let asked = request.command.map(Request.access) ?? .accessTable(known: nil)
        port.submit(asked, to: .system, timeout: timeout) { [accessContext, loop = port.eventLoop] response in
            let result = request.result(response)
            guard let (principal, fields) = request.audited else { return completion(result) }
            accessContext.authenticator.trail.acted(accessContext, name, name: principal, result.problem, fields)
            // The change is in force at this node by the time that it is answered.
            accessContext.authenticator.refresh(on: loop).assumeIsolated().whenComplete { _ in completion(result) }
        }
    }
}

/// A call is the handle by which a request about locks is cancelled.
package struct LockCall {
    fileprivate var handle: RequestHandle?
    fileprivate var second: SecondAttempt?

    /// Later changes must wait for the answer, or they could overtake a second attempt.
    package var isTentative: Bool { second != nil }
}

/// An id without the principal's name first means the principal's own session or consumer. If there is none, a second
/// attempt takes the id as it stands, so that what was opened before there were tokens lives on. The acquire of
/// a `LockTake` is cancelled in the same way.
final class SecondAttempt {
    private(set) var isCancelled = false
    private var stop: (() -> Void)?

    func began(stop: @escaping () -> Void) { if isCancelled { stop() } else { self.stop = stop } }

    /// Returns false while the first attempt is the one to cancel.
    fileprivate func cancel() -> Bool {
        isCancelled = true
        stop?()
        return stop != nil
    }
}

extension QueueOperation {
    @inline(never) fileprivate var removesAll: Bool {
        switch self {
        case .purge, .delete: true
        default: false
        }
    }
}

extension QueueResult {
    fileprivate var lacksConsumer: Bool {
        if case .failed(let response) = self, case .noConsumer = response.queueRefusal { return true }
        if case .consumer(nil) = self { return true }
        return false
    }
}
