// SPDX-License-Identifier: Apache-2.0

/// All routes share these.
final class HTTPServices: Sendable {
    let configuration: HTTPConfiguration
    let identity: ServerIdentity
    let requests: AsyncRequests
    let administration: any NodeAdministration
    let observer: any GatewayObserver
    let metrics: @Sendable () -> String
    let longRequests: LongRequests
    let largeBodies: LargeBodies

    init(
        configuration: HTTPConfiguration,
        identity: ServerIdentity,
        requests: AsyncRequests,
        administration: any NodeAdministration,
        observer: any GatewayObserver,
        metrics: @escaping @Sendable () -> String,
        longRequests: LongRequests,
        largeBodies: LargeBodies
    ) {
        self.configuration = configuration
        self.identity = identity
        self.requests = requests
        self.administration = administration
        self.observer = observer
        self.metrics = metrics
        self.longRequests = longRequests
        self.largeBodies = largeBodies
    }
}
