// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineRedisCommands
import SynclineServices

/// Waiting commands of one connection that take effect together, as one transaction. That keeps their order across
/// keys, and costs them one commit.
///
/// It ends with its last write. Later reads are better off with the node's lines, unless those do not last.
struct CommandBatch {
    enum Member {
        case command(ParsedCommand, CommandID)
        case exec(Execution)
    }

    struct Entry {
        let slot: UInt64
        let member: Member
    }

    /// No further command joins beyond these bounds, so that others need not wait long for its keys.
    private static let maxRequests = 1_024
    private static let maxBytes = BatchLimits.bytes

    private(set) var transaction = RequestTransaction(watching: [])
    private(set) var members: [Entry] = []
    /// The bytes that its writes need of the commit window.
    private(set) var bytes = 0
    /// The number of members up to the last that needs a batch.
    private var count = 0
    private var requestCount = 0

    init(expecting count: Int) { members.reserveCapacity(min(count, Self.maxRequests)) }

    /// Returns false if there is no room.
    mutating func add(_ member: Member, in slot: UInt64, bytes: Int, needsBatch: Bool) -> Bool {
        let requests = if case .exec(let execution) = member { execution.transaction.requests.count } else { 1 }
        guard requestCount + requests <= Self.maxRequests, self.bytes + bytes <= Self.maxBytes else { return false }
        members.append(Entry(slot: slot, member: member))
        requestCount += requests
        self.bytes += bytes
        if needsBatch { count = members.count }
        return true
    }

    /// Makes the transaction. Returns false if fewer than two commands would share it.
    mutating func close() -> Bool {
        guard count > 1 else { return false }
        members.removeLast(members.count - count)
        transaction.requests.reserveCapacity(requestCount)
        transaction.commandEnds.reserveCapacity(count)
        for entry in members {
            switch entry.member {
            case .command(let call, let id):
                if call.request.isPop { transaction.lonePops.append(transaction.requests.count) }
                transaction.append(call, as: id)
            case .exec(let execution): transaction.append(execution.transaction)
            }
            transaction.commandEnds.append(transaction.requests.count)
        }
        return true
    }
}

/// What a connection remembers of its batches. Their commands stay in its queue, and get their replies there.
struct BatchState {
    /// Whether a batch has no answer yet. Nothing else starts meanwhile.
    var isUnderWay = false
    /// The number behind the last slot that a batch may have carried out.
    var end: UInt64 = 0
    /// The slots before this one start one by one, because no batch would take them or theirs has been refused.
    var aloneEnd: UInt64 = 0
    /// The lines of the reads before this slot have been asked for.
    var prefetchedEnd: UInt64 = 0
    /// The reads before this slot have lost lines, and go as a batch.
    var rereadEnd: UInt64 = 0
    /// The number of reads that have counted as misses then, and must not count as hits too.
    var prefetches = 0
    /// The number of lines that were asked for and have not come.
    var awaitedLines: Int = 0
}
