// SPDX-License-Identifier: Apache-2.0
import HTTPTypes
import LockCore
import Primitives
import QueueCore
import Replica

/// Finds and runs the route of a request.
struct HTTPRouteTable: Sendable {
    static let routes = LockRoutes.all + QueueRoutes.all + CacheRoutes.all + NodeRoutes.all

    /// By the second part of their paths, which is no parameter; under "" those that have none.
    private static let places = Dictionary(grouping: routes) { route in
        let parts = route.path.split(separator: "/")
        return parts.count > 1 ? String(parts[1]) : ""
    }

    let services: HTTPServices

    enum Found: Sendable {
        case route(HTTPRoute, parameters: [[UInt8]])
        case problem(Problem)
    }

    /// What a request's target names: the path and, behind a question mark, the query, both percent-encoded.
    static func split(_ target: String) -> (path: Substring, query: Substring) {
        guard let mark = target.utf8.firstIndex(of: UInt8(ascii: "?")) else { return (target[...], "") }
        let rest = target[target.utf8.index(after: mark)...]
        let end = rest.utf8.firstIndex(of: UInt8(ascii: "#")) ?? rest.endIndex
        return (target[..<mark], rest[..<end])
    }

    /// `path` as it arrived.
    static func find(_ method: String, path: Substring) -> Found {
        var parts: [[UInt8]] = []
        parts.reserveCapacity(4)
        let names = path.utf8.first == UInt8(ascii: "/") ? path.utf8.dropFirst() : path.utf8[...]
        for part in names.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false) {
            guard let bytes = PercentEncoding.bytes(part) else { return .problem(.badPath) }
            parts.append(bytes)
        }
        // A slash at the end is forgiven, but not where keys stand: it may be meant as a part of one.
        if parts.last?.isEmpty == true, parts.count < 3 || parts[1] != Array("cache".utf8) { parts.removeLast() }
        guard !parts.contains(where: \.isEmpty) else { return .problem(.emptyPart) }
        var allowed: [String] = []
        for route in places[parts.count > 1 ? String(decoding: parts[1], as: UTF8.self) : ""] ?? [] {
            guard let parameters = route.match(parts) else { continue }
            if route.method.rawValue == method || (method == "HEAD" && route.method == .get) {
                let isText = parameters.allSatisfy { String(validating: $0, as: UTF8.self) != nil }
                return isText || route.isOfKeys ? .route(route, parameters: parameters) : .problem(.badPath)
            }
            allowed.append(route.method.rawValue)
        }
        guard !allowed.isEmpty else {
            return .problem(.notFound("there is no '\(path.prefix(256))'; GET / lists what there is"))
        }
        if allowed.contains("GET") { allowed.append("HEAD") }
        var problem = Problem(
            405,
            "method_not_allowed",
            "Method not allowed",
            "\(method) is not possible here; use \(allowed.joined(separator: " or "))"
        )
        problem.allow = allowed
        return .problem(problem)
    }

    /// Query parameters as fields; those that are no texts by nature are read as JSON.
    static func query(_ text: Substring, allowed: [Field]) throws(BadRequest) -> JSONFields {
        var members: [JSONValue.Member] = []
        for pair in text.split(separator: "&", maxSplits: 32) {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard let name = PercentEncoding.decode(parts[0], plusIsBlank: true),
                let value = PercentEncoding.decode(parts.count > 1 ? parts[1] : "", plusIsBlank: true)
            else { throw .malformedJSON("the query is not percent-encoded UTF-8") }
            guard !members.contains(where: { $0.name == name }) else {
                throw .wrongType(String(name.prefix(64)), expected: "given once")
            }
            let isText = allowed.first { $0.json == name }?.isTextInQuery ?? true
            members.append(.init(name, isText ? .string(value) : Self.json(value)))
        }
        return try JSONFields(.object(members), allowed: allowed)
    }

    /// What is no JSON stays a text, so that the complaint about its type names the field.
    private static func json(_ text: String) -> JSONValue {
        do throws(JSONError) { return try JSONParser.parse(text) } catch { return .string(text) }
    }

    /// Runs a route. `signal` is asked for only when the request may wait for others.
    func run(
        _ route: HTTPRoute,
        parameters: [[UInt8]],
        body: HTTPBody,
        query: Substring,
        headers: HTTPFields = [:],
        signal: @Sendable () async -> DisconnectSignal?
    ) async throws(Problem) -> HTTPAnswer {
        let call = try call(route, parameters, body, query, headers)
        if case .local(let handler) = route.action { return try await handler(call) }
        let operation = try operation(of: route, call)
        return try answer(to: operation, await perform(operation, signal), of: route, call)
    }

    func call(
        _ route: HTTPRoute,
        _ parameters: [[UInt8]],
        _ body: HTTPBody,
        _ query: Substring,
        _ headers: HTTPFields
    ) throws(Problem) -> HTTPCall {
        var call = HTTPCall(
            parameters: parameters.map { String(decoding: $0, as: UTF8.self) },
            key: parameters.first ?? [],
            headers: headers,
            body: .none,
            query: .none,
            services: services
        )
        try checked { () throws(BadRequest) in
            switch body {
            case .json(let value):
                call.body = try JSONFields(value, allowed: route.body)
                call.query = try Self.query(query, allowed: route.query)
            case .raw(let bytes):
                call.query = try Self.query(query, allowed: route.raw)
                call.raw = bytes
            }
        }
        return call
    }

    /// What a route that is not local asks of the cluster.
    func operation(of route: HTTPRoute, _ call: HTTPCall) throws(Problem) -> HTTPOperation {
        switch route.action {
        case .cluster(let build, _): return .cluster(try checked { () throws(BadRequest) in try build(call) })
        case .queue(let build, _): return .queue(try checked { () throws(BadRequest) in try build(call) })
        case .cache(let build, _): return .cache(try build(call))
        case .local: invariantFailure("'\(route.path)' asks nothing of the cluster")
        }
    }

    /// How the route shows what became of its operation.
    func answer(
        to operation: HTTPOperation,
        _ outcome: HTTPOutcome,
        of route: HTTPRoute,
        _ call: HTTPCall
    ) throws(Problem) -> HTTPAnswer {
        let shown: HTTPAnswer?
        switch (route.action, outcome) {
        case (.cluster(_, let present), .cluster(let response)):
            if let problem = Problem(response) { throw problem }
            guard case .lock(let answer) = response, case .cluster(let request) = operation,
                let shown = present(answer, request)
            else { throw .notFound("there is no such \(route.family.rawValue)") }
            return shown
        case (.queue(_, let present), .queue(let result)):
            if case .failed(let response) = result { throw Problem(response) ?? .unanswered }
            shown = try present(result, call)
        case (.cache(_, let present), .cache(let result)):
            if case .failed(let refusal) = result { throw Problem(cache: refusal) }
            shown = try present(result, call)
        default: shown = nil
        }
        guard let shown else { throw .unanswered }
        return shown
    }

    private func perform(
        _ operation: HTTPOperation,
        _ signal: @Sendable () async -> DisconnectSignal?
    ) async throws(Problem) -> HTTPOutcome {
        let requests = services.requests
        switch operation {
        case .cluster(let request):
            guard request.mayWait else { return .cluster(await requests.submit(request)) }
            let place = try services.longRequests.take()
            defer { withExtendedLifetime(place) {} }
            return .cluster(await requests.submit(request, until: await signal()))
        case .queue(.receive(let receive)):
            let place = receive.waitMilliseconds > 0 ? try services.longRequests.take() : nil
            defer { withExtendedLifetime(place) {} }
            let signal = await signal()
            let outcome = HTTPOutcome.queue(await requests.perform(.receive(receive), until: signal))
            return await withCheckedContinuation { continuation in
                keep(outcome, of: operation, signal) { continuation.resume(returning: $0) }
            }
        case .queue(let operation): return .queue(await requests.perform(operation))
        case .cache(let request): return .cache(await requests.perform(request))
        }
    }

    /// Gives messages back whose client went while they were on their way: nobody will settle them. `completion` is
    /// called once, at once or on one of the node's loops.
    func keep(
        _ outcome: HTTPOutcome,
        of operation: HTTPOperation,
        _ signal: DisconnectSignal?,
        completion: @escaping @Sendable (HTTPOutcome) -> Void
    ) {
        guard case .queue(.receive(let receive)) = operation, case .queue(.received(let messages)) = outcome,
            signal?.isFired == true
        else { return completion(outcome) }
        let cancelled = HTTPOutcome.queue(.failed(.queue(QueueAnswer(.refused(.cancelled)))))
        guard !messages.isEmpty else { return completion(cancelled) }
        let receipts = messages.map(\.delivery.receipt)
        let settle = Settle(queue: receive.queue, receipts: receipts, settlement: .giveBack(delayMilliseconds: 0))
        services.requests.begin(.queue(.settle(settle))) { _ in completion(cancelled) }
    }
}
