// SPDX-License-Identifier: Apache-2.0
import Glibc

/// Ports nobody listens on, below the range the kernel gives to outgoing connections.
package enum FreePorts {
    package static func take(_ count: Int) throws -> [Int] {
        var found: [Int] = []
        for _ in 0..<2_000 where found.count < count {
            let port = Int.random(in: 15_000..<32_000)
            if !found.contains(port), isFree(port) { found.append(port) }
        }
        guard found.count == count else { throw TestFailure("no \(count) free ports") }
        return found
    }

    private static func isFree(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var one: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &one, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(truncatingIfNeeded: port)).bigEndian
        return withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
    }
}
