// SPDX-License-Identifier: Apache-2.0
import Glibc

/// IP networks of both families, as an operator lists them: `10.0.0.5, 10.1.0.0/16, ::1`.
package struct NetworkList: Sendable {
    package struct Mistake: Error, Equatable {
        package let reason: String
    }

    /// IPv4 addresses are kept in the form in which a socket for IPv6 reports them.
    private var networks: [(address: UInt128, hostBits: Int)] = []

    package init() {}

    package init(_ text: String) throws(Mistake) {
        for entry in text.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
            let parts = entry.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            guard let address = Self.number(String(parts[0])) else {
                throw Mistake(reason: "'\(entry)' is not an IP address; host names and ports are not taken")
            }
            let width = parts[0].contains(":") ? 128 : 32
            guard let bits = parts.count == 1 ? width : Int(parts[1]), (0...width).contains(bits) else {
                throw Mistake(reason: "'\(entry)' needs a number from 0 to \(width) behind its slash")
            }
            networks.append((address, width - bits))
        }
    }

    package var isEmpty: Bool { networks.isEmpty }

    package func contains(_ address: String) -> Bool {
        guard let number = Self.number(address) else { return false }
        return networks.contains { ($0.address ^ number) >> $0.hostBits == 0 }
    }

    private static func number(_ address: String) -> UInt128? {
        var bytes = [UInt8](repeating: 0, count: 16)
        guard inet_pton(AF_INET6, address.contains(":") ? address : "::ffff:" + address, &bytes) == 1 else {
            return nil
        }
        return bytes.reduce(0) { $0 << 8 | UInt128($1) }
    }
}
