// SPDX-License-Identifier: Apache-2.0
import Glibc
import Synchronization

/// Ports that no other test uses, also when tests run in several processes.
package enum FreePorts {
    // Tests/EndToEnd/harness/ports.py claims the same blocks in the same way. They lie below the ports of outgoing
    // connections, so none of those takes the port of a node that restarts, and below those that released data names.
    private static let blocks = stride(from: 10_000, to: 29_700, by: 100).map { $0..<$0 + 100 }
    private static let unused = Mutex<Range<Int>>(0..<0)

    package static func take(_ count: Int) throws -> [Int] {
        var found: [Int] = []
        while found.count < count {
            let port = try unused.withLock { ports in
                if ports.isEmpty { ports = try claimBlock() }
                return ports.removeFirst()
            }
            if isFree(port) { found.append(port) }
        }
        return found
    }

    private static func claimBlock() throws -> Range<Int> {
        guard let block = blocks.shuffled().first(where: { claim("ports-\($0.lowerBound)") }) else {
            throw TestFailure("Other tests have claimed all ports.")
        }
        return block
    }

    /// Takes a name until this process ends, unless another test has it.
    package static func claim(_ name: String) -> Bool {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        let path = Array("\0syncline-test-\(name)".utf8)
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
        if binds(descriptor, to: address, length: MemoryLayout<sa_family_t>.size + path.count) { return true }
        close(descriptor)
        return false
    }

    private static func isFree(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        var one: Int32 = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &one, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(truncatingIfNeeded: port)).bigEndian
        return binds(descriptor, to: address, length: MemoryLayout<sockaddr_in>.size)
    }

    private static func binds(_ descriptor: Int32, to address: some BitwiseCopyable, length: Int) -> Bool {
        withUnsafePointer(to: address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { bind(descriptor, $0, socklen_t(length)) == 0 }
        }
    }
}
