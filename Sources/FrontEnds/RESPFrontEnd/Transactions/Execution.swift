// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineLoopSupport
import SynclineRESP
import SynclineRedisCommands
import SynclineServices

/// An EXEC under way. Its array is gathered apart from the connection's output, where pushes may come between.
final class Execution {
    enum Part {
        case mistake(String)
        /// The next result of the transaction answers it.
        case committed(ReplyShape)
        /// A command that, like the next case, is answered after the transaction and by itself.
        case local(CommandID, RESPCommand)
        case aboutAll(CommandID, ParsedCommand)

        /// Whether nothing of it is left to do after the transaction.
        var endsWithCommit: Bool {
            switch self {
            case .mistake, .committed: true
            case .local, .aboutAll: false
            }
        }
    }

    /// Once the array has this many bytes, what is answered after the transaction gets an error.
    static let maxBytes = CacheService.readBytes

    /// What the node says about itself is made in one piece and is slow to make, so it has a lower limit.
    static let maxReportBytes = 1 << 20

    let number: UInt64
    var transaction: RequestTransaction
    /// A SELECT is carried out after the transaction, but it decides about the commands behind it. After
    /// one that is refused there is no database.
    var database: CacheDatabase?
    var parts: ArraySlice<Part> = []
    var results: ArraySlice<CacheResult> = []
    var output = LongOutput(ByteBuffer())
    /// Its part of the result of a batch.
    var outcome: CacheResult?
    var popped: [PoppedMembers] = []
    var reportBytes = 0
    /// Answers that come at once must not nest.
    var isWaiting = false
    var isGathering = false
    /// The loop's turns and all results of a long transaction, which take too long to free at once.
    var leftovers: (turns: LoopTurns, results: [CacheResult])?

    init(of queued: QueuedTransaction, number: UInt64, checks: [CacheCheck], database: CacheDatabase?) {
        (self.number, self.database) = (number, database)
        transaction = RequestTransaction(watching: checks)
        transaction.keptBytes = queued.keptBytes
        transaction.requests.reserveCapacity(queued.commands.count)
        parts.reserveCapacity(queued.commands.count)
    }

    /// Whether a batch can carry out all of it.
    var suitsBatch: Bool {
        outcome == nil && !transaction.requests.isEmpty && parts.allSatisfy(\.endsWithCommit)
    }

    deinit {
        guard let (turns, results) = leftovers else { return }
        turns.discard(transaction.requests)
        turns.discard(results)
    }
}
