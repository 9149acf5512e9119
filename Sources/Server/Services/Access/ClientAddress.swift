// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclineFormats

/// The address by which a client is counted and logged.
package struct ClientAddress: Sendable {
    /// The most proxies in a row that are followed back.
    private static let maxProxies = 16

    private(set) var socket: SocketAddress?
    /// The trusted proxy that has named the client, and the scheme by which the client reached it.
    private(set) var proxy: (address: SocketAddress, scheme: String?)?

    package init(_ socket: SocketAddress?) { self.socket = socket }

    /// Returns the nearest address that is no trusted proxy. Whatever stands before it, that client may have made up.
    package func behind(_ proxies: NetworkList, clients: @autoclosure () -> String?, scheme: @autoclosure () -> String?)
        -> ClientAddress
    {
        guard let nearest = socket, isAmong(proxies) else { return self }
        let word = scheme()?.prefix { $0 != "," }.lowercased()
        var client = self
        client.proxy = (nearest, word == "http" || word == "https" ? word : nil)
        // Split by characters, a list would hide the proxy's comma behind a combining one that the client has sent.
        for entry in (clients() ?? "").utf8.split(separator: UInt8(ascii: ",")).suffix(Self.maxProxies).reversed() {
            guard client.isAmong(proxies),
                let named = Self.parse(String(decoding: entry.filter { $0 > 0x20 }, as: UTF8.self))
            else { break }
            client.socket = named
        }
        return client
    }

    func isAmong(_ networks: NetworkList) -> Bool {
        !networks.isEmpty && socket?.ipAddress.map(networks.contains) == true
    }

    /// Some balancers add the client's port.
    private static func parse(_ entry: String) -> SocketAddress? {
        let isBracketed = entry.hasPrefix("[")
        let host = isBracketed ? entry.dropFirst().prefix { $0 != "]" } : entry.prefix { $0 != ":" }
        let port = entry.split(separator: ":").last.flatMap { UInt16($0) }
        return (try? SocketAddress(ipAddress: entry, port: 0))
            ?? (try? SocketAddress(ipAddress: String(host), port: Int(port ?? 0)))
    }

    var network: UInt64 { socket?.network ?? 0 }

    package var text: String {
        guard let host = socket?.ipAddress, let port = socket?.port else { return "?:0" }
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

/// A value for each of the networks that were seen last. When it is full, it forgets the older half.
struct NetworkTable<Value: Sendable>: Sendable {
    static var capacity: Int { 65_536 }

    private var recent: [UInt64: Value] = [:]
    private var older: [UInt64: Value] = [:]

    var count: Int { recent.count + older.count }

    mutating func value(for network: UInt64, else make: () -> Value) -> Value {
        if let value = recent[network] { return value }
        let value = older.removeValue(forKey: network) ?? make()
        if recent.count >= Self.capacity / 2 { (older, recent) = (recent, [:]) }
        recent[network] = value
        return value
    }
}
