// SPDX-License-Identifier: Apache-2.0
package import NIOCore

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// Notices that the machine at the other end of a connection has vanished without a word: switched off, or forgotten by
/// a balancer. The kernel's own default is to ask after two hours.
package enum KeepAlive {
    /// Silence after which the kernel asks.
    package static let idleSeconds: Int = 60
    static let probeSeconds = 10
    static let probes = 6

    package static let idle: NIOBSDSocket.Option = {
        #if canImport(Darwin)
            NIOBSDSocket.Option(rawValue: TCP_KEEPALIVE)
        #else
            NIOBSDSocket.Option(rawValue: TCP_KEEPIDLE)
        #endif
    }()

    /// Call it on the channel's event loop. A socket that has been closed meanwhile refuses, and needs none of it.
    package static func enable(on channel: any Channel) {
        guard let options = channel.syncOptions else { return }
        try? options.setOption(.socketOption(.so_keepalive), value: 1)
        try? options.setOption(.tcpOption(idle), value: idleSeconds)
        try? options.setOption(.tcpOption(NIOBSDSocket.Option(rawValue: TCP_KEEPINTVL)), value: probeSeconds)
        try? options.setOption(.tcpOption(NIOBSDSocket.Option(rawValue: TCP_KEEPCNT)), value: probes)
        #if !canImport(Darwin)
            // The same patience with what was sent and is not acknowledged, for which there are no probes.
            let patience = (idleSeconds + probes * probeSeconds) * 1_000
            try? options.setOption(.tcpOption(NIOBSDSocket.Option(rawValue: TCP_USER_TIMEOUT)), value: patience)
        #endif
    }
}
