// SPDX-License-Identifier: Apache-2.0
import SynclineRESP

/// A node answers `NODES` with this.
struct NodeList: Sendable {
    struct Node: Sendable {
        let endpoint: Endpoint
        let isConnected: Bool
        let services: [Service]
    }

    /// Nil if the token may not read the nodes, and then none are listed.
    var cluster: String?
    /// The node that answered is not an active member, so it may soon be gone.
    var isLeaving = false
    /// The active members whose addresses are known.
    var nodes: [Node] = []
}

extension NodeList {
    /// Returns nil for an error.
    init?(_ value: RESPValue) {
        guard let state = value["state"]?.string, let rows = value["nodes"]?.elements else { return nil }
        self.init(cluster: value["cluster_id"]?.string, isLeaving: state != "active")
        nodes = rows.compactMap { row in
            guard row["state"]?.string == "active", let endpoint = row["address"]?.string.flatMap({ Endpoint($0) })
            else { return nil }
            let served = row["serve"]?.elements?.compactMap(\.string)
            let services = Service.allCases.filter { served?.contains("\($0)") ?? true }
            return Node(endpoint: endpoint, isConnected: Reply.isSet(row["connected"]), services: services)
        }
    }
}
