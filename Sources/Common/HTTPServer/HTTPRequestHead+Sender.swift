// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1

extension HTTPRequestHead {
    /// Other schemes are meant for a proxy. There are no cookies, so a foreign page cannot borrow a login.
    package var bearerToken: [UInt8]? {
        guard let value = self["authorization"], value.prefix(7).lowercased() == "bearer " else { return nil }
        return Array(value.utf8.dropFirst(7).drop { $0 == UInt8(ascii: " ") })
    }

    /// A browser sends a simple POST for any page without asking first, but it names the page's origin.
    package var isCrossSite: Bool {
        guard method != .GET, method != .HEAD, headers.contains(name: "origin"), let origin = self["origin"] else {
            return false
        }
        // A proxy may have replaced Host. No page can forge the first of these fields, and a foreign page could add the
        // second only with a consent that the node never gives.
        if self["sec-fetch-site"] == "same-origin" || self["x-requested-with"] == "syncline" { return false }
        // Sandboxed pages and local files have the origin `null`.
        guard let scheme = origin.firstRange(of: "://") else { return true }
        let host = Self.host(of: origin[scheme.upperBound...])
        let isLoopback =
            host == "localhost" || host == "::1"
            || host.hasPrefix("127.") && (try? SocketAddress(ipAddress: host, port: 0)) != nil
        return !isLoopback && host != self["host"].map { Self.host(of: $0[...]) }
    }

    private static func host(of authority: Substring) -> String {
        (authority.first == "[" ? authority.dropFirst().prefix { $0 != "]" } : authority.prefix { $0 != ":" })
            .lowercased()
    }
}
