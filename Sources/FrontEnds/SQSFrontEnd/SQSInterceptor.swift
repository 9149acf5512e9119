// SPDX-License-Identifier: Apache-2.0
package import NIOCore
import Synchronization
package import SynclineHTTPServer

/// SQS on the HTTP port. It refuses requests until it is opened, because the port listens while the node starts.
package final class SQSInterceptor: HTTPInterceptor {
    private let services = Mutex<SQSServices?>(nil)
    private let reason = Mutex<@Sendable () -> String?>({ nil })

    package init() {}

    /// `reason` says what the node is doing while it starts, such as `reads its data`.
    package func explainStart(_ reason: @escaping @Sendable () -> String?) { self.reason.withLock { $0 = reason } }

    package func open(_ opened: SQSServices) { services.withLock { $0 = opened } }

    package func handler(for connection: AcceptedConnection, loggedIn: @escaping () -> Void) -> any ChannelHandler {
        SQSHandler(
            connection,
            services: { self.services.withLock { $0 } },
            startReason: { self.reason.withLock { $0() } },
            loggedIn: loggedIn
        )
    }
}
