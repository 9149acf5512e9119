// SPDX-License-Identifier: Apache-2.0
package import SynclineTelemetry

/// Counts what the front ends report.
package final class FrontEndMetricsObserver: FrontEndObserver {
    private let metrics: FrontEndMetrics
    // These are looked up once, so that a request neither hashes a label nor copies `metrics`.
    private let routes: [Counter]
    private let families: [Counter]
    private let requestTime: Histogram

    package init(metrics: FrontEndMetrics) {
        self.metrics = metrics
        routes = RouteGroup.allCases.map { metrics.httpRequests["\($0)"] }
        families = CommandFamily.allCases.map { metrics.commands["\($0)"] }
        requestTime = metrics.requestTime
    }

    package func connectionOpened(_ frontEnd: FrontEnd) {
        metrics.accepted.increment()
        gauge(frontEnd).add(1)
    }

    package func connectionRefused() { metrics.refusedConnections.increment() }

    package func connectionClosed(_ frontEnd: FrontEnd) { gauge(frontEnd).add(-1) }

    package func commandFinished(_ family: CommandFamily, frontEnd: FrontEnd, seconds: Double) {
        commandsFinished(family, count: 1, frontEnd: frontEnd, seconds: seconds)
    }

    package func commandsFinished(_ family: CommandFamily, count: Int, frontEnd: FrontEnd, seconds: Double) {
        families[family.rawValue].increment(by: count)
        requestTime.observe(UInt64(max(0, seconds) * 1e9), count: count)
    }

    package func waitFinished(_ family: CommandFamily, frontEnd: FrontEnd) { families[family.rawValue].increment() }

    package func routeAnswered(_ group: RouteGroup) { routes[group.rawValue].increment() }

    package func errorReplied(_ frontEnd: FrontEnd, code: String) {
        metrics.errors[frontEnd == .http ? Problem.firstWords[code] ?? code : code].increment()
    }

    private func gauge(_ frontEnd: FrontEnd) -> Gauge {
        switch frontEnd {
        case .resp: metrics.respConnections
        case .http: metrics.httpConnections
        }
    }
}
