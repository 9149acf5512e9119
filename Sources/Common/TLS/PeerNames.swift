// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore

/// The values of the setting `tls-peer-names`, which say how a certificate must name the node that shows it.
package enum PeerNames: String, Sendable {
    case exact, host, any
}

extension Certificate {
    /// By default only the node's own name counts, or one certificate of a company's authority could speak for every
    /// node. `address` is the other end of the connection, or nil for this node, which may connect from any of its own.
    func names(node: String, at address: String?, by rule: PeerNames) -> Bool {
        let (node, listed) = (node.lowercased(), dnsNames.filter { $0.allSatisfy(\.isASCII) }.map { $0.lowercased() })
        if rule == .any || listed.contains(node) || addresses.contains(node) { return true }
        guard rule == .host else { return false }
        let isAddress = (try? SocketAddress(ipAddress: node, port: 0)) != nil
        return !isAddress && listed.contains { $0.covers(node) }
            || addresses.contains { address == nil || address == $0 || address == "::ffff:" + $0 }
    }

    func covers(host: String) -> Bool { dnsNames.contains { $0.lowercased().covers(host.lowercased()) } }

    var logFields: Logger.Metadata {
        // An unknown peer chooses these texts, and with them the length of the line.
        func cut(_ text: String) -> Logger.MetadataValue {
            .string(String(decoding: text.utf8.prefix(512), as: UTF8.self))
        }
        return [
            "names": cut(dnsNames.joined(separator: ",")), "issuer": cut(issuer), "serial": cut(serial),
            "from": "\(validFrom)", "until": "\(validUntil)",
        ]
    }
}

extension String {
    /// A star stands for exactly the first label.
    func covers(_ host: String) -> Bool {
        hasPrefix("*.") && host.first != "." ? dropFirst() == host.drop { $0 != "." } : self == host
    }
}
