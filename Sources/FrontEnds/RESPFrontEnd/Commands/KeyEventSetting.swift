// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineAccessCore
import SynclineCatalogue
import SynclinePrimitives
import SynclineRedisCommands
import SynclineServices

/// `notify-keyspace-events`, which holds for the whole cluster.
struct KeyEventSetting {
    static let name = "notify-keyspace-events"
    private static let pause = TimeAmount.milliseconds(5)

    let services: RESPServices
    let caller: Caller
    let cache: CacheCaller?
    let loop: any EventLoop

    var text: String { cache?.lackOfKeyEvents == nil ? services.channels.keyEvents.kinds?.description ?? "KEA" : "" }

    /// Returns nil if the answer is OK at once. Otherwise it comes when every node gives the chosen events.
    func choose(_ text: String) throws -> EventLoopFuture<LateReply>? {
        let failure = "CONFIG SET failed (possibly related to argument '\(Self.name)') - "
        if let lack = cache?.lackOfKeyEvents { throw RedisError(failure + lack.line) }
        guard let kinds = KeyEventKinds(text) else {
            throw RedisError(failure + "Invalid event class character. Use 'Ag$lshzxetdnKE'; Syncline lacks m.")
        }
        let areOn = kinds.isSubset(of: services.channels.keyEvents.kinds ?? .initial)
        // A library asks for what it needs when it starts, whatever its token may do.
        if areOn, !caller.login.may(.wholeCache) { return nil }
        try caller.accessContext.require([.wholeCache], for: "CONFIG SET")
        let node = services.node(as: caller.accessContext)
        if areOn, node.isUpgrading { return nil }
        let reply = loop.makePromise(of: LateReply.self)
        let patience = TimeAmount.nanoseconds(Int64(services.configuration.requestTimeout.nanoseconds))
        store(kinds, by: node, until: loop.now + patience, reply)
        return reply.futureResult
    }

    /// A cluster that has just formed takes a moment to reach its feature level.
    private func store(
        _ kinds: KeyEventKinds,
        by node: NodeCaller,
        until deadline: NIODeadline,
        _ reply: EventLoopPromise<LateReply>
    ) {
        loop.makeFutureWithTask { try await node.choose(kinds) }.assumeIsolated().whenComplete { result in
            switch result {
            case .failure(let error): reply.succeed(.error(error.respLine))
            case .success(let version?): awaitNodes(version, until: deadline, reply)
            case .success(nil):
                retry(until: deadline, reply, else: "the cluster cannot choose events until it is formed and upgraded")
                {
                    store(kinds, by: node, until: deadline, reply)
                }
            }
        }
    }

    private func awaitNodes(_ version: UInt64, until deadline: NIODeadline, _ reply: EventLoopPromise<LateReply>) {
        services.channels.ask(.keyEvents(version: version), for: caller.login, on: loop) { result in
            if case .count(0) = result { return reply.succeed(.status("OK")) }
            retry(until: deadline, reply, else: "the choice is stored, but not every node follows it yet") {
                awaitNodes(version, until: deadline, reply)
            }
        }
    }

    private func retry(
        until deadline: NIODeadline,
        _ reply: EventLoopPromise<LateReply>,
        else reason: String,
        _ work: @escaping () -> Void
    ) {
        guard loop.now < deadline else { return reply.succeed(.error(Problem(.unavailable, reason).line)) }
        loop.assumeIsolated().scheduleTask(in: Self.pause, work).futureResult.cascadeFailure(to: reply)
    }
}
