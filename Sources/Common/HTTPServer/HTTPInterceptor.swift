// SPDX-License-Identifier: Apache-2.0
package import NIOCore

/// A second protocol on an HTTP port. Its handler takes the requests that it recognises, and passes on the others.
package protocol HTTPInterceptor: Sendable {
    /// The handler calls `loggedIn` when a request has proved a token.
    func handler(for connection: AcceptedConnection, loggedIn: @escaping () -> Void) -> any ChannelHandler
}
