// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCatalogue
import SynclineLoopSupport
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// What a connection has read and not yet taken, with its age and its share of the node's budget.
struct ConnectionInput {
    var parser: RESPCommandParser
    /// Whether whole commands are left in the parser until those before them are answered.
    var holdsReads = false
    var lastCommand: CommandID?
    private(set) var lastActivity = NIODeadline.uptimeNanoseconds(0)
    /// Whether the channel is in the middle of a read, at whose end the output is flushed anyway.
    private(set) var isReading = false
    private(set) var hasEnded = false
    /// Whether the channel's `read` was withheld to push back on the client.
    private var isReadWithheld = false
    /// The moment since which a command has been half received.
    private var since: NIODeadline?
    /// One part for each unit of the budget.
    private var parts: [Budget.Part] = []

    init(limits: RESPLimits) { parser = RESPCommandParser(limits: limits) }

    mutating func begin(at now: NIODeadline) { lastActivity = now }

    mutating func append(_ bytes: ByteBuffer, at now: NIODeadline) {
        (isReading, lastActivity) = (true, now)
        parser.append(bytes)
    }

    mutating func endRead() { isReading = false }

    mutating func end() { hasEnded = true }

    mutating func withholdRead() { isReadWithheld = true }

    /// Returns whether a read was withheld, which the caller must now pass on.
    mutating func releaseRead() -> Bool { exchange(&isReadWithheld, with: false) }

    mutating func releaseBudget() { (since, parts) = (nil, []) }

    /// Forgets a command that will not be carried out.
    mutating func drop() {
        releaseBudget()
        parser = RESPCommandParser(limits: parser.limits)
    }

    mutating func stopClock() { since = nil }

    /// Has no effect if the clock is running.
    mutating func startClock(_ now: NIODeadline) { since = since ?? now }

    func isOlder(than limit: TimeAmount, at now: NIODeadline) -> Bool { since.map { now - $0 >= limit } ?? false }

    /// The bounds of single connections do not keep all of them together from filling the memory.
    mutating func hold(bytes: Int, in budget: RequestBudget) throws(Problem) {
        let units = bytes / RequestBudget.unit
        parts.removeLast(max(0, parts.count - units))
        while parts.count < units {
            // An ordinary pipeline that is pushed back has a unit of input, and must not be closed for others' replies.
            guard let part = parts.isEmpty ? budget.overdraw(RequestBudget.unit) : budget.take(RequestBudget.unit)
            else {
                parts = []
                throw Problem(budget.shortfall(of: units * RequestBudget.unit))
            }
            parts.append(part)
        }
    }
}
