// SPDX-License-Identifier: Apache-2.0

/// The front end a client came through.
package enum FrontEnd: String, Sendable, CaseIterable {
    case resp
    case http
}

/// What a command is about; the label its figures are kept under.
package enum CommandFamily: Int, Sendable, CaseIterable {
    case connection
    case session
    case lock
    case semaphore
    case election
    case queue
    case cache
    case cluster
}

/// HTTP requests are counted by these groups, because paths contain users' names.
package enum RouteGroup: Int, Sendable, CaseIterable {
    case sessions, locks, queues, cache, cluster, health, metrics, other

    package init(_ family: CommandFamily, path: String) {
        self =
            switch family {
            case .session: .sessions
            case .lock, .semaphore, .election: .locks
            case .queue: .queues
            case .cache: .cache
            case _ where path.hasPrefix("/metrics"): .metrics
            case _ where ["/livez", "/readyz", "/health"].contains(path): .health
            case .cluster, .connection: .cluster
            }
    }
}

/// Told what happens at the front ends, for metrics. Called from any event loop; must not block.
package protocol FrontEndObserver: Sendable {
    func connectionOpened(_ frontEnd: FrontEnd)
    func connectionClosed(_ frontEnd: FrontEnd)
    /// A connection found no place, because the limit was reached.
    func connectionRefused()
    /// A command was answered, well or badly, `seconds` after it had arrived.
    func commandFinished(_ family: CommandFamily, frontEnd: FrontEnd, seconds: Double)
    /// The same of several commands that were answered together, each `seconds` after it had arrived.
    func commandsFinished(_ family: CommandFamily, count: Int, frontEnd: FrontEnd, seconds: Double)
    /// A command that was allowed to wait for others was answered. Its time says nothing about the node.
    func waitFinished(_ family: CommandFamily, frontEnd: FrontEnd)
    func routeAnswered(_ group: RouteGroup)
    /// An error went out: its first word (`DEADLOCK`, `ERR`) or its HTTP problem code (`deadlock`).
    func errorReplied(_ frontEnd: FrontEnd, code: String)
}

extension FrontEndObserver {
    package func connectionRefused() {}

    package func routeAnswered(_ group: RouteGroup) {}

    package func waitFinished(_ family: CommandFamily, frontEnd: FrontEnd) {
        commandFinished(family, frontEnd: frontEnd, seconds: 0)
    }

    package func commandsFinished(_ family: CommandFamily, count: Int, frontEnd: FrontEnd, seconds: Double) {
        for _ in 0..<count { commandFinished(family, frontEnd: frontEnd, seconds: seconds) }
    }
}

/// Keeps no figures.
package struct SilentObserver: FrontEndObserver {
    package init() {}
    package func connectionOpened(_ frontEnd: FrontEnd) {}
    package func connectionClosed(_ frontEnd: FrontEnd) {}
    package func commandFinished(_ family: CommandFamily, frontEnd: FrontEnd, seconds: Double) {}
    package func commandsFinished(_ family: CommandFamily, count: Int, frontEnd: FrontEnd, seconds: Double) {}
    package func errorReplied(_ frontEnd: FrontEnd, code: String) {}
}
