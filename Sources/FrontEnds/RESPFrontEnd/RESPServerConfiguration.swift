// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import SynclineCacheCore
package import SynclineFormats
package import SynclineLoopSupport
package import SynclinePorts
package import SynclinePrimitives
import SynclineQueueCore
package import SynclineRESP
package import SynclineServices
package import SynclineTelemetry

/// The settings and bounds of the RESP front end.
package struct RESPServerConfiguration: Sendable {
    package var host: String
    /// 0 lets the system choose.
    package var port: Int
    package var limits: RESPLimits
    /// Bytes of a queue's message; the queues themselves check it.
    package var messageBytes: Int {
        didSet { limits.bulkBytes = max(limits.bulkBytes, messageBytes) }
    }
    /// Commands of one connection that may be unanswered before its input is left unread.
    package var pipelineDepth: Int
    package var pipelineOrder = PipelineOrder.redis
    /// The settings that Redis calls `maxmemory` and `maxmemory-policy`.
    package var store = (bytes: 0, policy: StorePolicy.noEviction)
    /// Bytes a client may leave unread, beyond what the socket holds, before it is cut off.
    package var outboundBytes: Int
    package var budget = RequestBudget()
    package var memory = MemoryAccount()
    /// Connections at once; one more is told so and closed.
    package var maximumClients: Int
    /// A connection that asks nothing, waits for nothing and watches nothing is closed after this; nil for never.
    package var idleTimeout: TimeAmount?
    /// A client that does not take what is sent is cut off after this.
    package var writeTimeout: TimeAmount
    /// A command must arrive whole within this.
    package var frameTimeout: TimeAmount
    /// How long a request may take beyond the waiting it asked for.
    package var requestTimeout: Interval
    /// The time to live of sessions that do not name one, in milliseconds.
    package var sessionTTL: UInt64
    /// Keys that all connections together may have tracked (`CLIENT TRACKING`); one of them may have a quarter.
    package var trackedKeys: Int
    package var backlog: Int32
    package var filter = ServiceFilter()
    package var failover = FailoverBoard()
    /// The name of the master that Sentinel clients ask for.
    package var sentinelName = "syncline"
    /// A second port, at which the node calls itself a replica.
    package var replicaPort: Int?
    /// The address at which clients reach that port, unless it has the host of the node's client address.
    package var replicaAddress: HostPort?
    /// Whether a client that has not logged in may use the node as a Sentinel.
    package var isSentinelOpen = false
    /// Whether the cluster encrypts a prefix that this node's settings lack.
    package var lacksEncryptedPrefix: @Sendable () -> Bool = { false }
    /// The id of the first connection. Each further one gets the next.
    package var firstClientID: UInt64 = 1
    package var slowLog = SlowLog.disabled
    /// Connections above `maximumClients` that may be open for a moment, to be told why they are refused.
    package static let surplus = 32

    /// The largest value, and what a transaction may use, with room for the protocol's own bytes.
    package static let limits = RESPLimits(
        bulkBytes: CacheLimits.valueBytes,
        commandBytes: TransactionLimits.bytes + 32 << 20,
        arguments: 2 * TransactionLimits.members + 8
    )

    package init(
        host: String = "127.0.0.1",
        port: Int = 7700,
        limits: RESPLimits = RESPServerConfiguration.limits,
        messageBytes: Int = QueueLimits().bodyBytes,
        pipelineDepth: Int = 1_024,
        outboundBytes: Int = 8 << 20,
        maximumClients: Int = 10_000,
        idleTimeout: TimeAmount? = .seconds(300),
        writeTimeout: TimeAmount = .seconds(30),
        frameTimeout: TimeAmount = .seconds(30),
        requestTimeout: Interval = .milliseconds(5_000),
        sessionTTL: UInt64 = RequestLimits.defaultTTL,
        trackedKeys: Int = 1_000_000,
        backlog: Int32 = 1_024
    ) {
        self.host = host
        self.port = port
        self.limits = limits
        self.messageBytes = messageBytes
        self.pipelineDepth = pipelineDepth
        self.outboundBytes = outboundBytes
        self.maximumClients = maximumClients
        self.idleTimeout = idleTimeout
        self.writeTimeout = writeTimeout
        self.frameTimeout = frameTimeout
        self.requestTimeout = requestTimeout
        self.sessionTTL = sessionTTL
        self.trackedKeys = trackedKeys
        self.backlog = backlog
    }
}

/// Which of a connection's pipelined commands may take effect out of order.
package enum PipelineOrder: String, Sendable {
    /// Those on different keys may.
    case relaxed
    /// Redis' commands keep their order, except on keys whose writes need no log.
    case redis
    /// None may, also among those of locks and queues.
    case strict
}
