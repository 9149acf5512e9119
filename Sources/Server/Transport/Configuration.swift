// SPDX-License-Identifier: Apache-2.0
package import SynclinePrimitives
package import SynclineTLS
import SynclineWire

/// Limits and times of the links between nodes.
package struct TransportConfiguration: Sendable {
    package var connectTimeout = Interval.milliseconds(1_000)
    /// From the connection to the end of the handshake.
    package var handshakeTimeout = Interval.milliseconds(5_000)
    /// The time without anything sent after which a link carries a ping.
    package var pingInterval = Interval.milliseconds(500)
    /// The number of ping intervals without anything received after which a link is closed. Its end ends the patience
    /// with a silent leader, so it must outlive a process that load holds up for a second.
    package var missedPings: UInt64 = 4
    package var backoffMin = Interval.milliseconds(20)
    package var backoffMax = Interval.milliseconds(1_000)
    /// Bytes accepted for one peer and not yet handed to the system; more are dropped.
    package var maxOutboundBytes = 64 << 20
    /// What votes, heartbeats and their answers may take beyond `maxOutboundBytes`.
    package var urgentReserveBytes = 1 << 20
    /// The largest body of a frame that is sent or accepted.
    package var maxFrameBytes = PeerFrame.defaultMaxFrameBytes
    /// The most bytes of the first frame, which comes from an unknown sender.
    package var maxFirstFrameBytes = Handshake.maxFrameBytes
    /// Inbound connections that have not finished their handshake.
    package var maxPendingHandshakes = 64
    /// The node's TLS identity, or nil if the setting `tls` is off.
    package var tls: TLSIdentity?
    /// A node that is rebuilt from its peers learns this together with the cluster id.
    package var restoreID: UInt64?
    /// The time between links that are made anew after an authority was removed, so that the node keeps its majority.
    package var renewalInterval = Interval.milliseconds(2_000)
    /// Seeds the jitter of reconnection.
    package var seed: UInt64

    package init(seed: UInt64) { self.seed = seed }
}
