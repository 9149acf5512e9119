// SPDX-License-Identifier: Apache-2.0
package import SynclineFormats
import SynclineTransport
import SynclineWire

/// The settings files that `syncline init` writes for a list of peers.
package struct ClusterPlan {
    package struct Member {
        package let name: String
        package let host: String
        /// The address to which Redis clients connect.
        package let endpoint: String
        package let settings: String
    }

    package let nodes: [Member]

    /// Whether all nodes run on this machine.
    package var isLocal: Bool { nodes.allSatisfy { Loopback.contains($0.host) } }

    package init(peers text: String) throws(SettingsError) {
        do throws(SettingValueError) {
            let peers = try PeerAddress.parse(text)
            try Self.check(peers)
            let list = peers.map(\.text).joined(separator: ",")
            nodes = peers.map { Self.member($0, "peers = \(list)\nwait.for.peers = true") }
        } catch {
            throw SettingsError([SettingProblem("--peers", error.cause, error.remedy)])
        }
    }

    /// Plans nodes that join the cluster of the nodes that have these settings.
    package init(adding text: String, to members: [Settings]) throws(SettingsError) {
        let present = members.compactMap { member in
            member.statedAddress.map { PeerAddress(name: member.nodeID, host: $0.host, port: $0.port) }
        }
        let seeds = present.map { HostPort.text($0.host, $0.port) }.joined(separator: ",")
        do throws(SettingValueError) {
            let added = try PeerAddress.parse(text)
            try Self.check(added)
            // Together they too must have names and ports of their own.
            try Self.check(PeerAddress.parse((present + added).map(\.text).joined(separator: ",")))
            nodes = added.map { node in
                let address = HostPort.text(node.host, node.port)
                return Self.member(node, "seeds = \(seeds)\nadvertise = \(address)\npeer.port = \(node.port)")
            }
        } catch {
            throw SettingsError([SettingProblem("--add", error.cause, error.remedy)])
        }
    }

    private static func member(_ node: PeerAddress, _ membership: String) -> Member {
        let endpoint = HostPort.text(node.host, node.port - 2)
        return Member(name: node.name, host: node.host, endpoint: endpoint, settings: file(node, membership))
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

    private static func file(_ node: PeerAddress, _ membership: String) -> String {
        // The address under which others know a machine need not be one of its own.
        let everywhere = node.host.contains(":") ? "::" : "0.0.0.0"
        return """
            node.id = \(node.name)
            \(membership)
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

extension Settings {
    /// The address at which peers reach the node, if the settings state one.
    package var statedAddress: HostPort? {
        advertise ?? peers.first { $0.name == nodeID }.map { HostPort(host: $0.host, port: $0.port) }
            ?? (HostPort.isWildcard(host) ? nil : HostPort(host: host, port: peerPort))
    }
}
