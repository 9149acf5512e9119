// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import SynclineReplica
import SynclineServices
import SynclineTLS

/// The place of one command, or of a run of them, in the order of a connection's replies.
struct Slot {
    enum State {
        /// A parsed command that waits for those before it.
        indirect case request(Request, Ordering, RESPOperation)
        indirect case operation(QueueOperation, Ordering, QueueShape)
        indirect case cache(ParsedCommand, Ordering)
        indirect case take(LockTake, RESPOperation)
        indirect case token(TokenRequest, RESPOperation)
        case local(RESPCommand)
        /// A command of a transaction, whose permissions are still to be checked.
        indirect case queued(QueuedTransaction, RESPCommand, CacheRequest?)
        /// An EXEC, without a transaction if it had arguments.
        case exec(QueuedTransaction?)
        /// An EXEC whose commands have been parsed for a batch.
        case planned(Execution, QueuedTransaction)
        /// A command whose answer comes later, with what must be cancelled if the client goes.
        case inFlight(Cancellable?)
        /// Plain commands, which count as in flight until their last answer is written.
        case plain(PlainRun)
        indirect case answered(SlotReply)
    }

    /// A request in flight whose answer somebody must be there to take. A change that is under way is not cancelled.
    enum Cancellable {
        case wait(LockCall)
        case pop(CollectionWait)
        case receive(QueueCall, mayWait: Bool)
    }

    var id: CommandID
    /// Whether the command was allowed to wait for others, so that its time is not measured.
    var wasWait = false
    /// Whether the command was never started, so that `id` may stand for an unknown one.
    var isRefused = false
    var commands: Int32 = 1
    var arrived: NIODeadline
    var state: State
    /// The bytes that are set aside for the answer until it is written.
    var promisedBytes = 0
    /// The bytes of the command, if it has had to wait.
    var commandBytes = 0
    /// The bytes that it needs of the commit window.
    var writtenBytes = 0
}

/// What fills a slot's turn.
enum SlotReply {
    case result(ServiceResult, RESPOperation)
    indirect case queue(QueueResult, QueueShape)
    case cache(CacheResult, ReplyShape)
    /// The answer to pops, with what has to be put back if the client does not get it.
    indirect case popped(SlotReply, [PoppedMembers])
    case error(String)
    /// An error after which the connection cannot go on.
    case fatal(String)
    case text(String)
    case status(String)
    /// The command has written its answer itself.
    case given
    /// Bytes that are RESP already.
    indirect case written(LongOutput)

    init(_ result: CacheResult, _ shape: ReplyShape, to request: CacheRequest) {
        if case .members = shape, let popped = request.popped(in: result) {
            self = .popped(.cache(result, shape), [popped])
        } else {
            self = .cache(result, shape)
        }
    }

    /// The cache's result, which may be large.
    @inline(__always) var cacheResult: CacheResult? {
        switch self {
        case .cache(let result, _), .popped(.cache(let result, _), _): result
        default: nil
        }
    }

    init(_ late: Result<LateReply, any Error>) {
        switch late {
        case .success(.text(let text)): self = .text(text)
        case .success(.status(let text)): self = .status(text)
        case .success(.count(let count)): self = .cache(.count(UInt64(count)), .plain)
        case .success(.error(let line)): self = .error(line)
        case .success(.given): self = .given
        case .failure(let error): self = .error((error as? Problem)?.line ?? "ERR \(error.inWords)")
        }
    }
}

/// Who writes the answer to a queue command, and what else the connection does with it.
enum QueueShape {
    case plain(RESPOperation)
    /// A receive, with the queue that gets back the deliveries that nobody takes.
    case receive(RESPOperation, Name)
    indirect case settle(RESPOperation, Settle)
    indirect case subscribe(Receive)
    /// Runs, which have a command for each message or receipt.
    case publishes(RESPOperation, count: Int)
    indirect case acks(RESPOperation, Settle)
}

/// Which replies a client wants, by `CLIENT REPLY`.
struct ReplyMode {
    private var isOff = false
    private var skipped: UInt64?

    mutating func turnOn() { isOff = false }

    /// Carries out `CLIENT REPLY ON|OFF|SKIP`, and returns whether it is answered itself, as only ON is.
    mutating func change(to word: String, next number: UInt64) throws(RedisError) -> Bool {
        switch word {
        case "ON", "OFF": isOff = word == "OFF"
        case "SKIP": skipped = number
        default: throw .syntax
        }
        return word == "ON"
    }

    func silences(_ number: UInt64) -> Bool { isOff || skipped == number }
}
