// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives

/// How a leader feeds one follower.
package enum ReplicationState: UInt8, Sendable {
    /// Where the logs agree is not known: one append in flight at a time.
    case probe
    /// The logs agree up to `match`: appends are pipelined within the window.
    case replicate
    /// The entries it needs are gone: it is being sent a snapshot.
    case snapshot
}

/// What status pages show of a follower.
package struct ProgressView: Sendable, Equatable {
    package var id: NodeID
    package var state: ReplicationState
    package var match: LogIndex
    package var next: LogIndex
    package var connected: Bool
    /// The time since its last reply.
    package var silentFor: Interval
    /// The follower has stored this share of the snapshot that it is being sent.
    package var snapshotPercent: Int?
}

/// A leader's view of one follower (dissertation §3.5, §10.2.1). Always `match < next`.
struct Progress: Sendable {
    private struct Append: Sendable {
        var lastIndex: LogIndex
        var bytes: Int
        var sentAt: Instant
    }

    let replica: ReplicaID
    var id: NodeID { replica.node }
    private(set) var state = ReplicationState.probe
    /// Everything up to here is known to equal the leader's log and to be on the follower's disk.
    private(set) var match = LogIndex.zero
    /// The first entry of the next append.
    private(set) var next: LogIndex
    var connected: Bool
    /// When the last reply of the current term came.
    var lastHeard: Instant
    /// By its last heartbeat reply.
    var reluctance = Reluctance.willing
    /// The newest read round it has answered.
    var confirmedRound: UInt64 = 0
    /// When `match` last rose, something was first put in flight, or a lost message was last suspected.
    var lastAdvance: Instant
    /// It last stored something that it lacked at this moment.
    var lastProgress: Instant
    /// The time that its link and its disk took for the last append.
    private(set) var latency = Interval.zero
    /// In probe: an append is in flight.
    private(set) var probeSent = false
    /// In probe: the first append has had no answer in time.
    private(set) var isRepeating = false
    /// In replicate: an empty append is due, to find out whether appends were lost.
    private(set) var nudgeDue = false
    var transfer: SnapshotTransfer?

    private var inFlight: BoundedQueue<Append>
    private(set) var inFlightBytes = 0

    init(_ replica: ReplicaID, next: LogIndex, connected: Bool, now: Instant, window: Int) {
        self.replica = replica
        self.next = next
        self.connected = connected
        self.lastHeard = now
        self.lastAdvance = now
        self.lastProgress = now
        self.inFlight = BoundedQueue(limit: window)
    }

    var inFlightCount: Int { inFlight.count }

    /// Some append has not been answered.
    var isWaiting: Bool { match < next.previous }

    func hasRoom(maximumBytes: Int) -> Bool { !inFlight.isFull && inFlightBytes < maximumBytes }

    /// Whether it is there, something is due from it, and it has not moved for this long.
    func isOverdue(_ patience: Interval, now: Instant) -> Bool {
        (state != .replicate || isWaiting) && lastHeard > lastAdvance && now.since(lastAdvance) >= patience
    }

    // MARK: Transitions

    /// any → probe: an append was refused, the connection broke, or a snapshot is in place.
    mutating func becomeProbe(next: LogIndex) {
        state = .probe
        self.next = max(next, match.next)
        isRepeating = false
        probeSent = false
        nudgeDue = false
        transfer = nil
        dropWindow()
    }

    /// probe or snapshot → replicate: the follower's log agrees up to `match`.
    mutating func becomeReplicate(now: Instant) {
        state = .replicate
        next = match.next
        probeSent = false
        nudgeDue = false
        transfer = nil
        lastAdvance = now
        dropWindow()
    }

    /// any → snapshot: the entry before `next` is no longer in memory.
    mutating func becomeSnapshot(_ snapshot: SnapshotMetadata, now: Instant) {
        state = .snapshot
        probeSent = false
        nudgeDue = false
        transfer = SnapshotTransfer(snapshot: snapshot)
        lastAdvance = now
        dropWindow()
    }

    // MARK: Events

    mutating func sentProbe(now: Instant) {
        probeSent = true
        lastAdvance = now
    }

    /// A probe or a nudge may have been lost.
    mutating func retry(now: Instant) {
        lastAdvance = now
        switch state {
        case .probe:
            probeSent = false
            isRepeating = true
        case .replicate: nudgeDue = true
        case .snapshot: transfer?.probeSent = false
        }
    }

    mutating func sentNudge() { nudgeDue = false }

    mutating func sentAppend(through last: LogIndex, bytes: Int, now: Instant) {
        if !isWaiting { lastAdvance = now }
        let taken = inFlight.append(Append(lastIndex: last, bytes: bytes, sentAt: now))
        invariant(taken, "an append was sent beyond the window")
        inFlightBytes += bytes
        next = last.next
    }

    /// The follower has everything up to `index`.
    mutating func accepted(_ index: LogIndex, now: Instant) {
        while let first = inFlight.first, first.lastIndex <= index {
            _ = inFlight.popFirst()
            inFlightBytes -= first.bytes
            latency = now.since(first.sentAt)
        }
        guard index > match else { return }
        match = index
        next = max(next, index.next)
        lastAdvance = now
        lastProgress = now
    }

    /// The follower lost what it had once acknowledged (an older disk was put back): count it no longer.
    mutating func forget(above index: LogIndex) { match = min(match, index) }

    func checkInvariants(lastIndex: LogIndex) {
        invariant(match < next, "progress of \(id): match \(match) is not below next \(next)")
        invariant(next.previous <= lastIndex || state == .snapshot, "progress of \(id) is past the log")
        invariant(match <= lastIndex, "progress of \(id): match is past the log")
        invariant((state == .snapshot) == (transfer != nil), "snapshot transfer outside the snapshot state")
        invariant(state == .replicate || inFlight.isEmpty, "a window outside the replicate state")
        invariant(inFlightBytes >= 0 && (!inFlight.isEmpty || inFlightBytes == 0), "window bytes are miscounted")
    }

    private mutating func dropWindow() {
        if !inFlight.isEmpty { inFlight.removeAll() }
        inFlightBytes = 0
    }
}

extension [Progress] {
    /// By index and not by `firstIndex(where:)`, which copies each element to look at it.
    func position(of id: NodeID) -> Int? {
        for position in indices where self[position].id == id { return position }
        return nil
    }
}
