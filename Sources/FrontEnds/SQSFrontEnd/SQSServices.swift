// SPDX-License-Identifier: Apache-2.0
package import SynclineLoopSupport
package import SynclineServices

/// What all requests in the protocols of Amazon SQS share at one node.
package final class SQSServices: Sendable {
    let configuration: SQSConfiguration
    let requests: AsyncRequests
    let authenticator: Authenticator
    let observer: any FrontEndObserver
    let longRequests: LongRequests
    let profiles = ProfileTable()

    package init(
        _ configuration: SQSConfiguration,
        requests: AsyncRequests,
        authenticator: Authenticator,
        observer: any FrontEndObserver,
        longRequests: LongRequests
    ) {
        (self.configuration, self.requests, self.authenticator) = (configuration, requests, authenticator)
        (self.observer, self.longRequests) = (observer, longRequests)
    }
}

/// The settings of the SQS front end, most of which are those of its HTTP port.
package struct SQSConfiguration: Sendable {
    /// The scheme and host of queues' URLs, or nil for those of each request.
    package var url: String?
    package var isVolumeEncrypted = false
    package var shardCount = 1
    /// The part of each `MessageId` that differs between clusters.
    package var clusterMark: UInt32 = 0
    /// The setting `max-message-bytes`.
    package var messageBytes = OutgoingMessage.maxBytes
    package var bodyBytes = 12 << 20
    package var budget = RequestBudget()
    package var filter = ServiceFilter()
    package var slowLog = SlowLog.disabled

    package init() {}
}
