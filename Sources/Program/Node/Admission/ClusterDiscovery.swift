// SPDX-License-Identifier: Apache-2.0
import SynclineFormats
import SynclinePlacementCore
import SynclinePorts
import SynclineSettings
import SynclineTransport
import SynclineWire

/// Finds the cluster of an empty directory whose first start `peers` describes.
///
/// The first node by name makes the cluster id up, and the others learn it from any peer. So the id is random, one node
/// decides it, and a peer of another cluster that listens on a reused address is found out at every later handshake.
struct ClusterDiscovery {
    let settings: Settings
    let survey: SeedProbe
    var notice: WaitingNotice

    /// Returns nil if the cluster is at level 2, so that the node must join it.
    ///
    /// Without `wait-for-peers`, a node that decides the id asks only once. Of the clusters at level 1 it then heeds
    /// only a restored one, so that it does not bootstrap an empty one beside it.
    mutating func run() async throws -> FirstIdentity? {
        let first = settings.firstMembers[0]
        let decides = settings.clusterID != nil || first.name == settings.nodeID && !settings.acceptDataLoss
        while true {
            let probeResults = await survey.who(survey.peers + survey.resolve(settings.seeds).targets)
            let growing = probeResults.compactMap(\.card).filter { $0.map != nil }
            if growing.contains(where: { $0.clusterID == settings.clusterID ?? $0.clusterID }) { return nil }
            for probeResult in probeResults where probeResult.target.name != nil {
                guard case .member(let id, let restoreID) = probeResult.answer,
                    !decides || restoreID != nil || settings.waitsForPeers
                else { continue }
                // Empty nodes could form a majority and elect each other over the restored ones.
                if restoreID != nil, !settings.acceptDataLoss { throw NodeStartError.notRestored }
                return FirstIdentity(settings, clusterID: settings.clusterID ?? id, restoreID: restoreID)
            }
            let silent = probeResults.filter { $0.answer == .silent }.compactMap(\.target.name)
            if decides, silent.isEmpty || !settings.waitsForPeers {
                return FirstIdentity(settings, clusterID: settings.clusterID, restoreID: nil)
            }
            try notice.waits(for: awaited(silent), details: probeResults.compactMap(\.silence))
            try await Task.sleep(for: .milliseconds(100))
        }
    }

    /// Completes "the node waits for", and says how to go on without them.
    private func awaited(_ silent: [String]) -> String {
        let first = settings.firstMembers[0]
        if settings.acceptDataLoss, settings.clusterID == nil {
            return "a member of its cluster to answer; if no node has data, start them without accept-data-loss"
        }
        if settings.clusterID == nil, silent.contains(first.name) {
            return "the cluster's first node, \(first.name) at \(HostPort.text(first.host, first.port)), to start; "
                + "to create a new cluster without it, remove it from peers on every node"
        }
        guard !silent.isEmpty else { return "\(first.name) to create the cluster; its log says what it waits for" }
        let founder = settings.clusterID == nil ? first.name : "this node"
        return "an answer from \(silent.joined(separator: ", ")), which may have the cluster's data; "
            + "to create a new, empty cluster anyway, start \(founder) with --no-wait-for-peers"
    }
}
