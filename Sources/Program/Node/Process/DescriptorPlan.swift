// SPDX-License-Identifier: Apache-2.0
import Glibc
import Logging
import SynclineHTTPFrontEnd
import SynclineHTTPServer
import SynclineRESPFrontEnd
import SynclineSettings
import SynclineStorage
import SynclineTelemetry
import SynclineTransport

/// Who may use how many of the process' file descriptors. Clients share what the log, the snapshots and the other nodes
/// leave: a node without a descriptor for its log takes no new work, however many clients it has.
struct DescriptorPlan: Equatable {
    /// The number of peers that the settings do not name for which room is kept, if the limit is high enough.
    private static let mostPeers = 128

    /// Connections of the Redis protocol.
    let clients: Int
    /// Connections of HTTP have places of their own, so that a health check finds one when clients have taken theirs.
    let httpConnections: Int
    /// Files of message bodies that are kept open.
    let bodyFiles: Int
    /// Connections to the peer port that have not said yet who they are.
    let handshakes: Int
    /// A limit that would grant `max-clients`; nil when this one does.
    let wantedLimit: Int?

    /// `limit` is the number of descriptors that the process may open.
    init(limit: Int, settings: Settings) {
        let mostFiles = SnapshotSettings().openFiles
        let mostHandshakes = TransportConfiguration(seed: 0).maxPendingHandshakes
        let mostHTTP = settings.maxHTTPConnections
        bodyFiles = min(mostFiles, max(8, limit / 16))
        // Nodes may join at any time.
        let peers = max(settings.peers.count, min(Self.mostPeers, limit / 128))
        handshakes = min(mostHandshakes, max(8, limit / 32) + settings.peers.count)
        let loops = settings.loops + settings.ioThreads
        // A log's files, a snapshot in the making, listeners and the like; then transfers of snapshots, connections in
        // both directions that are being replaced, and the loops' polls and the pipes of their three bells.
        let own =
            40 + 2 * settings.shards + 4 * peers + 3 * (loops + 1) + 6 * loops + bodyFiles
            + handshakes
            + (settings.redis.isBackingStore ? 32 : 0) + RESPServerConfiguration.surplus + HTTPListener.surplus
        let left = max(16, limit - own)
        httpConnections = min(mostHTTP, max(left / 4, left - settings.maxClients))
        clients = min(settings.maxClients, left - httpConnections)
        let more = mostFiles - bodyFiles + mostHandshakes - handshakes + mostHTTP + 4 * max(0, Self.mostPeers - peers)
        wantedLimit = clients < settings.maxClients ? own + settings.maxClients + more : nil
    }

    /// Raises the limit as far as this process may, shares it out, and says when `max-clients` is more than it grants.
    init(settings: Settings, logger: Logger) {
        let limit = Self.raiseLimit()
        self.init(limit: limit, settings: settings)
        if settings.maxHTTPConnections > max(httpConnections, HTTPConfiguration().maximumConnections) {
            logger.warning(
                "fewer clients than max-http-connections may connect, because the limit of open files is low",
                metadata: [
                    "places": "\(httpConnections)", "open-files": "\(limit)",
                    "remedy": "raise the hard limit of open files, or lower max-clients",
                ]
            )
        }
        guard let wantedLimit else { return }
        let remedy =
            "raise the hard limit of open files (ulimit -Hn, LimitNOFILE, --ulimit nofile) to \(wantedLimit), or lower "
            + "max-clients to \(clients)"
        logger.warning(
            "fewer clients than max-clients may connect, because the limit of open files is low",
            metadata: [
                "max-clients": "\(settings.maxClients)", "places": "\(clients)", "open-files": "\(limit)",
                "remedy": "\(remedy)",
            ]
        )
    }

    /// The soft limit that shells and service managers set is meant for programs that use `select`.
    private static func raiseLimit() -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        if getrlimit(resource, &limit) == 0, limit.rlim_cur < limit.rlim_max {
            limit.rlim_cur = limit.rlim_max
            setrlimit(resource, &limit)
        }
        return ProcessStatistics.maximumDescriptors() ?? 1_024
    }
}
