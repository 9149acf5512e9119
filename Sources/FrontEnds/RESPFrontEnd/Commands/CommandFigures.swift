// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineCatalogue
import SynclineRedisCommands
import SynclineServices

/// The calls and bytes of all connections, for `INFO`.
final class CommandFigures: Sendable {
    struct Totals {
        /// A row for each `CommandID`.
        var commands = CommandTable.shared.ids.map { _ in (calls: 0, nanoseconds: 0.0) }
        var inputBytes = 0
        var outputBytes = 0
        var lookups = KeyLookups()
    }

    let totals = Mutex(Totals())
}

/// What one connection has not yet added to the figures. A run of one command costs a single access to them.
struct CommandTally {
    var inputBytes = 0
    var lookups = KeyLookups()
    private var id = CommandID.ping
    private var calls = 0
    private var nanoseconds = 0.0

    @inline(__always)
    mutating func count(
        _ id: CommandID,
        calls: Int,
        took time: TimeAmount,
        in figures: @autoclosure () -> CommandFigures
    ) {
        if id != self.id, self.calls > 0 || nanoseconds > 0 { flush(into: figures()) }
        self.id = id
        self.calls += calls
        nanoseconds += Double(time.nanoseconds)
    }

    mutating func flush(into figures: CommandFigures, outputBytes: Int = 0) {
        figures.totals.withLock { totals in
            totals.commands[Int(id.number)].calls += calls
            totals.commands[Int(id.number)].nanoseconds += nanoseconds
            totals.inputBytes += inputBytes
            totals.outputBytes += outputBytes
            totals.lookups.add(lookups)
        }
        lookups = KeyLookups()
        inputBytes = 0
        calls = 0
        nanoseconds = 0
    }
}

extension RESPConnectionHandler {
    /// Counts what a transaction has done beyond being one command.
    @inline(__always) func countWork(in result: CacheResult) {
        guard case .transacted(let done) = result else { return }
        gate.spend(operations: done.calls)
        tally.lookups.add(done.lookups)
    }
}
