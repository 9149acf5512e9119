// SPDX-License-Identifier: Apache-2.0
package import Logging
package import NIOCore
import Synchronization
package import SynclineCacheCore
import SynclineFormats
import SynclineLoopSupport
package import SynclinePorts
package import SynclineRedisCommands
package import SynclineServices
import SynclineTelemetry

/// What all connections of the RESP front end share.
package final class RESPServices: CommandContext {
    let configuration: RESPServerConfiguration
    let identity: ServerIdentity
    private let administration: NodeRequests
    let authenticator: Authenticator
    /// Connections that have not logged in share these.
    let anonymousSeats: Budget
    let observer: any FrontEndObserver
    let registry: ClientRegistry
    let activity: NodeActivity
    /// Places for connections that are being refused.
    let refusals = Budget(limit: RESPServerConfiguration.surplus / 2)
    let scripts: ScriptStore
    let channels: ChannelHub
    package let table = CommandTable.shared
    package let encoder: CacheEncoder
    let tracking: TrackingBudget
    let startedAt: NIODeadline
    package let logger: Logger
    let cutOffs = LogThrottle()
    let limitLines = LogThrottle()
    let figures = CommandFigures()

    package init(
        configuration: RESPServerConfiguration,
        identity: ServerIdentity,
        administration: NodeRequests,
        observer: any FrontEndObserver,
        logger: Logger,
        authenticator: Authenticator = Authenticator(),
        scripts: ScriptStore = ScriptStore(),
        channels: ChannelHub = ChannelHub(),
        wallClock: @escaping @Sendable () -> Int64 = { WallClock.microseconds },
        startedAt: NIODeadline = .now()
    ) {
        self.configuration = configuration
        self.identity = identity
        self.administration = administration
        self.authenticator = authenticator
        self.scripts = scripts
        self.channels = channels
        encoder = CacheEncoder(channels: channels, clock: wallClock)
        anonymousSeats = Budget(limit: configuration.maximumClients / 2)
        self.observer = observer
        registry = ClientRegistry(maximumClients: configuration.maximumClients, firstID: configuration.firstClientID)
        activity = administration.activity
        activity.attach(registry)
        tracking = TrackingBudget(limit: configuration.trackedKeys)
        self.startedAt = startedAt
        self.logger = logger
        configuration.failover.listen { [registry] change in
            for entry in registry.entries where change == .stranded || entry.description.withLock({ $0.isListening }) {
                entry.channel.pipeline.fireUserInboundEventTriggered(ConnectionEvent.failover(change))
            }
        }
    }

    package var isUpgraded: Bool { administration.isUpgraded }

    package func makeSeed() -> UInt64 { .random(in: 0 ... .max) }

    package func info(sections: [String], keys: [KeyFigures], for login: Login) -> String {
        let facts = ServerInfo.Facts(services: self, protocolPort: configuration.port, now: .now())
        let counts = CacheDatabase.all.map { $0.number < keys.count ? keys[$0.number] : nil }
        return ServerInfo.info(ServerInfo.sections(sections, for: login), facts, nil, keys: counts)
    }

    var cacheRefusal: String { (configuration.filter.refusal(.cache) ?? .unanswered).line }

    func node(as accessContext: AccessContext) -> NodeCaller { administration.caller(accessContext) }
}

/// Events that reach a connection from outside it.
enum ConnectionEvent: Sendable {
    /// End what it waits for, as if its time were up or with an error.
    case unblock(withError: Bool)
    /// The server is stopping: finish what is in flight, wait for nothing, then close.
    case drain
    /// A change that the connections with channels are told of.
    case failover(FailoverBoard.Change)
    /// Keys that another connection tracks and this one is told about (`CLIENT TRACKING … REDIRECT`); nil: all keys.
    case invalidated(CacheKey?, principal: String)
    /// The login that the connection had when this was sent has ended.
    case loginEnded
}
