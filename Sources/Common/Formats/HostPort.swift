// SPDX-License-Identifier: Apache-2.0

/// An address as people and other programs read it.
package struct HostPort: Sendable, Hashable {
    /// A name or a numeric address, without brackets.
    package var host: String
    /// The port, or 0 if the text named none.
    package var port: Int

    package init(host: String, port: Int) {
        (self.host, self.port) = (host, port)
    }

    package var text: String { Self.text(host, port) }

    /// `host:port`, with the brackets that an IPv6 address needs.
    package static func text(_ host: String, _ port: Int) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// A socket that is bound to such a host listens on every address, and nobody can dial it.
    package static func isWildcard(_ host: String) -> Bool { host == "0.0.0.0" || host == "::" }

    package func withDefault(port other: Int) -> HostPort { HostPort(host: host, port: port == 0 ? other : port) }
}

extension HostPort {
    package struct Mistake: Error {
        package let cause: String
    }

    private static let maxHostBytes = 253

    /// Reads an address of the cluster map. It is nil unless it has a host and a port.
    package init?(_ text: String) {
        guard let address = try? HostPort(parsing: text), address.port != 0 else { return nil }
        self = address
    }

    package init(parsing text: String) throws(Mistake) {
        var name = text[...]
        port = 0
        if let colon = text.lastIndex(of: ":"), !text.hasSuffix("]") {
            name = text[..<colon]
            guard name.hasPrefix("[") || !name.contains(":") else {
                throw Mistake(cause: "the IPv6 address in '\(text)' has no brackets")
            }
            guard let number = Int(text[colon...].dropFirst()), (1...65_535).contains(number) else {
                throw Mistake(cause: "'\(text)' does not end with a port (1–65535)")
            }
            port = number
        }
        host = String(name.hasPrefix("[") && name.hasSuffix("]") ? name.dropFirst().dropLast() : name)
        let isPlain = host.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_:%".contains($0)) }
        guard isPlain, (1...Self.maxHostBytes).contains(host.utf8.count) else {
            throw Mistake(cause: "'\(text)' does not name a host")
        }
        guard !Self.isWildcard(host) else { throw Mistake(cause: "nobody can connect to \(host)") }
    }

}
