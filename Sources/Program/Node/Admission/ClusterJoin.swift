// SPDX-License-Identifier: Apache-2.0
package import Logging
import NIOCore
import NIOPosix
import SynclinePorts
package import SynclineSettings
import SynclineStorage
import SynclineTelemetry
import SynclineWire

/// Makes a data directory a member of the seeds' cluster without starting its node.
package enum ClusterJoin {
    /// Returns the cluster's id. A directory that is a member of that cluster already stays as it is.
    package static func run(_ settings: Settings, patience: Duration, log: Logger) async throws -> String {
        let metrics = SynclineMetrics()
        let admission = Admission(
            settings: settings,
            loop: MultiThreadedEventLoopGroup.singleton.next(),
            tls: try settings.makeTLSIdentity(metrics: metrics.tls, logger: log),
            metrics: metrics,
            log: log
        )
        if let first = try await admission.admit(
            WaitingNotice(httpPort: nil, log: log, patience: patience),
            listens: false
        ) {
            return try first.open(settings).identity.clusterText
        }
        let (path, survey) = (settings.dataDirectory, admission.survey)
        let identity = try DataDirectory.identity(at: path)
        guard let identity, !identity.isRemoved else { throw StorageError.removed(path: path) }
        let cards = await survey.who(survey.resolve(settings.seeds).targets, mapVersion: .max).compactMap(\.card)
        guard identity.nodeName == settings.nodeID, cards.contains(where: { $0.clusterID == identity.clusterID }) else {
            throw NodeStartError(
                description: "\(path) holds the data of \(identity.nodeName) in the cluster \(identity.clusterText), "
                    + "and is never overwritten. To join as \(settings.nodeID) at these seeds, name an empty directory."
            )
        }
        return identity.clusterText
    }
}
