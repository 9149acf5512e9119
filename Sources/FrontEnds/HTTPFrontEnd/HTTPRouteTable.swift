// SPDX-License-Identifier: Apache-2.0
import SynclineCatalogue
import SynclineFormats
import SynclineLockCore
import SynclineLoopSupport
import SynclineQueueCore
import SynclineReplica
import SynclineServices

/// Finds and runs the route of a request.
struct HTTPRouteTable: Sendable {
    static let routes: [HTTPRoute] = Catalogue.sections.flatMap { part in
        part.operations.compactMap { HTTPRoute($0, part.family) }
    }

    /// Routes are grouped by the second part of their paths, which is never a parameter, or under "" if they have none.
    private static let places = Dictionary(grouping: routes) { route in
        let parts = route.path.split(separator: "/")
        return parts.count > 1 ? String(parts[1]) : ""
    }

    private static let badPath = Problem(.badRequest, "the path is not percent-encoded UTF-8")
    /// Without its empty part, the path would name something else.
    private static let emptyPart = Problem(
        .badRequest,
        "the path has an empty part; a name or key has at least one byte, and a slash in one is written %2F"
    )

    /// HAProxy checks with OPTIONS unless it is told otherwise, and asks for `/` unless it is given a path.
    private static let checks: [Substring: Substring] = [
        "/": "/readyz", "/readyz": "/readyz", "/livez": "/livez", "/health": "/health",
    ]

    let services: HTTPServices

    enum Found: Sendable {
        case route(HTTPRoute, parameters: [[UInt8]])
        case problem(Problem)
    }

    /// `path` is still percent-encoded.
    static func find(_ method: String, path: Substring) -> Found {
        if method == "OPTIONS", let check = checks[path] { return find("GET", path: check) }
        // Some tools append a route to the OpenAPI document's server `.` without resolving it.
        let path = path.utf8.starts(with: "/./".utf8) ? Substring(path.utf8.dropFirst(2)) : path
        guard var parts = parts(of: path) else { return .problem(badPath) }
        // A slash at the end is forgiven, but not where keys stand: it may be meant as a part of one.
        if parts.last?.isEmpty == true, parts.count < 3 || parts[1] != Array("cache".utf8) { parts.removeLast() }
        guard !parts.contains(where: { $0.isEmpty }) else { return .problem(emptyPart) }
        var allowed: [String] = []
        for route in places[parts.count > 1 ? String(decoding: parts[1], as: UTF8.self) : ""] ?? [] {
            guard let parameters = route.match(parts) else { continue }
            if route.method.rawValue == method || (method == "HEAD" && route.method == .get) {
                let isValid =
                    route.family == .cache || parameters.allSatisfy { String(validating: $0, as: UTF8.self) != nil }
                return isValid ? .route(route, parameters: parameters) : .problem(badPath)
            }
            allowed.append(route.method.rawValue)
        }
        guard !allowed.isEmpty else { return findDecoded(method, path, parts) }
        if allowed.contains("GET") { allowed.append("HEAD") }
        let others = allowed.joined(separator: " or ")
        var problem = Problem(.methodNotAllowed, "\(method) is not possible here; use \(others)")
        problem.allow = allowed
        return .problem(problem)
    }

    /// Returns what stands between the slashes, or nil if an escape is malformed.
    private static func parts(of path: Substring) -> [[UInt8]]? {
        var path = path
        return path.withUTF8 { bytes in
            var parts: [[UInt8]] = []
            parts.reserveCapacity(4)
            var start = bytes.first == UInt8(ascii: "/") ? 1 : 0
            for end in start...bytes.count where end == bytes.count || bytes[end] == UInt8(ascii: "/") {
                guard let part = PercentEncoding.bytes(inPath: .init(rebasing: bytes[start..<end])) else { return nil }
                parts.append(part)
                start = end + 1
            }
            return parts
        }
    }

