// SPDX-License-Identifier: Apache-2.0

/// Why a request failed, and what became of it.
public struct SynclineError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The kind of failure. New codes may come with new versions; treat an unknown one by its ``outcome``.
    public struct Code: RawRepresentable, Sendable, Hashable, CustomStringConvertible {
        public let rawValue: String

        public init(rawValue: String) { self.rawValue = rawValue }

        public var description: String { rawValue }

        /// The lock, permits or leadership were not granted in time.
        public static let notAcquired = Code(rawValue: "NOTACQUIRED")
        /// The request was chosen as the victim of a deadlock, which ``SynclineError/cycle`` describes.
        public static let deadlock = Code(rawValue: "DEADLOCK")
        /// The cluster does not know this session: it was closed or has expired.
        public static let noSession = Code(rawValue: "NOSESSION")
        /// The session ended, here or in the cluster, while or before the request ran.
        public static let sessionLost = Code(rawValue: "SESSIONLOST")
        /// The session was closed or expired while its request waited.
        public static let sessionEnded = Code(rawValue: "SESSIONENDED")
        /// A session with this id is already open with other settings.
        public static let sessionExists = Code(rawValue: "SESSIONEXISTS")
        /// The request's number is so old that its result is no longer remembered.
        public static let staleSequence = Code(rawValue: "STALESEQ")
        /// The session does not hold what it wanted to release or convert.
        public static let notHeld = Code(rawValue: "NOTHELD")
        /// The session waits for it already, or holds it in another mode; use ``Session/convert(_:to:wait:)``.
        public static let reentry = Code(rawValue: "REENTRY")
        /// A quota or size limit is reached; the message names it.
        public static let limit = Code(rawValue: "LIMIT")
        /// The name is in use for another kind of object: a lock, a semaphore or an election.
        public static let wrongKind = Code(rawValue: "WRONGKIND")
        /// The receipt belongs to another queue, or its delivery has ended because the lease expired, the consumer
        /// ended or the message was already settled. Another consumer may have the message by now.
        public static let stale = Code(rawValue: "STALE")
        /// The queue is full, so nothing of the publish was stored.
        public static let full = Code(rawValue: "FULL")
        /// A message, or a whole publish, is larger than the cluster accepts.
        public static let tooLarge = Code(rawValue: "TOOLARGE")
        /// Publishing to the queue is paused.
        public static let paused = Code(rawValue: "PAUSED")
        /// The lock's token is out of date.
        public static let fenced = Code(rawValue: "FENCED")
        /// The cache's backing store cannot be reached.
        public static let memoryDown = Code(rawValue: "BACKENDDOWN")
        /// The cache's memory is full.
        public static let outOfMemory = Code(rawValue: "OOM")
        /// The key holds a collection, which only a Redis client can read.
        public static let wrongType = Code(rawValue: "WRONGTYPE")
        /// The nodes refused the configured database.
        public static let noDatabase = Code(rawValue: "NODATABASE")
        /// There is no queue of this name.
        public static let noQueue = Code(rawValue: "NOQUEUE")
        /// The queue exists with other settings.
        public static let exists = Code(rawValue: "EXISTS")
        /// The cluster does not know this consumer: it was closed or has expired.
        public static let noConsumer = Code(rawValue: "NOCONSUMER")
        /// The consumer has as many messages in flight as its credit allows.
        public static let noCredit = Code(rawValue: "NOCREDIT")
        /// The queue was deleted, or its consumer ended, while a receive waited.
        public static let ended = Code(rawValue: "ENDED")
        /// The request succeeded for only some of its keys or nodes, and the message names the others.
        public static let partlyDone = Code(rawValue: "PARTLYDONE")
        /// The node has too much to do; the client has already waited and tried again.
        public static let busy = Code(rawValue: "BUSY")
        /// A node answered, but the cluster had no leader with a quorum in time.
        public static let unavailable = Code(rawValue: "UNAVAILABLE")
        /// The node needs a token, and the client has none or could not get one.
        public static let unauthenticated = Code(rawValue: "NOAUTH")
        /// The token is unknown, has expired or was revoked.
        public static let wrongToken = Code(rawValue: "WRONGPASS")
        /// No grant of the token allows the request.
        public static let forbidden = Code(rawValue: "NOPERM")
        /// The node has not yet learnt the cluster's tokens; the client has already waited and tried again.
        public static let loading = Code(rawValue: "LOADING")
        /// The value is encrypted with a key that the node does not have.
        public static let keyMissing = Code(rawValue: "KEYMISSING")
        /// The value has an encrypted prefix, but it is damaged, was copied from elsewhere or is not encrypted.
        public static let badSeal = Code(rawValue: "BADSEAL")
        /// The node's certificate was not accepted, or only one of the two sides uses TLS.
        public static let tlsFailed = Code(rawValue: "TLS")
        /// No endpoint serves this kind of request, and the message names the nodes that do.
        public static let notServed = Code(rawValue: "NOTSERVED")
        /// No endpoint could be reached.
        public static let unreachable = Code(rawValue: "UNREACHABLE")
        /// No node answered within the deadline.
        public static let timeout = Code(rawValue: "TIMEOUT")
        /// The Swift task that waited was cancelled, or the wait was ended at the server.
        public static let cancelled = Code(rawValue: "CANCELLED")
        /// An argument is outside what the cluster accepts.
        public static let invalid = Code(rawValue: "ERR")
        /// The other side violated the protocol.
        public static let protocolViolation = Code(rawValue: "PROTOCOL")
        /// The client or session has been closed by the program.
        public static let closed = Code(rawValue: "CLOSED")
    }

    /// What became of a request that failed. An unknown outcome is never reported as one of the others.
    public enum Outcome: String, Sendable {
        /// The request took effect, and a later step failed.
        case done
        /// The request certainly changed nothing.
        case notDone
        /// The request may or may not have been carried out.
        case unknown
    }

    /// The kind of failure, for programs to test.
    public let code: Code
    /// A sentence that explains the cause to people.
    public let message: String
    /// Whether the request was carried out.
    public let outcome: Outcome
    /// In a deadlock, each session here waits for the next, and the last for the first. Otherwise this is empty.
    public let cycle: [DeadlockEdge]

    public init(code: Code, message: String, outcome: Outcome = .notDone, cycle: [DeadlockEdge] = []) {
        self.code = code
        self.message = message
        self.outcome = outcome
        self.cycle = cycle
    }

    public var description: String {
        let fate =
            switch outcome {
            case .done: "the request was carried out"
            case .notDone: "nothing was changed"
            case .unknown: "the outcome is unknown"
            }
        return "\(code): \(message) (\(fate))"
    }
}

