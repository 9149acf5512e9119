// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
import Synchronization
import SynclineAccessCore
package import SynclineTelemetry

/// Keeps the latest slow operations of both front ends. Any thread may use it.
package final class SlowLog: Sendable {
    /// Its texts are made when it is read, because under overload everything is slow.
    private struct Entry {
        var operation: SlowOperation
        let client: ClientAddress
        let trace: TraceContext?

        var whole: SlowOperation {
            var whole = operation
            whole.address = client.text
            whole.traceID = trace?.traceID
            whole.spanID = trace?.spanID
            return whole
        }
    }

    /// Front ends compare with this themselves, so that a fast operation costs nothing more.
    package let threshold: TimeAmount
    package let capacity: Int
    private let logger: Logger
    private let counter: Counter
    private let throttle = LogThrottle()
    private let state = Mutex((nextID: 0, entries: CircularBuffer<Entry>()))

    package init(threshold: TimeAmount, capacity: Int, logger: Logger, counter: Counter) {
        (self.threshold, self.capacity, self.logger, self.counter) = (threshold, capacity, logger, counter)
    }

    /// A front end that is given no log has this one, for which nothing is slow.
    package static let disabled =
        SlowLog(threshold: .nanoseconds(.max), capacity: 0, logger: Logger(label: ""), counter: Counter("", ""))

    /// `command` and `detail` come from the catalogue, so the only texts of a client that are kept are names.
    package func record(
        _ request: ServiceRequest,
        as command: String,
        detail: String? = nil,
        by accessContext: AccessContext,
        took: TimeAmount,
        trace: TraceContext? = nil
    ) {
        if case .token = request { return }
        guard !request.mayWait else { return }
        counter.increment()
        guard capacity > 0 else { return }
        let operation = SlowOperation(request, as: command, detail: detail, by: accessContext.login, took: took)
        var entry = Entry(operation: operation, client: accessContext.address, trace: trace ?? request.messageTrace)
        state.withLock { state in
            entry.operation.id = state.nextID
            state.nextID += 1
            if state.entries.count == capacity { state.entries.removeLast() }
            state.entries.prepend(entry)
        }
        guard let count = throttle.pass() else { return }
        let whole = entry.whole
        // A name may hold a session's id, and more people read the node's log than the slow log.
        let fields: [String: String?] = [
            "command": command, "detail": whole.detail, "slow_log_id": "\(whole.id)",
            "duration_us": "\(whole.microseconds)",
            LogKeys.address: whole.address, "principal": whole.principal, "trace_id": whole.traceID,
            "span_id": whole.spanID, LogKeys.count: "\(count)",
        ]
        logger.notice("an operation was slow", metadata: fields.compactMapValues { $0.map { .string($0) } })
    }

    package var count: Int { state.withLock { $0.entries.count } }

    /// Returns the newest first.
    package func entries(for reader: Login, limit: Int) -> [SlowOperation] {
        entries(limit: limit).map { $0.shown(to: reader) }
    }

    func entries(limit: Int) -> [SlowOperation] { state.withLock { Array($0.entries.prefix(limit)) }.map(\.whole) }

    /// Returns how many entries were removed. Ids go on rising, so that a collector misses nothing.
    @discardableResult
    package func reset(as command: String, by accessContext: AccessContext) -> Int {
        accessContext.record(command, [.node(.admin)], nil)
        return state.withLock { exchange(&$0.entries, with: []).count }
    }
}
