// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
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
        indirect case local(CommandID, RESPCommand)
        indirect case aboutAll(CommandID, ParsedCommand)

        /// Whether nothing of it is left to do after the transaction.
        var endsWithCommit: Bool {
            switch self {
            case .mistake, .committed: true
            case .local, .aboutAll: false
            }
        }
    }

    /// Once the array has this many bytes, what is answered after the transaction gets an error.
    private static let maxBytes = CacheService.readBytes

    /// What the node says about itself is made in one piece and is slow to make, so it has a lower limit.
    private static let maxReportBytes = 1 << 20

    let number: UInt64
    private(set) var transaction: RequestTransaction
    /// A SELECT is carried out after the transaction, but it decides about the commands behind it. After
    /// one that is refused there is no database.
    private var database: CacheDatabase?
    private(set) var parts: ArraySlice<Part> = []
    private var results: ArraySlice<CacheResult> = []
    var output = LongOutput(ByteBuffer())
    /// Its part of the result of a batch.
    var outcome: CacheResult?
    var popped: [PoppedMembers] = []
    private var reportBytes = 0
    /// Answers that come at once must not nest.
    var isWaiting = false
    var isGathering = false
    /// The loop's turns and all results of a long transaction, which take too long to free at once.
    private var leftovers: (turns: LoopTurns, results: [CacheResult])?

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

    // MARK: Before the commit

    /// Parses a slice of the commands. Returns false if the loop has to read its sockets before the next.
    func plan(_ queued: QueuedTransaction, at services: RESPServices) -> Bool {
        var slice = Slice()
        while let (id, command) = queued.takeFirst() {
            slice.count(command, as: id)
            if id == .select { database = try? command.selectedDatabase() }
            parts.append(part(id, command, at: services))
            if slice.isFull { return false }
        }
        return true
    }

    /// Parses the commands of a short transaction without checks, ahead of its turn.
    func planAtOnce(_ queued: QueuedTransaction, at services: RESPServices) {
        while let (id, command) = queued.takeFirst() { parts.append(part(id, command, at: services)) }
    }

    func freeInSlices(by turns: LoopTurns) { leftovers = (turns, []) }

    /// Commands are parsed only now, because some take the time from the clock.
    private func part(_ id: CommandID, _ command: RESPCommand, at services: RESPServices) -> Part {
        // An EVALSHA further on may need the script.
        if id == .script, command.count == 3, command.text(1).uppercased() == "LOAD" {
            _ = try? services.scripts.load([UInt8](buffer: command.argument(2)))
        }
        guard id.has(.data) else { return .local(id, command) }
        guard let database else { return .mistake(Problem.noDatabase.line) }
        // `withArguments` is not used, because its generic result and error cost more than the parsing.
        return command.buffer.withUnsafeReadableBytes { bytes in
            do throws(RedisError) {
                let arguments = RESPArguments(bytes: bytes, slots: command.slots)
                let call = try services.table[id].parse(arguments, in: database, context: services)
                guard !call.request.isAboutCluster || call.request.isListing else { return .aboutAll(id, call) }
                transaction.append(call, as: id)
                return .committed(call.shape)
            } catch {
                return .mistake(error.line)
            }
        }
    }

    // MARK: After the commit

    @inline(__always) func keep(_ all: [CacheResult], in budget: @autoclosure () -> RequestBudget) {
        results = all[...]
        leftovers?.results = all
        let weight = all.reduce(0) { $0 + $1.weight }
        if weight >= RequestBudget.unit { output.share = budget().overdraw(weight) }
    }

    /// Returns the next part to answer. One that the array has no room for becomes a mistake.
    @inline(__always) func takePart() -> Part? {
        guard let part = parts.popFirst() else { return nil }
        return part.endsWithCommit ? part : limited(part)
    }

    private func limited(_ part: Part) -> Part {
        let text: String
        if output.count > Self.maxBytes {
            text = "the answers have more than \(Self.maxBytes) bytes"
        } else if case .local(let id, _) = part, id.has(.report), reportBytes > Self.maxReportBytes {
            text = "a transaction may ask for \(Self.maxReportBytes) bytes of reports about the node"
        } else {
            return part
        }
        return .mistake(Problem(.tooLarge, text + "; this command was not carried out").line)
    }

    @inline(__always) func takeResult() -> CacheResult { results.popFirst() ?? .failed(.unanswered) }

    /// Counts what a command of the connection has added to the array since that had `start` bytes.
    func weigh(_ id: CommandID, from start: Int) { if id.has(.report) { reportBytes += output.count - start } }

    deinit {
        guard let (turns, results) = leftovers else { return }
        turns.discard(transaction.requests)
        turns.discard(results)
    }
}

extension SynclineLoopSupport.Slice {
    /// SCRIPT LOAD compiles its bytes, which takes far longer than to copy them.
    mutating func count(_ command: RESPCommand, as id: CommandID) {
        count(bytes: command.buffer.readableBytes * (id == .script ? LoopTurns.bytes / ScriptStore.bytesPerSlice : 1))
    }
}
