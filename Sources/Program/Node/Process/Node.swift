// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOPosix
import SynclineCacheCore
import SynclineEngine
import SynclineFormats
import SynclineHTTPFrontEnd
import SynclinePlacementCore
import SynclinePorts
import SynclinePrimitives
import SynclineRESPFrontEnd
import SynclineSQSFrontEnd
import SynclineServices
import SynclineSettings
import SynclineStorage
import SynclineTLS
import SynclineTelemetry
import SynclineTransport
import SynclineWire

/// The parts of a running node, built bottom-up: disk, loops with their shards, links, front ends.
struct Node: Sendable {
    let settings: Settings
    let engine: Engine
    /// The engine's links, which only the first loop may use.
    nonisolated(unsafe) let transport: PeerTransport
    let administrator: NodeAdministrator
    let authenticator: Authenticator
    let resp: RESPServer
    let http: HTTPApplication
    let sqs: SQSServices
    let channels: ChannelHub
    let logger: Logger

    var context: NodeContext { engine.context }

    static func build(
        _ given: Settings,
        _ descriptors: DescriptorPlan,
        threads: NodeThreads,
        workers: Workers,
        httpPort: HTTPPort,
        tls: TLSIdentity?,
        metrics: SynclineMetrics,
        logger: Logger
    ) async throws -> Node {
        let admission = Admission(settings: given, loop: threads.shards.next(), tls: tls, metrics: metrics, log: logger)
        let directory = try await admission.open(httpPort: httpPort)
        let identity = directory.identity
        let settings = try given.adopting(shards: Int(identity.shardCount), quotas: identity.configuration.quotas)
        let address = await admission.address(with: directory.storedMap)
        announceOpening(of: identity, acceptsDataLoss: settings.acceptDataLoss, to: logger)
        var configuration = try EngineConfiguration(settings, directory: directory, address: address, logger: logger)
        configuration.snapshots.openFiles = descriptors.bodyFiles
        let loops = threads.loops
        let links = try PeerTransport(
            directory: directory,
            engine: configuration,
            handshakes: descriptors.handshakes,
            tls: tls,
            loop: loops[0],
            metrics: metrics,
            logger: logger
        )
        var environment = NodeEnvironment(
            directory: directory,
            loops: loops,
            links: links,
            workers: workers,
            metrics: metrics,
            log: logger
        )
        environment.ioThreads = settings.ioThreads
        environment.useRedis(settings, clusterID: identity.clusterID, on: loops[0], logger: logger)
        let engine = try Engine(configuration, environment: environment)
        links.delegate = engine.relay
        links.onDiscovery = JoinHandler(context: engine.context, directory: directory, address: address.text).answer
        return try await Node(engine, transport: links, settings: settings, descriptors: descriptors, threads: threads)
    }

    private static func announceOpening(of identity: NodeIdentity, acceptsDataLoss: Bool, to logger: Logger) {
        Logger.auditOpening(incarnation: identity.incarnation, acceptsDataLoss: acceptsDataLoss)
        guard acceptsDataLoss else { return }
        logger.warning(
            "peers are asked to admit this node despite any lost data; start it without accept-data-loss next time"
        )
    }

    private init(
        _ engine: Engine,
        transport: PeerTransport,
        settings: Settings,
        descriptors: DescriptorPlan,
        threads: NodeThreads
    ) async throws {
        let context = engine.context
        try context.attachCipher(settings, cluster: context.directory.identity.clusterID)
        let services = try await NodeServices(settings, context)
        context.noteSeals(context.seals.own, of: context.node)
        self.settings = settings
        self.engine = engine
        self.transport = transport
        administrator = NodeAdministrator(context, context.directory, context.addresses)
        authenticator = Authenticator(settings, context)
        let clocks = try await threads.clocks()
        http = Self.makeHTTP(settings, descriptors, services, administrator, authenticator, clocks: clocks)
        resp = Self.makeRESP(settings, descriptors, threads.clients, services, administrator, authenticator)
        context.makeBatchRunner = resp.makeBatchRunner
        sqs = Self.makeSQS(settings, beside: http, services: services, authenticator: authenticator)
        channels = services.channels
        logger = context.log
    }

    private static func makeRESP(
        _ settings: Settings,
        _ descriptors: DescriptorPlan,
        _ group: any EventLoopGroup,
        _ services: NodeServices,
        _ administrator: NodeAdministrator,
        _ authenticator: Authenticator
    ) -> RESPServer {
        let context = services.context
        var configuration = RESPServerConfiguration(host: settings.host, port: settings.clientPort)
        configuration.pipelineDepth = settings.pipelineDepth
        configuration.failover = context.failover
        configuration.sentinelName = settings.sentinelName
        configuration.replicaPort = settings.replicaPort
        configuration.replicaAddress = settings.advertiseReplica
        configuration.isSentinelOpen = settings.isSentinelOpen
        configuration.pipelineOrder = PipelineOrder(rawValue: settings.pipelineOrder) ?? .redis
        configuration.store = (settings.cacheStoreBytes, settings.cacheStorePolicies.standard)
        configuration.maximumClients = descriptors.clients
        configuration.memory = context.memoryGuard.account
        configuration.budget = context.budget
        configuration.messageBytes = settings.maxMessageBytes
        configuration.idleTimeout = settings.idleTimeout.map { .nanoseconds(Int64($0.nanoseconds)) }
        configuration.requestTimeout = settings.requestTimeout
        configuration.sessionTTL = settings.sessionTTL.milliseconds
        configuration.filter = ServiceFilter(served: settings.served) { administrator.members() }
        configuration.slowLog = services.slowLog
        // Chance keeps the ids of all nodes and starts apart without a quorum. JavaScript holds them exactly.
        configuration.firstClientID = .random(in: 1 << 40..<1 << 52)
        configuration.lacksEncryptedPrefix = { [unowned context] in context.seals.lacksPrefix }
        return RESPServer(
            configuration: configuration,
            identity: ServerIdentity(nodeName: settings.nodeID, version: SynclineVersion.current),
            group: group,
            administration: NodeRequests(administrator, activity: services.activity),
            observer: FrontEndMetricsObserver(metrics: context.metrics.frontEnds),
            logger: context.log,
            authenticator: authenticator,
            scripts: services.scripts,
            channels: services.channels,
            wallClock: { [date = context.date] in date.microseconds },
            requests: services.requests
        )
    }

