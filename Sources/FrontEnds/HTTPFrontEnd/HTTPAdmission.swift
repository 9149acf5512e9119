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
            accessContext.debt(at: route) == .zero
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
        let debt = accessContext.debt(at: route)
        guard debt > .zero else { return accessContext }
        authenticator.count(.throttled, 1)
        var problem = Problem(
            .rateLimited,
            "the caller is over its rate at this node; nothing was done, try again later"
        )
        problem.retryAfterSeconds = Int((debt.nanoseconds + 999_999_999) / 1_000_000_000)
        throw problem
    }

    private func anonymous(_ head: HTTPRequestHead, _ authenticator: Authenticator) -> AccessContext {
        let client = ClientAddress(address).behind(
            authenticator.proxies,
            clients: head["x-forwarded-for"],
            scheme: head["x-forwarded-proto"]
        )
        return AccessContext(authenticator, for: client)
    }

    private func identify(_ head: HTTPRequestHead, _ authenticator: Authenticator) throws(Problem) -> AccessContext {
        var accessContext = anonymous(head, authenticator)
        guard authenticator.mode != .off, let token = head.bearerToken else { return accessContext }
        accessContext.login = try authenticator.login(token, as: nil)
        seat.withLock { exchange(&$0, with: ([], nil)) }.deadline?.cancel()
        return accessContext
    }
}

extension AccessContext {
    /// Held RESP commands keep a busy rate bucket slightly in debt at all times, which must not shut HTTP out.
    private static let toleratedDebt = TimeAmount.milliseconds(250)

    fileprivate func debt(at route: HTTPRoute) -> TimeAmount {
        guard !route.operation.isFree, let bucket else { return .zero }
        return max(.zero, bucket.charge(at: .now()) - Self.toleratedDebt)
    }

    func charge(_ route: HTTPRoute, operations: Int = 0, bytes: Int = 0) {
        if !route.operation.isFree { bucket?.charge(operations: operations, bytes: bytes, at: .now()) }
    }
}

extension HTTPRequestHead {
    /// Other schemes are meant for a proxy. There are no cookies, so a foreign page cannot borrow a login.
    fileprivate var bearerToken: [UInt8]? {
        guard let value = self["authorization"], value.prefix(7).lowercased() == "bearer " else { return nil }
        return Array(value.utf8.dropFirst(7).drop { $0 == UInt8(ascii: " ") })
    }

    fileprivate var hasBody: Bool {
        headers.contains(name: "transfer-encoding") || self["content-length"] ?? "0" != "0"
    }

    /// A browser sends a simple POST for any page without asking first, but it names the page's origin.
    var isCrossSite: Bool {
        guard method != .GET, method != .HEAD, headers.contains(name: "origin"), let origin = self["origin"] else {
            return false
        }
        // A proxy may have replaced Host. No page can forge the first of these fields, and a foreign page could add the
        // second only with a consent that the node never gives.
        if self["sec-fetch-site"] == "same-origin" || self["x-requested-with"] == "syncline" { return false }
        // Sandboxed pages and local files have the origin `null`.
        guard let scheme = origin.firstRange(of: "://") else { return true }
        let host = Self.host(of: origin[scheme.upperBound...])
        let isLoopback =
            host == "localhost" || host == "::1"
            || host.hasPrefix("127.") && (try? SocketAddress(ipAddress: host, port: 0)) != nil
        return !isLoopback && host != self["host"].map { Self.host(of: $0[...]) }
    }

    private static func host(of authority: Substring) -> String {
        (authority.first == "[" ? authority.dropFirst().prefix { $0 != "]" } : authority.prefix { $0 != ":" })
            .lowercased()
    }
}
