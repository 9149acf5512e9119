// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOPosix
import SynclineBackingStore
import SynclineCacheCore
import SynclineEngine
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
    let context: NodeContext
    let store: NodeStore
    let administrator: NodeAdministrator
    let authenticator: Authenticator
    let resp: RESPServer
    let http: HTTPApplication
    let sqs: SQSServices
    /// The transport refers to it weakly.
    let relay: PeerRelay
    let redis: RedisBackingStore?
    let logger: Logger

    static func build(
        _ given: Settings,
        _ descriptors: DescriptorPlan,
        group: MultiThreadedEventLoopGroup,
        pools: (helper: NIOThreadPool, readers: NIOThreadPool),
        httpPort: HTTPPort,
        tls: TLSIdentity?,
        metrics: SynclineMetrics,
        logger: Logger
    ) async throws -> Node {
        var store = try await NodeStore.open(
            given,
            bodyFiles: descriptors.bodyFiles,
            group: group,
            httpPort: httpPort,
            tls: tls,
            metrics: metrics,
            logger: logger
        )
        let (settings, identity) = (store.settings, store.directory.identity)
        let context = NodeContext(settings, store, pools: pools, metrics: metrics, log: logger)
        let loops = EngineStart.makeLoops(settings, group, context)
        context.adopt(loops)
        try await EngineStart.attachCache(settings, &store, context)
        try context.attachCipher(settings, cluster: identity.clusterID)
        let services = try await NodeServices(settings, context)
        context.noteSeals(context.seals.own, of: context.node)
        try await EngineStart.hostShards(settings, &store, context)
        let redis = try await EngineStart.attachBackingStore(settings, identity, context)
        let relay = try await connect(settings, store.directory, store.registration, descriptors, context, tls)
        let administrator = NodeAdministrator(context, store.directory, context.addresses)
        let authenticator = Authenticator(settings, context)
        let http = makeHTTP(settings, descriptors, services, administrator, authenticator)
        return Node(
            settings: settings,
            context: context,
            store: store,
            administrator: administrator,
            authenticator: authenticator,
            resp: makeRESP(settings, descriptors, group, services, administrator, authenticator),
            http: http,
            sqs: makeSQS(settings, beside: http, services: services, authenticator: authenticator),
            relay: relay,
            redis: redis,
            logger: logger
        )
    }

    private static func connect(
        _ settings: Settings,
        _ directory: DataDirectory,
        _ registration: Registration,
        _ descriptors: DescriptorPlan,
        _ context: NodeContext,
        _ tls: TLSIdentity?
    ) async throws -> PeerRelay {
        var configuration = TransportConfiguration(seed: .random(in: .min ... .max))
        configuration.maxPendingHandshakes = descriptors.handshakes
        configuration.tls = tls
        configuration.restoreID = directory.identity.restoreID
        let transportConfiguration = configuration
        let (identity, peers, log) = (directory.identity, directory.peers, context.log)
        var introduction = Hello(
            clusterID: identity.clusterID,
            nodeName: identity.nodeName,
            incarnation: identity.incarnation,
            nonce: identity.nonce,
            configuration: identity.configurationHash,
            clientAddress: registration.clientAddress,
            httpAddress: registration.httpAddress,
            shardCount: UInt32(settings.shards),
            served: settings.served.rawValue
        )
        (introduction.node, introduction.peerAddress) = (context.node, registration.peerAddress)
        introduction.lineage = directory.lineage
        let (hello, first, addresses) = (introduction, context.loops[0], context.addresses)
        addresses.note(context.node, client: hello.clientAddress, http: hello.httpAddress, served: hello.served)
        let relay = PeerRelay(context, directory)
        try await first.loop.submit {
            let transport = try PeerTransport(
                eventLoop: first.loop,
                own: hello,
                peers: settings.peers,
                memory: peers.memory,
                onLearned: { memory in
                    do throws(StorageError) {
                        try peers.store(memory)
                    } catch {
                        // Full disks must not keep nodes apart; a later meeting notes it.
                        log.error("a peer's incarnation could not be stored", metadata: ["error": "\(error)"])
                    }
                },
                configuration: transportConfiguration,
                metrics: context.metrics.transport,
                logger: context.log
            )
            transport.delegate = relay
            transport.onDiscovery =
                JoinHandler(context: context, directory: directory, address: hello.peerAddress).answer
            context.transport = transport
            let keeper = MembershipKeeper(
                first,
                directory: directory,
                registration: registration,
                peers: settings.peers
            )
            first.upkeep?.membership = keeper
            keeper.start()
        }.get()
        return relay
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
        configuration.isPipelineStrict = settings.isPipelineStrict
        configuration.store = (settings.cacheStoreBytes, settings.cacheStorePolicies.standard)
        configuration.maximumClients = descriptors.clients
        configuration.budget = context.budget
        configuration.messageBytes = settings.maxMessageBytes
        configuration.idleTimeout = settings.idleTimeout.map { .nanoseconds(Int64($0.nanoseconds)) }
        configuration.requestTimeout = settings.requestTimeout
        configuration.sessionTTL = settings.sessionTTL.milliseconds
        configuration.filter = ServiceFilter(served: settings.served) { administrator.members() }
        configuration.slowLog = services.slowLog
        return RESPServer(
            configuration: configuration,
            identity: ServerIdentity(nodeName: settings.nodeID, version: SynclineVersion.current),
            group: group,
            administration: NodeRequests(administrator),
            observer: FrontEndMetricsObserver(metrics: context.metrics.frontEnds),
            logger: context.log,
            authenticator: authenticator,
            scripts: services.scripts,
            requests: services.requests
        )
    }

    private static func makeHTTP(
        _ settings: Settings,
        _ descriptors: DescriptorPlan,
        _ services: NodeServices,
        _ administrator: NodeAdministrator,
        _ authenticator: Authenticator
    ) -> HTTPApplication {
        let context = services.context
        var configuration = HTTPConfiguration(settings, descriptors)
        configuration.filter = ServiceFilter(served: settings.served) { administrator.members() }
        configuration.slowLog = services.slowLog
        configuration.budget = context.budget
        let capacity = CapacityMetrics(
            dataDirectory: settings.dataDirectory,
            memoryLimit: context.memoryGuard.limit,
            usesRedis: settings.redis.isBackingStore
        )
        return HTTPApplication(
            configuration: configuration,
            identity: ServerIdentity(nodeName: settings.nodeID, version: SynclineVersion.current),
            requests: services.requests,
            administration: NodeRequests(administrator),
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
        configuration.shardCount = settings.shards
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
        for loop in context.loops { try await loop.loop.submit { loop.start() }.get() }
        let (context, settings) = (context, settings)
        try await NodeStartError.naming("peer-port", settings.host, settings.peerPort) {
            _ = try await context.loops[0].loop.flatSubmit {
                context.transport.start(bindHost: settings.host, port: settings.peerPort)
            }.get()
        }
        try await context.loops[0].loop.submit { authenticator.follow(context.loops[0]) }.get()
        try await NodeStartError.naming("client-port", settings.host, settings.clientPort) {
            try await resp.start(tls: tls)
        }
        announce()
    }

    var handOver: GracefulShutdown {
        GracefulShutdown(
            context: context,
            settings: settings,
            directory: store.directory,
            administrator: administrator,
            resp: resp,
            logger: logger
        )
    }

    func close() async {
        await context.leaveCache(within: .milliseconds(300))
        for loop in context.loops { try? await loop.loop.submit { loop.stop() }.get() }
        try? await redis?.stop().get()
        let context = context
        let transport = context.loops[0].loop.flatSubmit { context.transport.shutdown() }
        try? await transport.get()
        store.journal.close()
        context.writer.close()
    }

    private func announce() {
        logger.notice(
            "the node started",
            metadata: [
                "node": "\(settings.nodeID)", "version": "\(SynclineVersion.current)",
                "cluster": "\(store.directory.identity.clusterText)",
                "incarnation": "\(store.directory.identity.incarnation)",
                "client": "\(HostPort.text(settings.host, settings.clientPort))",
                "http": "\(HostPort.text(settings.host, settings.httpPort))",
                "peer": "\(HostPort.text(settings.host, settings.peerPort))", "data": "\(settings.dataDirectory)",
                "log-level": "\(settings.logLevel)",
            ]
        )
    }
}
