// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
package import SynclinePrimitives

/// A node's lines for `MONITOR` from some position on.
package struct CommandPage: Sendable, FieldList {
    package static var vacant: CommandPage { CommandPage() }

    package var lines: [String] = []
    /// The number of lines before them that the node has dropped.
    package var missed: UInt64 = 0
    package var next: UInt64 = 0

    package mutating func fields(_ coder: inout some FieldCoder) throws(DecodingError) {
        try coder.field(&lines)
        try coder.field(&missed)
        try coder.field(&next)
    }
}

/// Keeps a node's latest commands as long as a monitor at any node asks for them. Any thread may use it.
package final class CommandFeed: Sendable {
    private struct State {
        var wantedUntil = NIODeadline.uptimeNanoseconds(0)
        var lines = CircularBuffer<String>(initialCapacity: 0)
        var bytes = 0
        var next: UInt64 = 0
    }

    static let maxBytes = 1 << 20
    /// It outlasts a monitor's wait for another node that does not answer.
    static let patience = TimeAmount.seconds(5)

    private let hasMonitor = Atomic(false)
    private let state = Mutex(State())

    package var isWanted: Bool { hasMonitor.load(ordering: .relaxed) }

    package func append(_ line: String, at now: NIODeadline) {
        state.withLock { state in
            state.next += 1
            guard now < state.wantedUntil else {
                state = State(next: state.next)
                return hasMonitor.store(false, ordering: .relaxed)
            }
            state.lines.append(line)
            state.bytes += line.utf8.count
            while state.bytes > Self.maxBytes { state.bytes -= state.lines.removeFirst().utf8.count }
        }
    }

    /// - Parameter position: The `next` of the monitor's last page, or nil at its start.
    func page(from position: UInt64?, at now: NIODeadline) -> CommandPage {
        state.withLock { state in
            state.wantedUntil = now + Self.patience
            hasMonitor.store(true, ordering: .relaxed)
            // A position that lies ahead is from before this node's restart.
            let wanted = state.next - min(position ?? state.next, state.next)
            let lines = Array(state.lines.suffix(Int(clamping: wanted)))
            return CommandPage(lines: lines, missed: wanted - UInt64(lines.count), next: state.next)
        }
    }
}
