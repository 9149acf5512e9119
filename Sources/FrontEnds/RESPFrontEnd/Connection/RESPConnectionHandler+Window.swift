// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineLoopSupport
import SynclineRESP

/// A connection's part in the node's `CommitWindow`.
struct WindowShare {
    /// The bytes of the command that is being accepted.
    var arrivingBytes = 0
    /// The place in the line, while the first command that waits does so for the window.
    var place: CommitWindow.Place?
    /// The ticket that the line has given to that command and to those that were read with it.
    var granted: CommitWindow.Ticket?
    /// The bytes of that ticket that no command has taken yet.
    var grantedBytes = 0
}

extension RESPConnectionHandler {
    /// Returns whether a command of so many bytes may start now. The queue then keeps its ticket for the next start.
    @inline(__always) func takeWindow(bytes: Int) -> Bool {
        bytes * (replies.inFlightCount + 1) < CommitWindow.freeBytes || takeTicket(bytes: bytes)
    }

    @inline(never) private func takeTicket(bytes: Int) -> Bool {
        guard window.place == nil, let ticket = window.granted ?? budget.commits.take(bytes) else { return false }
        window.grantedBytes -= bytes
        if window.grantedBytes <= 0 { (window.granted, window.grantedBytes) = (nil, 0) }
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
        // A pipeline of small writes would otherwise wait once for each of them.
        let bytes = bytes + min(replies.commandBytes + input.parser.bufferedBytes, Self.runBytes)
        window.place = budget.commits.wait(for: bytes, on: eventLoop) { [weak self] in self?.goOn(with: $0, bytes) }
    }

    private func goOn(with ticket: CommitWindow.Ticket, _ bytes: Int) {
        guard entry != nil else { return }
        window.place = nil
        (window.granted, window.grantedBytes) = (ticket, bytes)
        goOnAfterAnswer()
        // A command that now waits for something else must not keep others out.
        window.granted = nil
    }
}
