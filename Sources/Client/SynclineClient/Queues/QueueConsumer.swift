// SPDX-License-Identifier: Apache-2.0
import Synchronization
import SynclineRESP

/// One sequence's consumer in the cluster: opened with the first message asked for, renewed, refilled, its leases
/// extended, and closed when it has ended and nothing of it is unsettled.
final class QueueConsumer: Sendable {
    private typealias Waiter = CheckedContinuation<Result<QueueMessage?, SynclineError>, Never>

    private struct State {
        var window: PrefetchWindow
        var waiters: [Waiter] = []
        var failure: SynclineError?
        var task: Task<Void, Never>?
        /// The cluster knows the consumer.
        var isOpen = false
        /// The receive under way, to be broken off when the sequence ends.
        var fetch: WaitHandle?
        /// Smallest lease seen.
        var lease: Duration?
    }

    let id: String
    let queue: Queue
    let options: ConsumeOptions
    private let state: Mutex<State>
    /// Something has changed that the fetching or closing task may wait for.
    private let changes: AsyncStream<Void>
    private let change: AsyncStream<Void>.Continuation
    let acks: AckBatcher

    /// How long one receive waits at the server before it is sent anew.
    static let patience = Duration.seconds(20)

    init(queue: Queue, options: ConsumeOptions) {
        id = "c-" + randomName()
        self.queue = queue
        self.options = options
        state = Mutex(State(window: PrefetchWindow(prefetch: min(options.prefetch, 1000))))
        (changes, change) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        acks = AckBatcher(queue: queue)
    }

    // MARK: For the sequence

