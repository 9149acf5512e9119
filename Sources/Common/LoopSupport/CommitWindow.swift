// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization

/// Bounds the writes of a node's clients that wait to be committed, in bytes and in time.
///
/// Whatever is beyond it stays in the clients' sockets. In the node it would stand before every other request, and make
/// the links look slow. The window is as large as what was committed in half a second, so that is about the longest
/// wait, however fast the cluster is. Any thread may call this.
package final class CommitWindow: Sendable {
    /// A write's part of the window, which is free again when the last reference to it has gone.
    package final class Ticket: Sendable {
        private let window: CommitWindow
        private let bytes: Int
        private let period: Int

        fileprivate init(_ window: CommitWindow, bytes: Int, period: Int) {
            self.window = window
            self.bytes = bytes
            self.period = period
        }

        deinit { window.change { [bytes, period] in $0.end(bytes, of: period) } }
    }

    /// A place in the line, which is given up when the last reference to it has gone.
    package final class Place: Sendable {
        fileprivate let bytes: Int
        fileprivate let admit: @Sendable (Ticket) -> Void

        fileprivate init(bytes: Int, admit: @escaping @Sendable (Ticket) -> Void) {
            self.bytes = bytes
            self.admit = admit
        }
    }

    private struct Waiter {
        weak var place: Place?
        let turn: Int
    }

    private struct State {
        var period = 0
        var ticks = 0
        var pausedTicks = 0
        /// The bytes under way, by the period in which they began, newest first.
        var open = [Int](repeating: 0, count: CommitWindow.countedPeriods)
        var committed = (lastPeriod: 0, thisPeriod: 0)
        /// In the order of their turns. A turn is as many bytes ahead as its write has, which is self-clocked fair
        /// queueing: each connection gets the same bytes, whatever the size of its writes.
        var line: [Waiter] = []
        var turn = 0

        /// One write may overdraw the window, or one that is larger would never begin.
        var hasRoom: Bool {
            let size = min(max(committed.lastPeriod, committed.thisPeriod, leastBytes), mostBytes)
            return pausedTicks == 0 && open.reduce(0, +) < size
        }

        mutating func end(_ bytes: Int, of began: Int) {
            committed.thisPeriod += bytes
            if period - began < open.count { open[period - began] -= bytes }
        }

        mutating func tick() {
            pausedTicks = max(0, pausedTicks - 1)
            ticks += 1
            guard ticks % CommitWindow.ticksPerPeriod == 0 else { return }
            period += 1
            open = [0] + open.dropLast()
            committed = (committed.thisPeriod, 0)
        }
    }

    /// A connection needs no ticket for so many bytes, so that small requests are served during an overload.
    package static let freeBytes = 16 << 10
    static let leastBytes = 1 << 20
    static let mostBytes = 8 << 20
    static let ticksPerPeriod = 5
    /// A write stops counting after 2 s, or those to a shard that is down would hold up all others.
    static let countedPeriods = 4

    private let state = Mutex(State())

    /// Returns nil if the write has to wait.
    package func take(_ bytes: Int) -> Ticket? {
        state.withLock { $0.line.isEmpty && $0.hasRoom ? begin(bytes, &$0) : nil }
    }

    /// Calls `admit` in a task of the caller's loop, when the write's turn has come.
    package func wait(for bytes: Int, on loop: any EventLoop, then admit: @escaping (Ticket) -> Void) -> Place {
        let admit = NIOLoopBound(admit, eventLoop: loop)
        let place = Place(bytes: bytes) { ticket in loop.execute { admit.value(ticket) } }
        change { state in
            let turn = state.turn + bytes
            let ahead = state.line.lastIndex { $0.turn <= turn } ?? -1
            state.line.insert(Waiter(place: place, turn: turn), at: ahead + 1)
        }
        return place
    }

    /// Due every 100 ms.
    package func tick() { change { $0.tick() } }

    /// Admits nothing for a moment. Whoever is making room for the writes calls this again and again.
    package func pause() { state.withLock { $0.pausedTicks = 2 } }

    private func begin(_ bytes: Int, _ state: inout State) -> Ticket {
        state.open[0] += bytes
        return Ticket(self, bytes: bytes, period: state.period)
    }

    /// Waiters are called outside the lock, because they may drop their tickets at once.
    private func change(_ body: (inout State) -> Void) {
        let admitted = state.withLock { state in
            body(&state)
            var admitted: [(place: Place, ticket: Ticket)] = []
            while !state.line.isEmpty, state.hasRoom {
                let next = state.line.removeFirst()
                state.turn = next.turn
                if let place = next.place { admitted.append((place, begin(place.bytes, &state))) }
            }
            return admitted
        }
        for (place, ticket) in admitted { place.admit(ticket) }
    }
}
