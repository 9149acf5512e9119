// SPDX-License-Identifier: Apache-2.0
package import Glibc
package import NIOCore

extension Channel {
    /// What the kernel knows of the connection, or nil if it has no open socket. Ask on the channel's loop.
    package var tcpInfo: tcp_info? {
        var found: tcp_info?
        (self as? any SocketOptionProvider)?.getTCPInfo().assumeIsolated().whenSuccess { found = $0 }
        return found
    }
}
