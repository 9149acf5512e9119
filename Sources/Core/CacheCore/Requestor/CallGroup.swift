// SPDX-License-Identifier: Apache-2.0
import SynclinePrimitives

/// Writes that go to the home as one: the first of a line's queue, and those behind it that can share its entry of the
/// log. Where many clients of a node write one key, a commit is for all that came during the one before.
///
/// Reads in between are answered after the group. Nobody has an answer yet, and a client that wants its read to come
/// before a write of its own waits for the read's answer first, as the front ends do for it.
struct CallGroup {
    private(set) var calls: [CacheCall?]
    private(set) var payload: WritePayload
    let durability: CacheDurability

    /// - Parameters:
    ///   - first: a write.
    ///   - queue: what came after it; what joins it is taken out.
    ///   - max: of operations.
    init(_ first: CacheCall, _ queue: inout [CacheCall], max: Int) {
        guard case .write(let payload, let durability) = first.kind else {
            invariantFailure("a read was started as a write")
        }
        calls = [first]
        (self.payload, self.durability) = (payload, durability)
        guard !queue.isEmpty, payload.mayShareEntry else { return }
        if let bytes = payload.operation.sharedBytes { gather(&queue, max, bytes) }
    }

    private mutating func gather(_ queue: inout [CacheCall], _ max: Int, _ bytes: Int) {
        var bytes = bytes
        var operations = [payload.operation]
        var left: [CacheCall] = []
        // A full store refuses a group as a whole, so a pop that comes again must not meet further pushes.
        let needsRoom = payload.operation.storedBytes > 0
        // A node that is short of memory still renews a lock, but not beside the SETs of those who want it.
        let beginsWithSet = if case .set = payload.operation { true } else { false }
        for (place, call) in queue.enumerated() {
            guard case .write(let next, let durability) = call.kind else {
                left.append(call)
                continue
            }
            // A plain SET need not wait for a value that only the backing store has, so it does not go behind what
            // must.
            let mayFollow =
                (next.needsCurrent || !payload.needsCurrent) && (needsRoom || next.operation.storedBytes == 0)
                && !(beginsWithSet && next.operation.setsExpiry)
            // Members that are put back are sent for far longer than a client waits, and need no room.
            let isAlike = durability == self.durability && next.operation.isMove == payload.operation.isMove
            guard next.mayShareEntry, isAlike, mayFollow, calls.count < max,
                let more = next.operation.sharedBytes, bytes + more <= CacheWrite.maxGroupBytes
            else {
                left += queue[place...]
                break
            }
            bytes += more
            operations.append(next.operation)
            calls.append(call)
        }
        queue = left
        let last = operations.removeLast()
        if !operations.isEmpty { payload = WritePayload(earlier: operations, last) }
    }
}

extension WritePayload {
    fileprivate var mayShareEntry: Bool { token == 0 && earlier.isEmpty && events.isEmpty }
}

extension CacheCall {
    /// Returns whether the call would not have met this refusal without the others of its group.
    func owesToGroup(_ refusal: CacheRefusal) -> Bool {
        guard case .write(let payload, _) = kind else { return false }
        return refusal == .answerTooLong
            || [.outOfMemory, .tooDirty].contains(refusal) && payload.operation.storedBytes == 0
    }
}
