// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclineRedisCommands

/// The calls and bytes of all connections, for `INFO`.
final class CommandFigures: Sendable {
    struct Totals {
        /// A row for each `CommandID`.
        var commands = CommandTable.shared.ids.map { _ in (calls: 0, nanoseconds: 0.0) }
        var inputBytes = 0
        var outputBytes = 0
    }

    let totals = Mutex(Totals())
}

/// What one connection has not yet added to the figures. A run of one command costs a single access to them.
struct CommandTally {
    var inputBytes = 0
    private var id = CommandID.ping
    private var calls = 0
    private var nanoseconds = 0.0

    @inline(__always)
    mutating func count(
        _ id: CommandID,
        calls: Int,
        each time: TimeAmount,
        in figures: @autoclosure () -> CommandFigures
    ) {
        guard calls > 0 else { return }
        if id != self.id, self.calls > 0 { flush(into: figures()) }
        self.id = id
        self.calls += calls
        nanoseconds += Double(calls) * Double(time.nanoseconds)
    }

    mutating func flush(into figures: CommandFigures, outputBytes: Int = 0) {
        figures.totals.withLock { totals in
            totals.commands[Int(id.number)].calls += calls
            totals.commands[Int(id.number)].nanoseconds += nanoseconds
            totals.inputBytes += inputBytes
            totals.outputBytes += outputBytes
        }
        inputBytes = 0
        calls = 0
        nanoseconds = 0
    }
}
