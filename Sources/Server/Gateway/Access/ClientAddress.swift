// SPDX-License-Identifier: Apache-2.0
import NIOCore

struct ClientAddress: Sendable {
    let socket: SocketAddress?

    init(_ socket: SocketAddress?) { self.socket = socket }

    /// Limits count an IPv4 address or an IPv6 /64 as one client, because one machine often has a whole /64.
    var network: UInt64 {
        // The offsets are those of `sin_addr` and `sin6_addr`, which only a private module of NIO declares here.
        switch socket {
        case .v4(let address): return Self.number(withUnsafeBytes(of: address.address) { Array($0[4..<8]) })
        case .v6(let address):
            let bytes = withUnsafeBytes(of: address.address) { Array($0[8..<24]) }
            let isMappedV4 = bytes[..<10].allSatisfy { $0 == 0 } && bytes[10..<12] == [255, 255]
            return Self.number(isMappedV4 ? bytes[12...] : bytes[..<8])
        case .unixDomainSocket, nil: return 0
        }
    }

    private static func number(_ bytes: some Sequence<UInt8>) -> UInt64 { bytes.reduce(0) { $0 << 8 | UInt64($1) } }

    var text: String {
        guard let host = socket?.ipAddress, let port = socket?.port else { return "?:0" }
        return host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

/// This keeps a value for each of the networks that were seen last. When it is full, it forgets the older half.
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
