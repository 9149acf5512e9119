// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization

/// Bounds how many requests wait at the server, where each needs a connection. The others wait here, in their order.
final class WaitingRoom: Sendable {
    /// One request's claim to wait at the server.
    final class Ticket: Sendable {
        fileprivate enum Phase { case queued, admitted, over }

        fileprivate let phase = Mutex(Phase.queued)
        private let calls = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

        var isAdmitted: Bool { phase.withLock { $0 == .admitted } }

        fileprivate func call() { calls.continuation.yield() }

        /// Returns when the request is admitted, the time has come or the wait is ended.
        func wait(until end: ContinuousClock.Instant, _ handle: WaitHandle) async {
            guard !isAdmitted, handle.attach({ self.call() }) else { return }
            defer { handle.detach() }
            let timer = Task {
                try await Task.sleep(until: end, clock: .continuous)
                call()
            }
            defer { timer.cancel() }
            for await _ in calls.stream { return }
        }
    }

    private struct State {
        var free: Int
        /// Tickets that wait no longer stay until they reach the front, or until they are the majority.
        var queue = CircularBuffer<Ticket>()
        var over = 0
    }

    private let state: Mutex<State>

    init(limit: Int) { state = Mutex(State(free: limit)) }

    func enter() -> Ticket {
        let ticket = Ticket()
        change { $0.queue.append(ticket) }
        return ticket
    }

    /// Lets a request pass whatever the limit.
    func admit(_ ticket: Ticket) {
        change { state in
            guard !ticket.isAdmitted else { return }
            state.free -= 1
            state.over += 1
            ticket.phase.withLock { $0 = .admitted }
        }
    }

    func leave(_ ticket: Ticket) {
        change { state in
            if ticket.isAdmitted { state.free += 1 } else { state.over += 1 }
            ticket.phase.withLock { $0 = .over }
            guard state.over * 2 > state.queue.count else { return }
            state.queue.removeAll { $0.phase.withLock { $0 != .queued } }
            state.over = 0
        }
    }

    private func change(_ body: (inout State) -> Void) {
        state.withLock { state in
            body(&state)
            while state.free > 0, let ticket = state.queue.popFirst() {
                guard ticket.phase.withLock({ $0 == .queued }) else {
                    state.over -= 1
                    continue
                }
                state.free -= 1
                ticket.phase.withLock { $0 = .admitted }
                ticket.call()
            }
        }
    }
}
