// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import Synchronization
import SynclineCatalogue
import SynclineHTTPServer
import SynclineLoopSupport
import SynclineServices

/// Each connection has a task that answers, one by one, the requests that `HTTPDirectHandler` passes on.
struct HTTPConnection: Sendable {
    private typealias Parts = NIOAsyncChannelInboundStream<HTTPServerRequestPart>.AsyncIterator

    private enum Outcome {
        case reply(HTTPReply)
        case events(EventStream)
    }

    /// A number that tells nodes apart without giving their names to a client that has no token.
    private static let processMark = UInt32.random(in: .min ... .max)

    let stream: HTTPService.Stream
    let httpPort: HTTPPort
    let admission: HTTPAdmission
    let signal: DisconnectSignal

    /// Returns when the connection has closed. An error means that the client is gone, so there is nobody to tell.
    func serve() async {
        try? await stream.executeThenClose { inbound, outbound in
            var parts = inbound.makeAsyncIterator()
            do {
                while let part = try await parts.next() {
                    // Other parts are the unread body of a request that was refused.
                    guard case .head(let head) = part else { continue }
                    switch await respond(to: head, &parts) {
                    case .reply(let reply):
                        try await outbound.write(contentsOf: reply.stamped(trace: head.trace).parts(for: head))
                    case .events(let events):
                        let isHead = head.method == .HEAD
                        var opening = HTTPReply(200, "text/event-stream", nil)
                        // nginx would otherwise keep the events until its buffer is full.
                        opening.set(("X-Accel-Buffering", "no"))
                        try await outbound.write(.head(opening.stamped(trace: head.trace).head))
                        if !isHead { try await events.run { try await outbound.write(.body(.byteBuffer($0))) } }
                        try await outbound.write(.end(nil))
                    }
                }
            } catch is HTTPParserError {
                // The malformed body belongs to a request that has already been answered.
            }
            // `HTTPExchangeHandler` closes the connection once the last answer has left.
            try await stream.channel.closeFuture.get()
        }
    }

    private func respond(to head: HTTPRequestHead, _ parts: inout Parts) async -> Outcome {
        // A command that looks for one node behind a balancer meets this all the time, so it counts as no error.
        if let wanted = head["syncline-node"], wanted != httpPort.nodeName {
            let text = "another node answers here (process \(Self.processMark)); nothing was done"
            return .reply(Problem(.otherNode, text).reply)
        }
        return switch httpPort.stage.withLock(\.self) {
        case .starting(let check): .reply(httpPort.reply(to: head, waitingFor: check))
        case .open(let table): await respond(to: head, &parts, from: table)
        }
    }

    private func respond(to head: HTTPRequestHead, _ parts: inout Parts, from table: HTTPRouteTable) async -> Outcome {
        let services = table.services
        var (family, group) = (CommandFamily.cluster, RouteGroup.other)
        // The time starts with the last byte, so a slow upload or the delay after a wrong token is not the node's.
        var took = TimeAmount.zero
        var request: ServiceRequest?
        defer {
            services.observer.routeAnswered(group)
            if request?.mayWait == true {
                services.observer.waitFinished(family, frontEnd: .http)
            } else {
                services.observer.commandFinished(family, frontEnd: .http, seconds: Double(took.nanoseconds) / 1e9)
            }
        }
        let (path, query) = head.target
        do throws(Problem) {
            switch HTTPRouteTable.find(head.method.rawValue, path: path) {
            case .problem(let problem): throw problem
            case .route(let route, let parameters):
                (family, group) = (route.family, route.group)
                let accessContext = try await admission.admit(head, route, services.authenticator)
                let call = services.call(route.name, by: accessContext, trace: head.trace)
                call.accessContext.charge(route, operations: 1)
                let limit = route.size.limit(services.configuration)
                // It is held until the answer is ready: until then the body, or what became of it, is in memory.
                let budget = try budget(for: head, upTo: limit, services)
                defer { withExtendedLifetime(budget) {} }
                if head.headers.contains(name: "expect") {
                    stream.channel.triggerUserOutboundEvent(HTTPExchangeHandler.BodyEvent.wanted, promise: nil)
                }
                let body = try await body(&parts, upTo: limit)
                call.accessContext.charge(route, bytes: body.readableBytes)
                let began = NIODeadline.now()
                defer {
                    took = .now() - began
                    call.note(request, route, took: took)
                }
                let answer = try await table.run(
                    route,
                    call,
                    parameters: parameters,
                    body: try HTTPBody(body, of: route, contentType: head["content-type"]),
                    query: query,
                    preconditions: head.preconditions,
                    signal: { signal },
                    asking: { request = $0 }
                )
                let outcome = try outcome(of: answer, call)
                guard case .reply(let whole) = outcome else { return outcome }
                let reply = whole.part(for: head) ?? Problem.badRange(of: whole.body.readableBytes)
                call.accessContext.charge(route, bytes: reply.body.readableBytes)
                return .reply(reply)
            }
        } catch {
            services.observer.errorReplied(.http, code: error.code)
            return .reply(error.reply)
        }
    }

    /// Takes the request's share of the budget. A body of ordinary size needs none.
    private func budget(
        for head: HTTPRequestHead,
        upTo limit: Int,
        _ services: HTTPServices
    ) throws(Problem) -> Budget.Part? {
        let length = head["content-length"].map { Int($0) ?? .max }
        if let length, length > limit { throw .tooLarge(limit) }
        // A body in chunks does not say how long it is.
        let bytes = length ?? (head.headers.contains(name: "transfer-encoding") ? limit : 0)
        guard bytes > services.configuration.bodyBytes else { return nil }
        let budget = services.configuration.budget
        if let share = budget.take(length ?? min(bytes, budget.limit)) { return share }
        // The body has not been read.
        var problem = Problem(budget.shortfall(of: length ?? 0))
        problem.closesConnection = true
        throw problem
    }

    private func body(_ parts: inout Parts, upTo limit: Int) async throws(Problem) -> ByteBuffer {
        var body = ByteBuffer()
        while let part = try? await parts.next() {
            guard case .body(let bytes) = part else { return body }
            guard body.readableBytes + bytes.readableBytes <= limit else { throw .tooLarge(limit) }
            body.writeImmutableBuffer(bytes)
        }
        var problem = Problem(.badRequest, "the body did not arrive whole")
        problem.closesConnection = true
        throw problem
    }

    private func outcome(of answer: HTTPAnswer, _ call: HTTPCall) throws(Problem) -> Outcome {
        guard case .events(let namespace, let names) = answer else {
            return .reply(answer.reply ?? Problem.unanswered.reply)
        }
        let events = EventStream(
            call: call,
            namespace: namespace,
            names: names,
            places: try call.takePlaces(),
            signal: signal,
            disconnect: { stream.channel.close(promise: nil) }
        )
        return .events(events)
    }
}
