// SPDX-License-Identifier: Apache-2.0
package import SynclinePorts
package import SynclineServices

/// The HTTP front end: JSON under `/v1`, event streams, health, metrics.
package struct HTTPApplication: Sendable {
    private let services: HTTPServices

    var table: HTTPRouteTable { HTTPRouteTable(services: services) }
    package var configuration: HTTPConfiguration { services.configuration }
    /// The places for requests that wait, which all protocols of the port share.
    package var longRequests: LongRequests { services.longRequests }

    /// `metrics` gives the Prometheus text.
    package init(
        configuration: HTTPConfiguration,
        identity: ServerIdentity,
        requests: AsyncRequests,
        administration: NodeRequests,
        observer: any FrontEndObserver,
        authenticator: Authenticator = Authenticator(),
        metrics: @escaping @Sendable () -> String
    ) {
        services = HTTPServices(
            configuration: configuration,
            identity: identity,
            requests: requests,
            administration: administration,
            observer: observer,
            metrics: metrics,
            longRequests: LongRequests(limit: configuration.maximumLongRequests),
            authenticator: authenticator
        )
    }
}
