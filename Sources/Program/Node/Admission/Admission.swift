// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import SynclineFormats
import SynclineHTTPFrontEnd
import SynclinePlacementCore
import SynclinePorts
import SynclineSettings
import SynclineStorage
import SynclineTLS
import SynclineTelemetry
import SynclineTransport
import SynclineWire

/// Gives a node its data directory, and an empty directory its cluster.
struct Admission: Sendable {
    let settings: Settings
    let loop: any EventLoop
    let tls: TLSIdentity?
    let metrics: SynclineMetrics
    let log: Logger

    var survey: SeedProbe {
        SeedProbe(caller: PeerCaller(name: settings.nodeID, loop: loop, tls: tls), settings: settings)
    }

    /// Waits for as long as it takes.
    func open(httpPort: HTTPPort) async throws -> DataDirectory {
        let first = try await admit(WaitingNotice(httpPort: httpPort, log: log), listens: true)
        httpPort.tells("reads its data")
        if let first { return try first.open(settings) }
        if settings.startsBySeeds, let identity = try DataDirectory.identity(at: settings.dataDirectory),
            try DataDirectory.map(at: settings.dataDirectory, of: identity) == nil,
            identity.configuration.names != [settings.nodeID]
        {
            return try openWithoutPeers(identity)
        }
        return try FirstIdentity(settings, clusterID: settings.clusterID, restoreID: nil).open(settings)
    }

    /// Returns nil if the directory has an identity already. A node that does not listen only joins.
    func admit(_ notice: WaitingNotice, listens: Bool) async throws -> FirstIdentity? {
        if DataDirectory.isRestoreUnfinished(settings.dataDirectory) { throw NodeStartError.unfinishedRestore }
        guard let directory = try EmptyDirectory.open(path: settings.dataDirectory, recycles: settings.rejoin) else {
            return nil
        }
        defer { withExtendedLifetime(directory) {} }
        if listens, !settings.startsBySeeds, directory.former == nil, let found = try await discover(directory, notice)
        {
            return found
        }
        try directory.keepTicket()
        var joiner = Joiner(self, directory, notice: notice, mayFound: listens)
        guard listens else { return try await joiner.run(listener: nil) }
        let listener = BootstrapListener(own: joiner.own, directory: directory, log: log)
        return try await listener.listen(self) { try await joiner.run(listener: listener) }
    }

    /// Nodes that wait for each other answer on their peer ports meanwhile.
    private func discover(_ directory: EmptyDirectory, _ notice: WaitingNotice) async throws -> FirstIdentity? {
        var discovery = ClusterDiscovery(settings: settings, survey: survey, notice: notice)
        guard !survey.peers.isEmpty else { return try await discovery.run() }
        let own = Joiner(self, directory, notice: notice, mayFound: false).own
        return try await BootstrapListener(own: own, directory: directory, log: log).listen(self) {
            try await WaitingClientPort(admission: self, httpPort: notice.httpPort).listen { try await discovery.run() }
        }
    }

    /// Returns where peers reach a node that has this map.
    func address(with map: ClusterMap?) async -> HostPort {
        if let stated = settings.statedAddress { return stated }
        let known = (map?.nodes ?? []).filter { $0.name != settings.nodeID }
            .compactMap { HostPort($0.registration.peerAddress)?.host }
        let seeds = await survey.resolve(settings.seeds).targets.map(\.host)
        return settings.address(towards: seeds.isEmpty ? known : seeds)
    }

    /// At level 1 only `peers` says where the members are. But a restored cluster has formed before, so
    /// each of its nodes can begin level 2 as founders do, and find the others through its seeds.
    private func openWithoutPeers(_ identity: NodeIdentity) throws -> DataDirectory {
        guard identity.restoreID != nil else { throw NodeStartError.needsPeers }
        let (names, copies) = (identity.configuration.names, Int(identity.configuration.copies))
        let adopted = try settings.adopting(shards: Int(identity.shardCount), quotas: identity.configuration.quotas)
        let directory = try FirstIdentity(identity).open(settings)
        guard directory.isNewCluster else { throw NodeStartError.needsPeers }
        let replicas = copies < names.count ? copies : max(copies, settings.replicas)
        var terms = BootstrapTerms(quorum: 0, shards: adopted.shards, replicas: replicas)
        terms.virtualNodes = adopted.virtualNodes
        let founders = names.map { ClusterNode(name: $0) }
        try directory.store(BootstrapPlan(clusterID: identity.clusterID, founders: founders, terms: terms).map())
        return directory
    }
}
