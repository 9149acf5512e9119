// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Glibc
import NIOCore
import SynclineFormats
import SynclinePlacementCore
import SynclineSettings

/// Asks the system for the addresses of names, and for this machine's own.
enum HostLookup {
    struct Failure: Error {
        let reason: String
    }

    /// Returns the numeric addresses of a name. If it has both kinds, each node would appear twice, and might listen on
    /// only one of the two; so only those count that are of the kind on which this node listens.
    static func addresses(of name: String, listeningOn own: String) async -> Result<[String], Failure> {
        let all = await withCheckedContinuation { continuation in
            // The call blocks for as long as a name server takes.
            DispatchQueue.global().async { continuation.resume(returning: lookUp(name)) }
        }
        return all.map { hosts in
            let alike = hosts.filter { $0.contains(":") == own.contains(":") }
            return Array((alike.isEmpty ? hosts : alike).sorted().prefix(PlacementLimits.members))
        }
    }

    private static func lookUp(_ name: String) -> Result<[String], Failure> {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = getaddrinfo(name, nil, &hints, &list)
        guard code == 0, let list else {
            return .failure(Failure(reason: "the name does not resolve (\(String(cString: gai_strerror(code))))"))
        }
        defer { freeaddrinfo(list) }
        let entries = sequence(first: list) { $0.pointee.ai_next }
        return .success(entries.compactMap { numeric($0.pointee.ai_addr, $0.pointee.ai_addrlen) })
    }

    private static func numeric(_ address: UnsafePointer<sockaddr>, _ length: socklen_t) -> String? {
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        guard getnameinfo(address, length, &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0 else {
            return nil
        }
        return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Returns the local address that a connection to this numeric host would have. Nothing is sent: connecting a
    /// datagram socket only chooses the route.
    static func source(towards host: String) -> String? {
        guard let target = try? SocketAddress(ipAddress: host, port: 1) else { return nil }
        let kind = Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue)
        let descriptor = socket(host.contains(":") ? AF_INET6 : AF_INET, kind, 0)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        guard target.withSockAddr({ connect(descriptor, $0, socklen_t($1)) }) == 0 else { return nil }
        var local = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        return withUnsafeMutablePointer(to: &local) { storage in
            storage.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                getsockname(descriptor, $0, &length) == 0 ? numeric($0, length) : nil
            }
        }
    }
}

extension Settings {
    /// Returns where peers reach the node. One that listens everywhere takes its address on the way to these hosts, or
    /// the first that it has.
    func address(towards hosts: [String]) -> HostPort {
        if let statedAddress { return statedAddress }
        func canListen(_ address: String) -> Bool { host == "::" || !address.contains(":") }
        let sources = hosts.filter(canListen).compactMap(HostLookup.source(towards:))
        let devices = ((try? System.enumerateDevices()) ?? []).compactMap { $0.address?.ipAddress }
        let found =
            sources.first { !Loopback.contains($0) } ?? sources.first
            ?? devices.first { canListen($0) && !Loopback.contains($0) && !$0.hasPrefix("fe80:") }
        return HostPort(host: found ?? "127.0.0.1", port: peerPort)
    }
}
