// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
package import SynclineFormats
import SynclineTLS

/// The host names under which browsers are served.
///
/// A web page can point its own name at the node's address (DNS rebinding). The browser then takes the node for the
/// page's server, and only the field Host gives that away.
package struct BrowserNames: Sendable {
    /// Nobody can register a name below these. They are those of the machine itself, of Kubernetes and of Docker.
    private static let privateEndings = [".localhost", ".svc", ".cluster.local", ".docker.internal"]

    private let names: Set<String>
    private let proxies: NetworkList

    /// Unless the operator has `listed` names, a trusted proxy answers for those that it passes on.
    package init(own: [String] = [], listed: [String] = [], proxies: NetworkList = NetworkList()) {
        names = Set((own + listed).map { Self.canonical($0[...]) })
        self.proxies = listed.isEmpty ? proxies : NetworkList()
    }

    /// Returns the name under which a browser has sent the request, if it must not be served.
    func foreignName(in head: HTTPRequestHead, on channel: any Channel) -> String? {
        guard let host = head.headers.first(name: "host"), !Self.isAddress(host), head.isFromBrowser else { return nil }
        let written = host.prefix { $0 != ":" && !$0.isWhitespace }
        let name = Self.canonical(written)
        // No public DNS answers for a name without a dot, such as a service of Compose or an upstream of nginx.
        if !written.contains(".") || name == "localhost" { return nil }
        if names.contains(name) || Self.privateEndings.contains(where: name.hasSuffix) { return nil }
        // The browser has found the name in the node's certificate.
        if channel.isEncrypted { return nil }
        let isProxied = head.headers.contains(name: "x-forwarded-for")
        return isProxied && channel.remoteAddress?.ipAddress.map(proxies.contains) == true ? nil : name
    }

    /// A browser takes a host of digits and dots for an address, and never looks it up.
    private static func isAddress(_ host: String) -> Bool {
        for byte in host.utf8 where byte != UInt8(ascii: ".") && !(0x30...0x39).contains(byte) {
            return byte == UInt8(ascii: ":") || byte == UInt8(ascii: "[") && host.utf8.first == byte
        }
        return true
    }

    private static func canonical(_ name: Substring) -> String { name.dropLast(name.last == "." ? 1 : 0).lowercased() }
}

extension HTTPRequestHead {
    /// A page can suppress Referer and, in some browsers, replace User-Agent. But it can only replace Accept-Language,
    /// not remove it, and cannot set a field that begins with Sec-.
    fileprivate var isFromBrowser: Bool {
        if ["origin", "referer", "sec-fetch-site"].contains(where: headers.contains(name:)) { return true }
        // Node.js sends this field, and Accept-Language too. A browser never sends it without Sec-Fetch-Site.
        if headers.contains(name: "sec-fetch-mode") { return false }
        if headers.contains(name: "accept-language") { return true }
        guard let agent = headers.first(name: "user-agent"), agent.hasPrefix("Mozilla/") else { return false }
        return !agent.contains("PowerShell/") && !agent.contains("(compatible;")
    }
}
