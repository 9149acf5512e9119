// SPDX-License-Identifier: Apache-2.0
import Logging
import SynclineHTTPFrontEnd
import SynclinePorts
import SynclineSettings

/// Tells the readiness check, the service manager and the log what an empty node waits for.
struct WaitingNotice {
    private static let repetition = Duration.seconds(10)

    let httpPort: HTTPPort?
    private let log: Logger
    /// A command gives up at this time. A node waits for ever.
    private let deadline: ContinuousClock.Instant?
    private var last: (what: String, time: ContinuousClock.Instant)?

    init(httpPort: HTTPPort?, log: Logger, patience: Duration? = nil) {
        (self.httpPort, self.log, deadline) = (httpPort, log, patience.map { ContinuousClock.now + $0 })
    }

    /// `what` completes "the node waits for". `details` are for the log alone.
    mutating func waits(for what: String, details: [String] = []) throws(NodeStartError) {
        httpPort?.tells("waits for \(what)")
        // A start that waited for another machine would block whoever starts the machines one after the other.
        if httpPort != nil { ServiceNotifier.shared?.running("The node is waiting for \(what).") }
        let reason = details.joined(separator: "; ")
        if let deadline, deadline <= .now {
            throw NodeStartError(description: "it has waited in vain for \(what).\(reason.isEmpty ? "" : " ")\(reason)")
        }
        if let last, last.what == what, last.time.duration(to: .now) < Self.repetition { return }
        last = (what, .now)
        log.notice("this node is waiting for \(what)", metadata: reason.isEmpty ? [:] : ["reason": "\(reason)"])
    }
}
