// SPDX-License-Identifier: Apache-2.0
import Transport

/// These are the settings files that `syncline init` writes for a list of peers.
package struct ClusterPlan {
    package struct Member {
        package let name: String
        package let host: String
        /// Redis clients connect to this address.
        package let endpoint: String
        package let settings: String
    }

    package let nodes: [Member]

    /// This is true if all nodes run on this machine.
    package var isLocal: Bool { nodes.allSatisfy { Loopback.contains($0.host) } }

    package init(peers text: String) throws(SettingsError) {
        do throws(SettingValueError) {
            let peers = try PeerAddress.parse(text)
            try Self.check(peers)
            nodes = peers.map { peer in
                let endpoint = HostPort.text(peer.host, peer.port - 2)
                return Member(name: peer.name, host: peer.host, endpoint: endpoint, settings: Self.file(peer, peers))
            }
        } catch {
            throw SettingsError([SettingProblem("--peers", error.cause, error.remedy)])
        }
    }

    private static func check(_ peers: [PeerAddress]) throws(SettingValueError) {
        guard !peers.isEmpty else { throw SettingValueError("it names no node", "write name=host:port,…") }
        for peer in peers {
            let isCrowded = peers.contains { $0.host == peer.host && (1...2).contains(peer.port - $0.port) }
            guard peer.port > 2, !isCrowded else {
                throw SettingValueError(
                    "\(peer.name) needs the two ports below \(peer.port) for its clients",
                    "choose peer ports such as 7702, 7712 and 7722"
                )
            }
        }
    }

    private static func file(_ node: PeerAddress, _ peers: [PeerAddress]) -> String {
        // The address under which others know a machine need not be one of its own.
        let everywhere = node.host.contains(":") ? "::" : "0.0.0.0"
        return """
            node.id = \(node.name)
            peers = \(peers.map(\.text).joined(separator: ","))
            host = \(Loopback.contains(node.host) ? node.host : everywhere)
            client.port = \(node.port - 2)
            http.port = \(node.port - 1)

            # This path is relative to the working directory. For a service, write an absolute one.
            data.dir = \(node.name)-data

            # These paths are relative to this file.
            tls.cert = \(node.name).pem
            tls.key = \(node.name).key
            tls.ca = ca.pem
            admin.token.file = admin.token
            cache.keys.file = cache.keys

            # The values of keys with these prefixes are encrypted. All nodes need the same list.
            cache.sealed = sealed:

            """
    }
}