    private static func makeHTTP(
        _ settings: Settings,
        _ descriptors: DescriptorPlan,
        _ services: NodeServices,
        _ administrator: NodeAdministrator,
        _ authenticator: Authenticator,
        clocks: ThreadClocks
    ) -> HTTPApplication {
        let context = services.context
        var configuration = HTTPConfiguration(settings, descriptors)
        configuration.filter = ServiceFilter(served: settings.served) { administrator.members() }
        configuration.slowLog = services.slowLog
        configuration.budget = context.budget
        let capacity = CapacityMetrics(
            dataDirectory: settings.dataDirectory,
            memoryLimit: context.memoryGuard.limit,
            memory: context.memoryGuard.account,
            usesRedis: settings.redis.isBackingStore,
            threads: clocks
        )
        return HTTPApplication(
            configuration: configuration,
            identity: ServerIdentity(nodeName: settings.nodeID, version: SynclineVersion.current),
            requests: services.requests,
            administration: NodeRequests(administrator, activity: services.activity),
            observer: FrontEndMetricsObserver(metrics: context.metrics.frontEnds),
            authenticator: authenticator
        ) { [registry = MetricsRegistry((context.metrics, capacity))] in registry.prometheusText() }
    }

    private static func makeSQS(
        _ settings: Settings,
        beside http: HTTPApplication,
        services: NodeServices,
        authenticator: Authenticator
    ) -> SQSServices {
        var configuration = SQSConfiguration()
        configuration.url = settings.sqsURL
        configuration.isVolumeEncrypted = settings.isVolumeEncrypted
        configuration.shardCount = settings.shards
        configuration.clusterMark = ClusterID.mark(of: services.context.directory.identity.clusterID)
        configuration.messageBytes = settings.maxMessageBytes
        configuration.bodyBytes = http.configuration.messagesBodyBytes
        configuration.budget = http.configuration.budget
        configuration.filter = http.configuration.filter
        configuration.slowLog = http.configuration.slowLog
        return SQSServices(
            configuration,
            requests: services.requests,
            authenticator: authenticator,
            observer: FrontEndMetricsObserver(metrics: services.context.metrics.frontEnds),
            longRequests: http.longRequests
        )
    }

    /// Opens the ports for peers and clients.
    func start(tls: TLSIdentity?) async throws {
        for loop in context.loops {
            try await loop.loop.submit {
                ThreadSlice.shorten()
                loop.start()
            }.get()
        }
        let (context, settings) = (context, settings)
        channels.open(on: context.loops[0].loop, within: .nanoseconds(Int64(settings.requestTimeout.nanoseconds))) {
            context.isLinkedToRunningNodes
        }
        try await NodeStartError.naming("peer-port", settings.host, settings.peerPort) {
            _ = try await context.loops[0].loop.flatSubmit {
                transport.start(bindHost: settings.host, port: settings.peerPort)
            }.get()
        }
        try await context.loops[0].loop.submit { authenticator.follow(context.loops[0]) }.get()
        try await NodeStartError.naming("client-port", settings.host, settings.clientPort) {
            try await resp.start(tls: tls)
        }
        if let port = settings.replicaPort {
            try await NodeStartError.naming("replica-port", settings.host, port) {
                try await resp.startReplica(on: port, tls: tls)
            }
        }
        announce()
    }

    var handOver: GracefulShutdown {
        GracefulShutdown(
            context: context,
            settings: settings,
            directory: context.directory,
            administrator: administrator,
            resp: resp,
            logger: logger
        )
    }

    func close() async {
        await context.leaveCache(within: .milliseconds(300))
        for loop in context.loops { try? await loop.loop.submit { loop.stop() }.get() }
        try? await engine.backingStore?.stop().get()
        try? await context.loops[0].loop.flatSubmit { transport.shutdown() }.get()
        engine.close()
    }

    private func announce() {
        logger.notice(
            "the node started",
            metadata: [
                "node": "\(settings.nodeID)", "version": "\(SynclineVersion.current)",
                "cluster": "\(context.directory.identity.clusterText)",
                "incarnation": "\(context.directory.identity.incarnation)",
                "client": "\(HostPort.text(settings.host, settings.clientPort))",
                "http": "\(HostPort.text(settings.host, settings.httpPort))",
                "peer": "\(HostPort.text(settings.host, settings.peerPort))", "data": "\(settings.dataDirectory)",
                "log-level": "\(settings.logLevel)",
            ]
        )
    }
}
