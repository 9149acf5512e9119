// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// One snapshot on its way to one follower, chunk by chunk.
struct SnapshotTransfer: Sendable {
    /// Chunks read or sent and not yet stored by the follower.
    static let windowChunks: UInt64 = 4
    /// The limit of `duplicateAcks`. An answer that is expected and was lost can delay a resend by one question.
    private static let maxDuplicateAcks = 64

    let snapshot: SnapshotMetadata
    /// The follower has stored everything before this byte.
    private(set) var stored: UInt64 = 0
    /// The next byte to read and send.
    private(set) var cursor: UInt64 = 0
    /// The question how far the follower has come is in flight.
    var probeSent = false
    /// The moment of the first question that has no answer yet. No chunk is read meanwhile.
    private var askedAt: Instant?
    /// The time that the last answer took, unless something was lost.
    private(set) var latency = Interval.zero
    /// The offsets that answers on their way will repeat although nothing was lost. An answer does not say what it
    /// answers, so on a slow link one to an earlier question would pass for one to the latest.
    private var duplicateAcks: [UInt64] = []

    init(snapshot: SnapshotMetadata) { self.snapshot = snapshot }

    mutating func probe(now: Instant) {
        probeSent = true
        askedAt = askedAt ?? now
        if duplicateAcks.count < Self.maxDuplicateAcks { duplicateAcks.append(cursor) }
    }

    /// True when the transfer goes on.
    mutating func followerStored(_ offset: UInt64, now: Instant) -> Bool {
        // The follower passes over the files that it has.
        if offset > cursor { seek(to: offset) }
        let isExpected = takeDuplicateAck(offset)
        if let asked = askedAt.take() {
            // If the follower has come further, the chunks were only slow, and the others are still on their way.
            let isLost = offset <= stored && offset < cursor && !isExpected
            latency = isLost ? .zero : now.since(asked)
            if isLost { seek(to: offset) }
        } else if offset <= stored {
            return false
        }
        stored = offset
        return true
    }

    /// Goes on from another byte. The follower will name that one in answer to all that is still on its way.
    private mutating func seek(to offset: UInt64) {
        cursor = offset
        let inFlight = duplicateAcks.count + Int(Self.windowChunks) - 1
        duplicateAcks = Array(repeating: offset, count: min(inFlight, Self.maxDuplicateAcks))
    }

    /// Returns whether an answer was expected to repeat this offset, and then expects one less.
    private mutating func takeDuplicateAck(_ offset: UInt64) -> Bool {
        duplicateAcks.removeAll { $0 < offset }
        guard offset == stored, let position = duplicateAcks.firstIndex(of: offset) else { return false }
        duplicateAcks.remove(at: position)
        return true
    }

    /// The next piece to read; nil while the window is full or everything was read.
    mutating func nextRead(chunkBytes: Int) -> (offset: UInt64, limit: Int)? {
        let chunk = UInt64(clamping: chunkBytes)
        let (window, overflow) = chunk.multipliedReportingOverflow(by: Self.windowChunks)
        guard askedAt == nil, cursor < snapshot.size, overflow || cursor - stored < window else { return nil }
        let offset = cursor
        let limit = min(chunk, snapshot.size - cursor)
        cursor += limit
        return (offset, Int(clamping: limit))
    }
}
