// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import NIOHTTP1

// What all front ends on the HTTP port ask about a sender.
extension AccessContext {
    /// Held RESP commands keep a busy rate bucket slightly in debt at all times, which must not shut HTTP out.
    private static let toleratedDebt = TimeAmount.milliseconds(250)

    /// Makes the context of a sender that has not logged in, and that may be behind trusted proxies.
    package init(_ authenticator: Authenticator, of head: HTTPRequestHead, from address: SocketAddress?) {
        let client = ClientAddress(address).behind(
            authenticator.proxies,
            clients: head.headers["x-forwarded-for"].joined(separator: ","),
            scheme: head.headers[canonicalForm: "x-forwarded-proto"].first.map(String.init)
        )
        self.init(authenticator, for: client)
    }

    /// The time until the caller's rate allows another request.
    package var debt: TimeAmount { bucket.map { max(.zero, $0.charge(at: .now()) - Self.toleratedDebt) } ?? .zero }

    package func requireRate() throws(Problem) {
        let debt = debt
        guard debt > .zero else { return }
        authenticator.count(.throttled, 1)
        var problem = Problem(
            .rateLimited,
            "the caller is over its rate at this node; nothing was done, try again later"
        )
        problem.retryAfterSeconds = Int((debt.nanoseconds + 999_999_999) / 1_000_000_000)
        throw problem
    }
}
