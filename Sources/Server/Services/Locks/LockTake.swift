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

    init(_ take: LockTake, port: any RequestPort, timeout: Interval, completion: @escaping (ServiceResult) -> Void) {
        (self.take, self.port, self.timeout, self.completion) = (take, port, timeout, completion)
    }

    func start(by caller: Caller, as name: String) -> SecondAttempt {
        port.submit(.lock(.openSession(take.open)), timeout: timeout) { [self] response in
            switch response {
            case .lock(.sessionOpened): acquire(by: caller, as: name)
            case .unavailable(.unknown, _): fail(.lock(response))
            default: completion(.lock(response))
            }
        }
        return cancellation
    }

    private func acquire(by caller: Caller, as name: String) {
        guard !cancellation.isCancelled else { return refuse(.cancelled) }
        if take.wait != .none { keepRenewing() }
        let call = caller.submit(take.acquire, as: name) { [self] result in
            timer.take()?.cancel()
            switch result {
            case .lock(.lock(.granted(let tokens, _))): confirm(tokens[0])
            case .lock(.lock(.refused(.noSession))): refuse(.sessionEnded(.expired))
            default: fail(result)
            }
        }
        if timer != nil { cancellation.began { caller.cancel(call) } }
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
        guard take.wait != .none else { return handOver(token) }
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
