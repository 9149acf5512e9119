// SPDX-License-Identifier: Apache-2.0
import SynclineClient
import SynclineCommandSupport

/// A part of `GET /status`.
struct SealingStatus: Decodable {
    var node: String
    var cluster: String
    var nodes: [ClusterView.Member]
    var prefixes: [String]
    var keys: [String]

    var sealing: String { "the prefixes \(prefixes) and the keys \(keys)" }

    enum CodingKeys: String, CodingKey {
        case node, nodes
        case cluster = "cluster_id"
        case prefixes = "cache_sealed"
        case keys = "cache_key_ids"
    }

    /// Returns a node to work through, provided that all nodes encrypt alike.
    static func agreed(at addresses: [Endpoint]) async throws -> (address: Endpoint, status: Self) {
        var found: [(address: Endpoint, status: Self)] = []
        for address in addresses { found.append((address, try await status([address]))) }
        let first = found[0].status
        for member in first.nodes {
            var known = found.first { $0.status.node == member.name }?.status
            var cause = ""
            if known == nil {
                do {
                    known = try await status(found.map(\.address).ways(to: member.httpAddress), of: member.name)
                } catch {
                    cause = " (\(error.firstCause.isEmpty ? error.message : error.firstCause))"
                }
            }
            guard let known, known.node == member.name, known.cluster == first.cluster else {
                let remedy = "start it, or name the address of every node with --http HOST:PORT"
                throw HTTPError(message: "\(member.name) does not tell which keys it has\(cause)", remedy: remedy)
            }
            guard known.sealing == first.sealing else {
                throw HTTPError(
                    message:
                        "the nodes differ: \(first.node) has \(first.sealing), but \(known.node) has \(known.sealing)",
                    remedy: "give all nodes the same cache-sealed and cache-keys, and wait for reload-ms"
                )
            }
        }
        return found.first { $0.status.nodes.first(where: \.isSelf)?.serve?.contains("cache") != false } ?? found[0]
    }

    private static func status(_ ways: [Endpoint], of node: String? = nil) async throws(HTTPError) -> Self {
        try await ClusterRequests.checked(HTTPRequest.send("/status", to: ways, node: node)).decoded(Self.self)
    }
}
