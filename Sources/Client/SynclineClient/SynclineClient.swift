// SPDX-License-Identifier: Apache-2.0
public import Logging
public import NIOCore
import Synchronization
import SynclineRESP

/// A client of a Syncline cluster.
///
/// It needs the addresses of only some of the nodes, because by default any node serves any request. Where nodes are
/// limited by their setting `serve`, it finds one for each service. It connects on first use, learns of further nodes,
/// moves to another node when one fails or leaves, and resends requests that cannot take effect twice.
///
/// ```swift
/// let client = SynclineClient(endpoints: [Endpoint(host: "127.0.0.1", port: 7700)])
/// let session = try await client.openSession(ttl: .seconds(10), label: "report")
/// try await session.withLock("reports/daily") { grant in
///     try await writeReport(fencingToken: grant.token)
/// }
/// try await session.close()
/// await client.close()
/// ```
public final class SynclineClient: Sendable {
    /// Returns the token to log in with. Several tasks may call it at once.
    public typealias TokenSource = @Sendable () async throws -> String

    /// The client's credentials, and its deadlines and limits, all of which are finite.
    public struct Configuration: Sendable, Hashable {
        /// The authorities that the client trusts. With nil, it connects without TLS.
        public var tls: ClientTLS?
        /// The client asks for its token before each new connection. When a token ends, the client asks again and
        /// resends what was not carried out. Nodes that need no token ignore it.
        public var token: TokenSource? {
            get { tokenBox?.value }
            set { tokenBox = newValue.map { Box($0) } }
        }
        private var tokenBox: Box<TokenSource>?
        /// The logger for connections and repeated requests (debug) and for sessions in danger (warning). It is never
        /// told a token, a key, a value or a message's body.
        public var logger: Logger? {
            get { loggerBox?.value }
            set { loggerBox = newValue.map { Box($0) } }
        }
        private var loggerBox: Box<Logger>?
        /// The event loops for the client's connections, in place of NIO's shared ones. They must be those of NIOPosix,
        /// and must outlive the client.
        public var eventLoopGroup: (any EventLoopGroup)? {
            get { loopsBox?.value }
            set { loopsBox = newValue.map { Box($0) } }
        }
        private var loopsBox: Box<any EventLoopGroup>?
        /// The database of the cache, from 0 to 15. Locks and queues have no databases.
        ///
        /// The cache's calls fail with ``SynclineError/Code/invalid`` for any other number, and with
        /// ``SynclineError/Code/noDatabase`` if the nodes refuse it. They never fall back to database 0.
        public var database = 0
        package static let databases: ClosedRange<Int> = 0...15
        /// How long one attempt to connect to a node may take.
        public var connectTimeout: Duration = .seconds(2)
        /// How long the client waits for a node's answer before it tries another node.
        public var attemptTimeout: Duration = .seconds(3)
        /// How long a request may take with all its attempts. The wait for a lock is added to this.
        public var requestTimeout: Duration = .seconds(10)
        /// How many requests may wait at the nodes for locks or messages, where each needs a connection. Further ones
        /// wait in the client, and ask every few seconds whether they need to. A session that holds a lock or has an
        /// owner always waits at the nodes, so that deadlock detection sees it.
        public var waitingLimit = 256
        /// How long to keep trying if every endpoint refuses connections and none has ever answered, which usually
        /// means a wrong address. With nil, the client tries for as long as the request may take.
        public var refusalTimeout: Duration?
        /// The client asks the nodes for the cluster's members, adds those that it can reach to its endpoints, and
        /// turns away from a node that is leaving. With false, it uses only the endpoints that it was given.
        public var followsNodes = true
        var followInterval: Duration = .seconds(30)
        /// How often a node that a wait or a watch is with is asked whether it still lives.
        var probeInterval: Duration = .seconds(5)
        /// Connects to the first endpoint first, and not to any: for programs that spread their clients themselves.
        package var beginsWithFirst = false

        public init() {}
    }

    /// The endpoints that the client was given.
    public let endpoints: [Endpoint]
    public let configuration: Configuration
    /// The channel for the commands that are answered immediately.
    let commands: CommandChannel
    /// Renewals are separate, so that nothing large or slow comes between a session and its renewal.
    let renewals: CommandChannel
    let consumerRenewals: CommandChannel
    /// Queues are separate from locks, since a node keeps the order of a connection's requests of one kind only.
    let queues: CommandChannel
    /// Settlements are separate, so that no lease runs out behind publishes that a rate limit holds.
    let settlements: CommandChannel
    /// The cache is separate, since its values may be large.
    let values: CommandChannel
    /// The connections for the commands that wait at the server.
    let waiting: ConnectionPool
    let waitingRoom: WaitingRoom
    let identity = PublishIdentity()
    let selector: EndpointSelector
    /// The calls of `run()` that wait, or nil once the client is closed.
    private let runs = Mutex<[AsyncStream<Never>.Continuation]?>([])

