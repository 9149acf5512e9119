// SPDX-License-Identifier: Apache-2.0
import NIOCore
package import SynclineLockCore
import SynclinePorts
import SynclinePrimitives
import SynclineReplica

/// A request for a lock in a session of its own.
package struct LockTake: Sendable {
    var open: OpenSession
    let item: AcquireItem
    let wait: Wait

    package init(_ open: OpenSession, _ item: AcquireItem, wait: Wait) {
        (self.open, self.item, self.wait) = (open, item, wait)
    }

    var acquire: Request { .lock(.acquire(Acquire(session: open.id, items: [item], wait: wait))) }
}

/// The steps of a `LockTake`. Each way out either hands the session to the client or closes it.
///
/// Renewing and closing go straight to the port, because they must also work after the login has ended.
final class LockTaking {
    private let take: LockTake
    private let port: any RequestPort
    private let timeout: Interval
    private let completion: (ServiceResult) -> Void
    private let cancellation = SecondAttempt()
    private var timer: Scheduled<Void>?
    /// The moment at which the session's opening was answered.
    private var openedAt: NIODeadline?
    /// The step that follows an acquire which was answered before that.
    private var postponed: (() -> Void)?
    private var postponedAt: NIODeadline?

    /// The age up to which a session's opening is as good as a renewal.
    private static let freshness = TimeAmount.milliseconds(1)

    init(_ take: LockTake, port: any RequestPort, timeout: Interval, completion: @escaping (ServiceResult) -> Void) {
        (self.take, self.port, self.timeout, self.completion) = (take, port, timeout, completion)
    }

    /// The acquire follows the opening at once, so both share a commit.
    func start(by caller: Caller, as name: String) -> SecondAttempt {
        var hasFailed = false
        port.submit(.lock(.openSession(take.open)), timeout: timeout) { [self] response in
            let next = postponed.take()
            guard case .lock(.sessionOpened) = response else {
                hasFailed = true
                if case .unavailable(.unknown, _) = response { return fail(.lock(response)) }
                return completion(.lock(response))
            }
            openedAt = port.eventLoop.now
            if take.wait != .none { keepRenewing() }
            next?()
        }
        guard !hasFailed else { return cancellation }
        let isEarly = openedAt == nil
        acquire(by: caller, as: name) { [self] result in
            let next = { [self] in
                if PlantedServiceBug.earlyAcquireFinal.isPlanted { return settle(result) }
                // The acquire has overtaken the opening if that had to be sent again.
                guard isEarly, case .lock(.lock(.refused(.noSession))) = result else { return settle(result) }
                acquire(by: caller, as: name, completion: settle)
            }
            if openedAt != nil {
                next()
            } else if !hasFailed {
                postponed = next
                postponedAt = port.eventLoop.now
            }
        }
        return cancellation
    }

    private func acquire(by caller: Caller, as name: String, completion: @escaping (ServiceResult) -> Void) {
        var isAnswered = false
        let call = caller.submit(take.acquire, as: name) {
            isAnswered = true
            completion($0)
        }
        if !isAnswered, take.wait != .none { cancellation.began { caller.cancel(call) } }
    }

    private func settle(_ result: ServiceResult) {
        timer.take()?.cancel()
        switch result {
        case .lock(.lock(.granted(let tokens, _))): confirm(tokens[0])
        case .lock(.lock(.refused(.noSession))): refuse(.sessionEnded(.expired))
        default: fail(result)
        }
    }

    /// A failed renewal needs no handling, since the wait ends with its session.
    private func keepRenewing() {
        let third = TimeAmount.milliseconds(Int64(take.open.ttlMilliseconds / 3))
        timer = port.eventLoop.assumeIsolated().scheduleTask(in: third) { [self] in
            guard timer != nil else { return }
            keepRenewing()
            port.submit(.renew(take.open.id), timeout: timeout) { _ in }
        }
    }

    private func confirm(_ token: UInt64) {
        guard let since = postponedAt ?? (take.wait == .none ? nil : openedAt),
            port.eventLoop.now - since > Self.freshness
        else {
            return handOver(token)
        }
        port.submit(.renew(take.open.id), timeout: timeout) { [self] response in
            if case .lock(.renewed) = response { handOver(token) } else { refuse(.sessionEnded(.expired)) }
        }
    }

    private func handOver(_ token: UInt64) {
        if cancellation.isCancelled { refuse(.cancelled) } else { completion(.taken(token: token, take.open.id)) }
    }

    private func refuse(_ refusal: Refusal) { fail(.lock(.lock(.refused(refusal)))) }

    /// A shard that has not answered once is not waited for again.
    private func fail(_ result: ServiceResult) {
        let isSilent = if case .lock(.unavailable) = result { true } else { false }
        port.submit(.lock(.closeSession(take.open.id)), timeout: timeout) { [completion] _ in
            if !isSilent { completion(result) }
        }
        if isSilent { completion(result) }
    }
}
