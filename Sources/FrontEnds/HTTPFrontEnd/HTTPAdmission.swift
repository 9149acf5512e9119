// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import Synchronization
import SynclineAccessCore
import SynclineCatalogue
import SynclineHTTPServer
import SynclineLoopSupport
import SynclineSecrets
import SynclineServices

/// The check that decides from the head of each request of one connection who asks, and whether the body is read at
/// all.
final class HTTPAdmission: Sendable {
    private let address: SocketAddress?
    private let loop: any EventLoop
    /// A connection holds these until one of its requests brings a valid token.
    private let seat = Mutex<(places: [Budget.Part], deadline: Scheduled<Void>?)>(([], nil))

    /// `services` is nil while the node starts.
    init(_ channel: any Channel, _ services: HTTPServices?) {
        (address, loop) = (channel.remoteAddress, channel.eventLoop)
        guard let services, services.authenticator.mode == .required else { return }
        let places = services.authenticator.seat(for: ClientAddress(address), among: services.anonymousSeats)
        let deadline =
            places.isEmpty ? loop.scheduleTask(in: AnonymousClients.shortPatience) { channel.close(promise: nil) } : nil
        seat.withLock { $0 = (places, deadline) }
    }

    /// Returns nil, and does nothing, unless the request is admitted without any doubt.
    func glance(at head: HTTPRequestHead, _ route: HTTPRoute, _ authenticator: Authenticator) -> AccessContext? {
        guard !head.isCrossSite, let accessContext = try? identify(head, authenticator),
            accessContext.login.kind != .nobody,
            route.operation.isFree || accessContext.debt == .zero
        else { return nil }
        return accessContext
    }

    func admit(_ head: HTTPRequestHead, _ route: HTTPRoute, _ authenticator: Authenticator) async throws(Problem)
        -> AccessContext
    {
        guard !head.isCrossSite else {
            let next = "nothing was done, serve the page from this host or let it send X-Requested-With: syncline"
            throw Problem(.crossSite, "a web page of another site may not change anything here; \(next)")
        }
        if let token = head.bearerToken, (try? identify(head, authenticator)) == nil {
            // A health check with an outdated token must not get a healthy node restarted.
            if route.operation.isOpen, route.operation.isFree { return anonymous(head, authenticator) }
            try? await authenticator.reconsider(token, as: nil, from: anonymous(head, authenticator).address, on: loop)
                .get()
        }
        let accessContext: AccessContext
        do throws(Problem) {
            accessContext = try identify(head, authenticator)
            if !route.operation.isOpen, route.isLocal || accessContext.login.kind == .nobody {
                try accessContext.require(route.isLocal ? route.operation.permissions ?? [.all] : [], for: route.name)
            }
        } catch {
            var problem = error
            problem.closesConnection = head.hasBody
            throw problem
        }
        if !route.operation.isFree { try accessContext.requireRate() }
        return accessContext
    }

    /// Frees the seat, because the connection has proved a token.
    func loggedIn() { seat.withLock { exchange(&$0, with: ([], nil)) }.deadline?.cancel() }

    private func anonymous(_ head: HTTPRequestHead, _ authenticator: Authenticator) -> AccessContext {
        AccessContext(authenticator, of: head, from: address)
    }

    private func identify(_ head: HTTPRequestHead, _ authenticator: Authenticator) throws(Problem) -> AccessContext {
        var accessContext = anonymous(head, authenticator)
        guard authenticator.mode != .off, let token = head.bearerToken else { return accessContext }
        accessContext.login = try authenticator.login(token, as: nil)
        loggedIn()
        return accessContext
    }
}

extension AccessContext {
    func charge(_ route: HTTPRoute, operations: Int = 0, bytes: Int = 0) {
        if !route.operation.isFree { bucket?.charge(operations: operations, bytes: bytes, at: .now()) }
    }
}

extension HTTPRequestHead {
    fileprivate var hasBody: Bool {
        headers.contains(name: "transfer-encoding") || self["content-length"] ?? "0" != "0"
    }
}