extension SynclineError {
    static let clientClosed = Self(code: .closed, message: "the client is closed")
    static let taskCancelled = Self(code: .cancelled, message: "the task was cancelled")
    static let deadlinePassed = Self(code: .timeout, message: "no node answered within the deadline")

    /// Whether the cluster may answer later.
    var isOutage: Bool { isTransient || code == .unreachable || code == .timeout }
}

/// Captures the outcome of `body`, as `Result(catching:)` does for synchronous code.
func attempt<Value>(_ body: () async throws(SynclineError) -> Value) async -> Result<Value, SynclineError> {
    do { return .success(try await body()) } catch { return .failure(error) }
}

/// One step of a deadlock: this session wants this lock, and somebody later in the cycle has it.
public struct DeadlockEdge: Sendable, Hashable, Codable {
    /// The id of the waiting session.
    public let session: String
    /// The session's label.
    public let label: String
    /// The name of the lock that it waits for.
    public let lock: String
    /// The requested mode.
    public let mode: LockMode

    public init(session: String, label: String, lock: String, mode: LockMode) {
        self.session = session
        self.label = label
        self.lock = lock
        self.mode = mode
    }
}

extension DeadlockEdge {
    /// Reads `… given up: s1 (label) waits for a exclusive → s2 waits for b shared → s1; …`. What does not look like an
    /// edge is left out; the message always has the whole text.
    static func cycle(inServerText text: String) -> [DeadlockEdge] {
        var body = Substring(text)
        if let start = body.firstRange(of: "given up: ") { body = body[start.upperBound...] }
        if let end = body.ranges(of: "; release").last { body = body[..<end.lowerBound] }
        return body.split(separator: " → ").compactMap { DeadlockEdge(text: $0) }
    }

    private init?(text: Substring) {
        guard let verb = text.firstRange(of: " waits for "), let space = text.lastIndex(of: " "),
            verb.upperBound <= space, let mode = LockMode(rawValue: String(text[text.index(after: space)...]))
        else { return nil }
        var who = text[..<verb.lowerBound]
        var label = ""
        if who.hasSuffix(")"), let open = who.firstRange(of: " (") {
            label = String(who[open.upperBound...].dropLast())
            who = who[..<open.lowerBound]
        }
        self.init(session: String(who), label: label, lock: String(text[verb.upperBound..<space]), mode: mode)
    }
}