    /// A proxy may have decoded a slash in a name. It also merges slashes and resolves dots, so only the one slash that
    /// the node itself puts into a session's id is taken back. Any other guess could lead to another name.
    private static func findDecoded(_ method: String, _ path: Substring, _ parts: [[UInt8]]) -> Found {
        // The path is split by bytes, as `parts` is. A slash and a combining mark would be one character.
        let words = path.utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
        let place = parts.prefix(2).map { String(decoding: $0, as: UTF8.self) }
        if place == ["v1", "sessions"], parts.count == 4 || parts.count == 5 && words.last == "renew",
            !parts[2].contains(UInt8(ascii: "/"))
        {
            let joined = ["/v1/sessions", words[2] + "%2F" + words[3]] + words.dropFirst(4)
            return find(method, path: joined.joined(separator: "/")[...])
        }
        let hint = "if a proxy has decoded a slash in a name, give the name in the query, as in /v1/cache/_?key=a%2Fb"
        let text = "there is no '\(path.prefix(256))'; GET /routes lists what there is"
        guard parts.count > 3 else { return .problem(.notFound(text)) }
        // A client would take the status 404 for a missing key.
        return .problem(Problem(place == ["v1", "cache"] ? .badRequest : .notFound, "\(text); \(hint)"))
    }

    /// Runs a route. `signal` is asked for only when the request may wait for others, and `asking` is told what
    /// is asked of the cluster.
    func run(
        _ route: HTTPRoute,
        _ call: HTTPCall,
        parameters: [[UInt8]],
        body: HTTPBody,
        query: Substring,
        preconditions: Preconditions = Preconditions(),
        signal: @Sendable () async -> DisconnectSignal?,
        asking: (ServiceRequest) -> Void = { _ in }
    ) async throws(Problem) -> HTTPAnswer {
        let given = try arguments(route, parameters, body, query, preconditions)
        if let serve = route.operation.serve {
            do { return try await call.serve { try await serve(given, $0) } } catch { throw error.problem }
        }
        let request = try route.request(given).carrying(call.trace)
        asking(request)
        return try route.answer(await perform(request, call, signal), given)
    }

    func arguments(
        _ route: HTTPRoute,
        _ parameters: [[UInt8]],
        _ body: HTTPBody,
        _ query: Substring,
        _ preconditions: Preconditions
    ) throws(Problem) -> Arguments {
        if let refusal = services.configuration.filter.refusal(route.service) { throw refusal }
        var given = Arguments(.http, defaultTTL: services.configuration.sessionTTL)
        try preconditions.check(isAboutValue: route.takesTags, isRead: route.method == .get)
        given.preconditions = preconditions
        do { try route.read(parameters, body, query, into: &given) } catch { throw Problem(error) }
        return given
    }

    private func perform(
        _ operation: ServiceRequest,
        _ call: HTTPCall,
        _ signal: @Sendable () async -> DisconnectSignal?
    ) async throws(Problem) -> ServiceResult {
        let mayWait: Bool
        switch operation {
        case .lock(let request) where request.mayWait: mayWait = true
        case .take: mayWait = operation.mayWait
        case .queue(.receive(let receive)): mayWait = receive.waitMilliseconds > 0
        default: return await call.cluster.perform(operation)
        }
        let places = mayWait ? try call.takePlaces() : []
        defer { withExtendedLifetime(places) {} }
        let signal = await signal()
        let outcome = await call.cluster.perform(operation, until: signal)
        if case .taken(_, let session) = outcome, signal?.isFired == true {
            _ = await call.cluster.perform(.lock(.lock(.closeSession(session))))
            return .lock(.lock(.refused(.cancelled)))
        }
        return await withCheckedContinuation { continuation in
            keep(outcome, of: operation, call, signal) { continuation.resume(returning: $0) }
        }
    }

    /// Gives messages back whose client went while they were on their way: nobody will settle them. `completion` is
    /// called once, at once or on one of the node's loops.
    func keep(
        _ outcome: ServiceResult,
        of operation: ServiceRequest,
        _ call: HTTPCall,
        _ signal: DisconnectSignal?,
        completion: @escaping @Sendable (ServiceResult) -> Void
    ) {
        guard case .queue(.receive(let receive)) = operation, case .queue(.received(let messages)) = outcome,
            signal?.isFired == true
        else { return completion(outcome) }
        let cancelled = ServiceResult.queue(.failed(.queue(QueueAnswer(.refused(.cancelled)))))
        guard !messages.isEmpty else { return completion(cancelled) }
        call.cluster.giveBack(messages.map(\.delivery.receipt), of: receive.queue) { completion(cancelled) }
    }
}
