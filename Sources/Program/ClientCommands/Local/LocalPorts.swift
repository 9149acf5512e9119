// SPDX-License-Identifier: Apache-2.0
import Glibc

/// Finds ports on loopback for the nodes of a `LocalCluster`.
enum LocalPorts {
    /// The commands of the program look for nodes here unless they are told otherwise.
    static let usualBase = 7_700
    /// The distance between the ports of one node and those of the next.
    static let stride = 10

    /// Linux gives outgoing connections lower ports, so none of those takes the port of a node that starts again.
    private static let bases = Array(Swift.stride(from: 61_000, to: 65_500, by: 25))
    /// Three nodes take three ports each, and the demo's Redis takes the one at 9.
    private static let offsets = [0, 1, 2, 9, 10, 11, 12, 20, 21, 22]

    /// Returns the first of some free ports, which no other local cluster gets until this process ends.
    static func reserveBase(preferring preferred: [Int] = []) throws -> Int {
        let base = (preferred + bases.shuffled()).first { base in
            // The nodes take their ports later, so a spare port keeps other clusters away.
            guard let reservation = listener(on: base + 8) else { return false }
            if offsets.allSatisfy({ isFree(base + $0) }) { return true }
            close(reservation)
            return false
        }
        guard let base else { throw LocalFailure("no free ports were found; stop some other local clusters") }
        return base
    }

    /// Whether this process may listen on the port. If not, `errno` says why.
    static func isFree(_ port: Int) -> Bool {
        guard let descriptor = listener(on: port) else { return false }
        close(descriptor)
        return true
    }

    private static func listener(on port: Int) -> Int32? {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        var reuse: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        address.sin_port = UInt16(port).bigEndian
        let isBound = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { generic in
                bind(descriptor, generic, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
        if isBound, listen(descriptor, 1) == 0 { return descriptor }
        close(descriptor)
        return nil
    }
}
