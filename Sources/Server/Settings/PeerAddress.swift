// SPDX-License-Identifier: Apache-2.0
import Glibc
import SynclineFormats
import SynclineTransport
import SynclineWire

/// One entry of the `peers` setting.
extension PeerAddress {

    /// `name=host:port`, an IPv6 address in brackets.
    package var text: String { "\(name)=\(HostPort.text(host, port))" }

    /// Reads the whole list, which may be empty; a failure says what is wrong with which entry.
    static func parse(_ text: String) throws(SettingValueError) -> [PeerAddress] {
        guard !text.trimmingSpaces.isEmpty else { return [] }
        var peers: [PeerAddress] = []
        for entry in text.split(separator: ",", omittingEmptySubsequences: false) {
            let entry = entry.trimmingSpaces
            guard !entry.isEmpty else { throw SettingValueError("it has an empty entry", "remove the extra comma") }
            peers.append(try parseEntry(entry))
        }
        for (index, peer) in peers.enumerated() {
            if peers[..<index].contains(where: { $0.name == peer.name }) {
                throw SettingValueError("\(peer.name) is listed twice", "give each node one entry and its own name")
            }
            if let other = peers[..<index].first(where: { $0.host == peer.host && $0.port == peer.port }) {
                throw SettingValueError(
                    "\(other.name) and \(peer.name) have the same address",
                    "give each node an address of its own"
                )
            }
        }
        return peers
    }

    private static func parseEntry(_ entry: String) throws(SettingValueError) -> PeerAddress {
        let remedy = "write each node as name=host:port, for example node-0=10.0.0.1:7702"
        guard let equals = entry.firstIndex(of: "=") else {
            throw SettingValueError("the entry '\(entry)' has no '='", remedy)
        }
        let name = String(entry[..<equals])
        guard NodeName.isValid(name) else { throw SettingValueError("'\(name)' is not a node name", remedy) }
        let address = entry[entry.index(after: equals)...]
        guard let colon = address.lastIndex(of: ":"), !address.hasSuffix("]") else {
            throw SettingValueError("the entry '\(entry)' has no port", remedy)
        }
        let portText = address[address.index(after: colon)...]
        guard let port = Int(portText), (1...65535).contains(port) else {
            throw SettingValueError("'\(portText)' in '\(entry)' is not a port (1–65535)", remedy)
        }
        var host = String(address[..<colon])
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = String(host.dropFirst().dropLast())
        } else if host.contains(":") {
            throw SettingValueError("the IPv6 address in '\(entry)' has no brackets", "write it as name=[::1]:7702")
        }
        guard !host.isEmpty, !host.contains(where: { $0.isWhitespace || "\"'[];=".contains($0) }) else {
            throw SettingValueError("the entry '\(entry)' has no host", remedy)
        }
        return PeerAddress(name: name, host: host, port: port)
    }
}

package enum NodeName {
    static var wholeHostName: String {
        var bytes = [CChar](repeating: 0, count: 256)
        guard gethostname(&bytes, bytes.count - 1) == 0 else { return "" }
        return String(decoding: bytes.map(UInt8.init(bitPattern:)).prefix { $0 != 0 }, as: UTF8.self)
    }

    /// The host's name up to its first dot, if a node may be called so.
    static var ofHost: String? {
        let name = String(wholeHostName.prefix { $0 != "." })
        return isValid(name) ? name : nil
    }

    package static func isValid(_ name: String) -> Bool {
        func isAlphanumeric(_ letter: Character) -> Bool { letter.isASCII && (letter.isLetter || letter.isNumber) }
        guard let first = name.first, name.utf8.count <= 63, isAlphanumeric(first) else { return false }
        return name.allSatisfy { isAlphanumeric($0) || "._-".contains($0) }
    }
}

extension StringProtocol {
    /// The text without spaces, tabs and line ends at either end.
    var trimmingSpaces: String {
        guard let first = firstIndex(where: { !$0.isWhitespace }), let last = lastIndex(where: { !$0.isWhitespace })
        else {
            return ""
        }
        return String(self[first...last])
    }
}