    /// - Parameter endpoints: some of the cluster's nodes. The client tries them in turn, starting at a random one.
    public init(endpoints: [Endpoint], configuration: Configuration = Configuration()) {
        self.endpoints = endpoints
        self.configuration = configuration
        let selector = EndpointSelector(endpoints, configuration)
        self.selector = selector
        self.commands = CommandChannel(.locks, selector, configuration)
        self.renewals = CommandChannel(.locks, selector, configuration)
        self.consumerRenewals = CommandChannel(.queues, selector, configuration)
        self.queues = CommandChannel(.queues, selector, configuration)
        self.settlements = CommandChannel(.queues, selector, configuration)
        self.values = CommandChannel(.cache, selector, configuration)
        self.waiting = ConnectionPool(selector: selector)
        self.waitingRoom = WaitingRoom(limit: configuration.waitingLimit)
    }

    var requestDeadline: ContinuousClock.Instant { .now + configuration.requestTimeout }

    /// Closes the connections. Open sessions and message sequences are not closed, but expire.
    public func close() async {
        await commands.close()
        await renewals.close()
        await consumerRenewals.close()
        await queues.close()
        await settlements.close()
        await values.close()
        waiting.close()
        for run in runs.withLock({ $0.take() }) ?? [] { run.finish() }
    }

    /// Waits until the task is cancelled or the client is closed, and then closes the client.
    ///
    /// The client also works without this call, which only ties its life to that of a task.
    public func run() async {
        let (end, continuation) = AsyncStream.makeStream(of: Never.self)
        guard runs.withLock({ $0?.append(continuation) }) != nil else { return }
        await untilShutdown { for await _ in end {} }
        await close()
    }

    /// Opens a session, which is renewed in the background until it is closed or discarded.
    ///
    /// - Parameters:
    ///   - ttl: how long the cluster keeps the session without hearing from it; 1 second to 1 hour.
    ///   - label: a name that is shown to people who inspect holders and waiters.
    ///   - owner: sessions of several namespaces that name the same owner are one party in deadlock detection.
    ///   - namespace: the session's namespace. Locks in different namespaces are independent.
    ///   - lockDelay: how long its locks stay unavailable if it expires instead of being closed; 0 to 1 minute.
    public func openSession(
        ttl: Duration = .seconds(10),
        label: String = "",
        owner: String = "",
        namespace: String = "default",
        lockDelay: Duration = .zero
    ) async throws(SynclineError) -> Session {
        // The client chooses the id, so that sending it again opens no second session.
        let suffix = randomName() + randomName()
        let chosen = namespace == "default" ? suffix : "\(namespace)/\(suffix)"
        var command = Command("SESSION.OPEN", "ID", chosen, "TTL", "\(ttl.wholeMilliseconds)")
        if !label.isEmpty { command.append("LABEL", label) }
        if !owner.isEmpty { command.append("OWNER", owner) }
        command = command.inNamespace(namespace)
        if lockDelay > .zero { command.append("LOCKDELAY", "\(lockDelay.wholeMilliseconds)") }
        let reply = try await commands.call([command])[0].get()
        let id = try Reply.text(reply.value, "SESSION.OPEN")
        // The lease counts from the first attempt, which may be the one that opened it.
        return Session(
            id: id,
            namespace: namespace,
            hasOwner: !owner.isEmpty,
            client: self,
            lease: SessionLease(ttl: ttl, sent: reply.firstSent),
            renewals: renewals
        )
    }

    /// Returns what the cluster knows of a session, or nil if it does not know it.
    public func sessionInfo(_ id: String) async throws(SynclineError) -> SessionInfo? {
        try await commands.find(Command("SESSION.INFO", id), absent: .noSession).map(Reply.sessionInfo)
    }

    /// Ends any session by its id, as if its client had closed it.
    ///
    /// - Returns: how many locks, permits and elections were released.
    @discardableResult
    public func closeSession(_ id: String) async throws(SynclineError) -> Int {
        try await commands.count(Command("SESSION.CLOSE", id), repeatable: .no)
    }

    /// Returns the INFO text of the node that answers for queues.
    package func nodeInfo() async throws(SynclineError) -> String {
        try await queues.call(Command("INFO")).string ?? ""
    }
}