    /// Returns nil when the sequence has ended; cancelling the task ends it.
    func next() async throws(SynclineError) -> QueueMessage? {
        start()
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let answer: Result<QueueMessage?, SynclineError>? = state.withLock { state in
                    if let delivery = state.window.next() { return .success(delivery) }
                    if let failure = state.failure { return .failure(failure) }
                    if state.window.isEnded { return .success(nil) }
                    state.waiters.append(continuation)
                    return nil
                }
                if let answer { continuation.resume(returning: answer) }
            }
        } onCancel: {
            stop()
        }
        change.yield()
        guard var message = try result.get() else { return nil }
        message.ticket = DeliveryTicket(self, message.receipt)
        return message
    }

    func stop() { end(nil) }

    /// Returns when the consumer is closed and nothing of it is unsettled.
    func ended() async { await state.withLock { $0.task }?.value }

    // MARK: For its messages

    func settled(_ receipt: String) { update { $0.window.settled(receipt) } }

    func lost(_ receipts: [String]) { update { $0.window.lose(receipts) } }

    func dropped(_ receipt: String) { update { $0.window.dropped(receipt) } }

    func isLost(_ receipt: String) -> Bool { state.withLock { $0.window.isLost(receipt) } }

    private func update(_ body: (inout State) -> Void) {
        state.withLock { body(&$0) }
        change.yield()
    }

    // MARK: Starting and ending

    private func start() {
        state.withLock { state in
            if state.task == nil, !state.window.isEnded { state.task = Task { await run() } }
        }
    }

    private func run() async {
        change.yield()
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.renew() }
            group.addTask { await self.extend() }
            await fetch()
            group.cancelAll()
        }
        guard (try? await failAbandoned()) != nil else { return }
        // If this gets no answer, the cluster ends the consumer after its time to live.
        if state.withLock({ $0.isOpen }) { _ = try? await queue.call(command("CLOSE")) }
    }

    private func end(_ failure: SynclineError?) {
        let (unread, waiters, fetch) = state.withLock { state in
            if state.failure == nil { state.failure = failure }
            defer { state.waiters = [] }
            return (state.window.end(), state.waiters, state.fetch)
        }
        fetch?.stop(.cancelled)
        for waiter in waiters { waiter.resume(returning: failure.map { .failure($0) } ?? .success(nil)) }
        giveBack(unread)
        change.yield()
    }

    private func giveBack(_ receipts: [String]) {
        guard !receipts.isEmpty else { return }
        Task { [queue] in
            // What cannot be given back now returns with the end of the consumer.
            _ = try? await queue.giveBack(receipts)
        }
    }

    /// Receives as long as there is room, until the sequence has ended and all it had is settled.
    private func fetch() async {
        var failures = 0
        var mayHaveLostAnswer = false
        for await _ in changes {
            while true {
                let (count, isDone, isOpen) = state.withLock { state in
                    (state.window.wanted, state.window.isEnded && state.window.isEmpty, state.isOpen)
                }
                if isDone { return }
                guard count > 0 else { break }
                do throws(SynclineError) {
                    if !isOpen { try await open() }
                    // A resume needs all lanes, and those that work must not wait for it.
                    if mayHaveLostAnswer, (try? await resume()) != nil { mayHaveLostAnswer = false }
                    deliver(try await receive(count))
                    failures = 0
                } catch {
                    guard isToBeTriedAgain(error) else {
                        end(error)
                        break
                    }
                    failures += 1
                    if error.outcome == .unknown { mayHaveLostAnswer = true }
                    try? await Backoff.pause(round: failures, deadline: .now + .seconds(1))
                }
            }
        }
    }

    private func receive(_ count: Int) async throws(SynclineError) -> [QueueMessage] {
        let handle = WaitHandle()
        let isRunning = state.withLock { state in
            guard !state.window.isEnded else { return false }
            state.fetch = handle
            return true
        }
        guard isRunning else { return [] }
        defer { state.withLock { $0.fetch = nil } }
        let lease = options.lease ?? state.withLock { $0.lease }
        let value = try await queue.client.wait(Self.patience, lease: lease, handle, recover: resume) { wait in
            queue.receiveCommand(count: count, wait: wait, lease: options.lease).appending("CONSUMER", id)
        }
        return try Reply.deliveries(value, from: queue)
    }

    private func deliver(_ deliveries: [QueueMessage]) {
        let (late, handed) = state.withLock { state in
            let late = state.window.received(deliveries)
            for delivery in deliveries { state.lease = min(state.lease ?? delivery.lease, delivery.lease) }
            var handed: [(Waiter, QueueMessage)] = []
            while let waiter = state.waiters.first, let delivery = state.window.next() {
                state.waiters.removeFirst()
                handed.append((waiter, delivery))
            }
            return (late, handed)
        }
        for (waiter, delivery) in handed { waiter.resume(returning: .success(delivery)) }
        giveBack(late)
    }

    /// Tells whether the sequence survives this error. It gives up on a cluster that has never answered once a
    /// request has failed with all its attempts.
    private func isToBeTriedAgain(_ error: SynclineError) -> Bool {
        switch error.code {
        case .noConsumer:
            state.withLock { $0.isOpen = false }
            return true
        case .ended, .noCredit, .limit, .paused, .cancelled: return true
        case .unreachable, .timeout, .tlsFailed: return state.withLock { $0.isOpen }
        case .busy, .unavailable, .unknownOutcome, .loading: return true
        default: return false
        }
    }

    // MARK: The consumer in the cluster

    private func open() async throws(SynclineError) {
        // Twice the prefetch: what was delivered to a connection that broke counts until it is resumed.
        let credit = min(max(options.prefetch * 2, 16), 4096)
        var command = command("OPEN").appending("TTL", "\(options.ttl.wholeMilliseconds)", "CREDIT", "\(credit)")
        if !options.label.isEmpty { command.append("LABEL", options.label) }
        _ = try await queue.call(command)
        state.withLock { $0.isOpen = true }
        // Not the first time: it had expired, was closed by somebody, or the queue has more lanes by now. Asking for
        // each delivery tells which of them it still has.
        await extend(state.withLock { $0.window.held })
    }

    /// Returns the messages of a lost answer to the queue, by naming those that did arrive.
    private func resume() async throws(SynclineError) {
        try await failAbandoned()
        var command = command("RESUME")
        for receipt in state.withLock({ $0.window.held }) { command.append(receipt) }
        _ = try await queue.call(command)
    }

    /// A close or a resume would return these without an attempt, and a bad message would never become a dead letter.
    private func failAbandoned() async throws(SynclineError) {
        let receipts = Array(state.withLock { $0.window.abandoned })
        do {
            try await queue.nack(receipts, reason: "its handler did not settle it")
        } catch {
            if error.isOutage { throw error }
        }
        state.withLock { $0.window.forget(abandoned: Set(receipts)) }
    }

    private func renew() async {
        let interval = options.ttl / 3
        while !Task.isCancelled {
            do {
                try await Task.sleep(for: interval)
                guard state.withLock({ $0.isOpen }) else { continue }
                let (end, attempt) = (ContinuousClock.now + options.ttl, SessionLease.attemptTimeout(ttl: options.ttl))
                let renewals = queue.client.consumerRenewals
                _ = try await renewals.call([command("RENEW")], deadline: end, attempt: attempt)[0].get()
            } catch let error as SynclineError where error.code == .noConsumer {
                state.withLock { $0.isOpen = false }
                _ = try? await open()
                change.yield()
            } catch {
                // Not answered: the next renewal may be, and if none is, the cluster ends the consumer.
            }
        }
    }

    private func extend() async {
        while !Task.isCancelled {
            let lease = options.lease ?? state.withLock { $0.lease } ?? .milliseconds(900)
            do {
                try await Task.sleep(for: max(lease / 3, .milliseconds(10)))
            } catch {
                return
            }
            await extend(state.withLock { $0.window.extended(includingHandedOut: options.extendsLeases) })
        }
    }

    /// Deliveries that have ended are known afterwards.
    private func extend(_ receipts: [String]) async {
        guard !receipts.isEmpty, let lease = options.lease ?? state.withLock({ $0.lease }) else { return }
        let words = ["LEASE", "\(lease.wholeMilliseconds)"]
        let ended = await queue.settleEach("QUEUE.EXTEND", receipts, words).compactMap { receipt, result in
            if case .failure(let error) = result, error.code == .stale { receipt } else { nil }
        }
        if !ended.isEmpty { lost(ended) }
    }

    private func command(_ action: String) -> Command { Command("QUEUE.CONSUMER", action, queue.name, id) }
}
