// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Glibc
import Logging
import NIOCore
import NIOPosix
import SynclineEngine
import SynclineHTTPFrontEnd
import SynclineHTTPServer
import SynclinePorts
import SynclinePrimitives
import SynclineSQSFrontEnd
import SynclineSecrets
import SynclineServices
package import SynclineSettings
import SynclineTLS
import SynclineTelemetry

/// One node, from its settings to its end.
package struct NodeProcess: Sendable {
    private let settings: Settings

    package init(settings: Settings) { self.settings = settings }

    /// Runs until SIGTERM or SIGINT, then hands over its leaderships, lets clients finish and closes the log. While it
    /// starts, nobody depends on it: it ends at once, and as well.
    ///
    /// - Throws: what kept it from starting, with the remedy in its description.
    package func run() async throws {
        if try await serve() { try Self.startAgain() }
    }

    /// The process keeps its id, so whoever supervises it notices nothing.
    private static func startAgain() throws(NodeStartError) {
        var none = sigset_t()
        sigemptyset(&none)
        // The new program would inherit the signals that this worker thread blocks.
        pthread_sigmask(SIG_SETMASK, &none, nil)
        if let program = realpath("/proc/self/exe", nil) { execv(program, CommandLine.unsafeArgv) }
        throw NodeStartError(description: "the node could not start itself again. Start it to let it join its cluster.")
    }

    /// Returns whether the node is to start again.
    private func serve() async throws -> Bool {
        // Until `GracefulShutdown` takes them over. A container's first process has no default action for them.
        for number in [SIGTERM, SIGINT] { signal(number) { _ in _exit(0) } }
        var logger = Logger(label: "syncline")
        logger.logLevel = Logger.Level(rawValue: settings.logLevel) ?? .info
        if settings.holdsSecrets, !Secret.forbidDumps() {
            logger.warning("the system does not let the node forbid core dumps, which would hold its secrets")
        }
        defer { Logger.audit.notice("\(AuditChain.closing)") }
        let metrics = SynclineMetrics()
        let tls = try settings.makeTLSIdentity(metrics: metrics.tls, logger: logger)
        let descriptors = DescriptorPlan(settings: settings, logger: logger)
        let sqs = SQSInterceptor()
        let httpPort = HTTPPort(
            configuration: HTTPConfiguration(settings, descriptors),
            observer: FrontEndMetricsObserver(metrics: metrics.frontEnds),
            logger: logger,
            interceptor: sqs
        )
        sqs.explainStart { [weak httpPort] in httpPort?.publicReason }
        // HTTP never shares a thread with shards, so that health checks are answered while those are busy.
        let httpGroup = MultiThreadedEventLoopGroup(numberOfThreads: max(1, settings.ioThreads))
        try await NodeStartError.naming("http-port", settings.host, settings.httpPort) {
            try await httpPort.start(group: httpGroup, tls: tls)
        }
        tls?.follow(every: settings.reload, on: httpGroup.next())

        let group = MultiThreadedEventLoopGroup(numberOfThreads: settings.loops)
        let threads = (helper: ThreadQueue(), reader: ThreadQueue(), map: ThreadQueue())
        ServiceNotifier.shared?.starting()
        var node: Node?
        do {
            let built = try await withTaskExecutorPreference(StartExecutor()) {
                try await Node.build(
                    settings,
                    descriptors,
                    threads: NodeThreads(shards: group, http: httpGroup, hasIOThreads: settings.ioThreads > 0),
                    workers: Workers(helper: threads.helper, reader: threads.reader, map: threads.map),
                    httpPort: httpPort,
                    tls: tls,
                    metrics: metrics,
                    logger: logger
                )
            }
            node = built
            try await built.start(tls: tls)
            sqs.open(built.sqs)
            httpPort.open(built.http)
            let search = MemberSearch.start(built.context, settings: built.settings, tls: tls)
            defer { search?.cancel() }
            try await built.handOver.run(httpPort: httpPort)
        } catch {
            await httpPort.stop()
            await node?.close()
            throw error
        }
        await httpPort.stop()
        await node?.close()
        for thread in [threads.helper, threads.reader, threads.map] { try await thread.pool.shutdownGracefully() }
        try await group.shutdownGracefully()
        try await httpGroup.shutdownGracefully()
        return node.map { $0.context.departure.rival != nil && $0.context.departure.signals == 0 } ?? false
    }
}

/// A thread for the start, which reads for long without a pause: on a machine of one core nothing else could answer
/// over HTTP meanwhile.
private final class StartExecutor: TaskExecutor {
    private let queue = DispatchQueue(label: "start")

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

extension HTTPConfiguration {
    init(_ settings: Settings, _ descriptors: DescriptorPlan) {
        self.init(host: settings.host, port: settings.httpPort)
        maximumConnections = descriptors.httpConnections
        nodeName = settings.nodeID
        browserNames = BrowserNames(
            own: settings.ownNames,
            listed: settings.httpNames,
            proxies: settings.trustedProxies
        )
        if settings.auth == .required {
            browserNames = nil
            startReaders = (settings.adminToken?.value.lines ?? []).map { Cryptography.sha256(Array($0.revealed.utf8)) }
        }
        sessionTTL = settings.sessionTTL.milliseconds
    }
}
