// SPDX-License-Identifier: Apache-2.0
import NIOCore
import Synchronization
import SynclineEncryption
import SynclineEngine
import SynclinePrimitives
import SynclineServices
import SynclineSettings
import SynclineTelemetry

/// What the front ends of a node share, on top of its engine.
struct NodeServices {
    let context: NodeContext
    let slowLog: SlowLog
    let scripts: ScriptStore
    let channels: ChannelHub
    let activity: NodeActivity
    let requests: AsyncRequests

    init(_ settings: Settings, _ context: NodeContext) async throws {
        self.context = context
        slowLog = SlowLog(
            threshold: .nanoseconds(Int64(settings.slowLogThreshold.nanoseconds)),
            capacity: settings.slowLogEntries,
            logger: context.log,
            counter: context.metrics.frontEnds.slowRequests
        )
        scripts = ScriptStore(peers: ServiceRelay.scripts(of: context), metrics: context.metrics.scripts)
        context.onScripts = { [scripts] in scripts.receive($0, from: $1) }
        channels = ChannelHub(peers: ServiceRelay.channels(of: context), metrics: context.metrics.cache.collections)
        context.onChannels = { [channels] in channels.receive($0, from: $1) }
        context.followMap { [channels] in channels.keyEvents.follow($0) }
        context.onLeftOut = { [channels] in channels.closeSubscribers() }
        activity = NodeActivity(of: settings.nodeID, slowLog: slowLog, channels: channels)
        context.onActivity = { [weak activity] in activity?.answer(payload: $0) ?? [] }
        let encrypting = try await EncryptingPorts(settings, context)
        requests = AsyncRequests(
            loops: context.clientLoops,
            timeout: settings.requestTimeout,
            budget: context.budget,
            shardLoops: context.shardLoops,
            cache: {
                encrypting?.port(on: $0).map(CachePorts.init(encrypting:))
                    ?? CachePorts(plain: context.cachePort(on: $0))
            }
        ) { context.port(on: $0) }
    }
}

/// The encrypting port in front of each loop's cache.
private final class EncryptingPorts: Sendable {
    private let ports = Mutex<[ObjectIdentifier: NIOLoopBound<EncryptingCachePort>]>([:])

    /// Returns nil if the node encrypts nothing.
    init?(_ settings: Settings, _ context: NodeContext) async throws {
        guard let cipher = context.cipher else { return nil }
        for loop in context.loops.map(\.loop) {
            try await loop.submit {
                let port = EncryptingCachePort(
                    context.cachePort(on: loop),
                    cipher,
                    metrics: context.metrics.cache.sealing,
                    decryptedBytes: settings.decryptedBytes / context.loops.count,
                    timeout: settings.requestTimeout,
                    loop: loop,
                    owner: { context.owner(of: $0) },
                    port: { self.port(on: $0) }
                )
                let bound = NIOLoopBound(port, eventLoop: loop)
                self.ports.withLock { $0[ObjectIdentifier(loop)] = bound }
            }.get()
        }
    }

    /// Call it on that loop.
    func port(on loop: any EventLoop) -> EncryptingCachePort? { ports.withLock { $0[ObjectIdentifier(loop)] }?.value }
}
