// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOPosix
import SynclineEngine
import SynclineFormats
import SynclinePlacementCore
import SynclineSettings
import SynclineStorage
import SynclineTLS
import SynclineTransport
import SynclineWire

/// Asks the seeds again while members are not where the map says, so that all nodes may come back with new addresses
/// at the same time.
struct MemberSearch: Sendable {
    /// A thread that is never shut down, so a node that stops need not wait for a question that is under way.
    private static let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private static let maxAskedAtOnce = 16
    private static let pauses = (shortest: Duration.milliseconds(100), longest: Duration.seconds(2))

    private let context: NodeContext
    private let identity: NodeIdentity
    private let survey: SeedProbe

    /// Returns nil if there are no seeds. The search goes on until it is cancelled.
    static func start(_ context: NodeContext, settings: Settings, tls: TLSIdentity?) -> Task<Void, any Error>? {
        guard !settings.seeds.isEmpty else { return nil }
        let survey = SeedProbe(
            caller: PeerCaller(name: settings.nodeID, loop: group.next(), tls: tls),
            settings: settings
        )
        let search = MemberSearch(context: context, identity: context.directory.identity, survey: survey)
        return Task { try await search.run() }
    }

    private func run() async throws {
        var pause = Self.pauses.shortest
        var anonymous = Set<String>()
        // The first round is made in any case, to tell the operator of seeds that lead to another cluster.
        var isFirst = true
        while true {
            let (map, connected) = try await context.loops[0].loop.submit { [context] in
                let map = context.map
                return (map, map.nodes.filter { $0.id == context.node || context.links.isConnected($0.id) })
            }.get()
            if exchange(&isFirst, with: false) || connected.count < map.nodes.count {
                let known = Set(connected.compactMap { HostPort($0.registration.peerAddress) })
                let targets = await survey.resolve(survey.settings.seeds).targets
                    // This node's own former address may be another's by now.
                    .filter { connected.count == 1 || !known.contains(HostPort(host: $0.host, port: $0.port)) }
                let asked = Array(targets.shuffled().prefix(Self.maxAskedAtOnce))
                let probeResults = await survey.who(asked, mapVersion: map.version)
                try Task.checkCancellation()
                for probeResult in probeResults { note(probeResult, &anonymous) }
            }
            try await Task.sleep(for: pause)
            pause = min(pause * 1.5, Self.pauses.longest)
        }
    }

    private func note(_ probeResult: ProbeResult, _ anonymous: inout Set<String>) {
        guard let card = probeResult.card, card.node != context.node || card.clusterID != identity.clusterID else {
            return
        }
        guard card.clusterID == identity.clusterID, card.restoreID == identity.restoreID else {
            guard anonymous.count < PlacementLimits.members, anonymous.insert(probeResult.address).inserted else {
                return
            }
            return context.log.warning(
                "a seed belongs to another cluster than this node's data, and is ignored",
                metadata: [
                    "address": "\(probeResult.address)", "remedy": "correct seeds, or empty the directory to join it",
                ]
            )
        }
        context.loops[0].post(
            .perform { loop in
                let map = card.map ?? loop.map
                loop.upkeep?.membership.found(
                    card.node,
                    incarnation: card.incarnation,
                    address: card.peerAddress,
                    map: map
                )
            }
        )
    }
}
