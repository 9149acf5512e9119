// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport

/// A connection's part in the node's `CommitWindow`.
struct WindowShare {
    /// The bytes of the command that is being accepted.
    var arrivingBytes = 0
    /// The place in the line, while the first command that waits does so for the window.
    var place: CommitWindow.Place?
    /// The ticket that the line has given to that command.
    var granted: CommitWindow.Ticket?
}

extension RESPConnectionHandler {
    /// Returns whether a command of so many bytes may start now. The queue then keeps its ticket for the next start.
    @inline(__always) func takeWindow(bytes: Int) -> Bool {
        bytes * (replies.inFlightCount + 1) < CommitWindow.freeBytes || takeTicket(bytes: bytes)
    }

    @inline(never) private func takeTicket(bytes: Int) -> Bool {
        guard window.place == nil, let ticket = window.granted.take() ?? budget.commits.take(bytes) else {
            return false
        }
        replies.hold(ticket)
        return true
    }

    /// The same for the first command that waits. If it may not, the connection reads nothing until its turn has come.
    @inline(__always) func awaitWindow(bytes: Int) -> Bool {
        if window.place == nil, takeWindow(bytes: bytes) { return true }
        joinLine(bytes: bytes)
        return false
    }

    @inline(never) private func joinLine(bytes: Int) {
        guard window.place == nil, let eventLoop else { return }
        window.place = budget.commits.wait(for: bytes, on: eventLoop) { [weak self] in self?.goOn(with: $0) }
    }

    private func goOn(with ticket: CommitWindow.Ticket) {
        guard entry != nil else { return }
        window.place = nil
        window.granted = ticket
        goOnAfterAnswer()
        // A command that now waits for something else must not keep others out.
        window.granted = nil
    }
}
