// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOEmbedded
import NIOHTTP1
import Synchronization
import SynclineCacheCore
import SynclineLockCore
import SynclineReplica
import Testing

@testable import SynclineFormats
@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclineHTTPServer
@testable import SynclineLoopSupport
@testable import SynclinePorts
@testable import SynclineServices

/// Short requests are answered where they arrive, and by the connection's task when they cannot be: nobody may notice.
extension HTTPTests {
    /// Method, target, fields and body of requests, the last of which ends the connection.
    private static let conversation = [
        ("PUT", "/v1/cache/a", "", "value"),
        ("PUT", "/v1/cache/%00%ff%2F?ttl_ms=5000", "Content-Type: application/json\r\n", "{"),
        ("GET", "/v1/cache/a", "", ""),
        ("GET", "/v1/cache/a?", "Connection: keep-alive\r\n", ""),
        ("GET", "/v1/cache/%00%FF%2f", "", ""),
        ("HEAD", "/v1/cache/a", "", ""),
        ("GET", "/v1/cache/a", "If-None-Match: \"7\"\r\nIf-None-Match: W/\"1\"\r\n", ""),
        ("GET", "/v1/cache/a", "if-match: \"2\"\r\n", ""),
        ("GET", "/v1/cache/none", "", ""),
        ("HEAD", "/v1/cache/none", "", ""),
        ("GET", "/v1/cache/a?ttl_ms=1", "", ""),
        ("PUT", "/v1/cache/a", "If-None-Match: *\r\n", "other"),
        ("PUT", "/v1/cache/a?durability=never", "", "other"),
        ("POST", "/v1/cache/n/increment", "", #"{"by": 5}"#),
        ("DELETE", "/v1/cache/a", "If-Match: \"1\"\r\n", ""),
        ("POST", "/v1/queues/q/messages", "Content-Type: application/json; charset=utf-8\r\n", #"{"body": "é"}"#),
        ("POST", "/v1/queues/q/messages?priority=3", "Content-Type: text/plain\r\n", "{"),
        ("POST", "/v1/queues/q/messages", "", "{"),
        ("POST", "/v1/queues/q/messages", "Content-Type: a/b\r\nContent-Type: c/d\r\n", ""),
        ("POST", "/v1/queues/q/receive", "", "{}"),
        ("POST", "/v1/queues/q/receive", "", ""),
        ("POST", "/v1/queues/q/ack", "", #"{"receipt": "none"}"#),
        ("POST", "/v1/sessions", "", #"{"id": "s", "ttl_ms": 2000}"#),
        ("POST", "/v1/locks/a%20b/acquire", "", #"{"session": "s", "mode": "shared"}"#),
        ("POST", "/v1/locks/taken/acquire", "", #"{"session": "s"}"#),
        ("POST", "/v1/locks/a/acquire", "", #"{"sesion": "s"}"#),
        ("POST", "/v1/locks/a/release/", "", #"{"session": "s"}"#),
        ("POST", "/v1/sessions/s/renew", "", ""),
        ("GET", "/v1/cache/n", "Connection: close\r\n", ""),
    ]

    /// Everything that a server of its own answers to the conversation, sent at once or request by request.
    private func answers(isDirect: Bool, atOnce: Bool) async throws -> String {
        let (queues, cache) = (HTTPQueueBackend(), try await HTTPCacheBackend())
        let ports = cache.ports
        try await ports.with {
            $0.answer = { queues.answer($0) ?? Self.answer($0) }
            $0.shardCount = 1
        }
        let requests = AsyncRequests(loops: [ports.loop], cache: cache.provider, port: ports.provider)
        let table = Self.table(requests)
        let httpPort = HTTPPort(
            configuration: HTTPConfiguration(port: 0),
            observer: SilentObserver(),
            logger: Self.logger
        )
        httpPort.stage.withLock { $0 = .open(table) }
        return try await withDoor(httpPort, group: ports.loop, answersDirectly: isDirect) { port in
            try await Self.converse(port, atOnce: atOnce)
        }
    }

    private static func table(_ requests: AsyncRequests) -> HTTPRouteTable {
        HTTPRouteTable(
            services: HTTPServices(
                configuration: HTTPConfiguration(port: 0),
                identity: ServerIdentity(nodeName: "node-0", version: "0.1.0"),
                requests: requests,
                administration: NodeRequests(FakeAdministration()),
                observer: SilentObserver(),
                metrics: { "" },
                longRequests: LongRequests(limit: 1)
            )
        )
    }

    private static func converse(_ port: Int, atOnce: Bool) async throws -> String {
        let requests = conversation.map { method, target, fields, body in
            "\(method) \(target) HTTP/1.1\r\nHost: x\r\n\(fields)Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
        }
        let connection = try await RawConnection(port: port)
        if atOnce {
            try await connection.send(requests.joined())
        } else {
            for (count, request) in requests.enumerated() {
                try await connection.until { statuses($0).count == count }
                try await connection.send(request)
            }
        }
        return try await connection.untilClosed()
    }

    @Test("a short request is answered with the very bytes that the task gives", arguments: [true, false])
    func directAnswers(atOnce: Bool) async throws {
        let direct = try await answers(isDirect: true, atOnce: atOnce)
        let other = try await answers(isDirect: false, atOnce: atOnce)
        #expect(Self.statuses(direct).count == Self.conversation.count)
        let (lines, others) = (Self.lines(direct), Self.lines(other))
        #expect(lines.count == others.count)
        for (line, other) in zip(lines, others) { #expect(line == other) }
    }

    private static func lines(_ text: String) -> [String] {
        text.split(separator: "\r\n", omittingEmptySubsequences: false).map(String.init).map { line in
            line.hasPrefix("Date: ") ? "Date: \(line.count)" : line.replacing(/"age_ms":\d+/, with: "\"age_ms\":0")
        }
    }

    @Test(
        "the date is written as HTTP wants it",
        arguments: [
            (0, "Thu, 01 Jan 1970 00:00:00 GMT"), (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"),
            (951_782_400, "Tue, 29 Feb 2000 00:00:00 GMT"), (4_107_542_399, "Sun, 28 Feb 2100 23:59:59 GMT"),
            (4_107_542_400, "Mon, 01 Mar 2100 00:00:00 GMT"),
        ]
    )
    func date(second: Int, text: String) { #expect(HTTPDate.text(second) == text) }

    /// The handlers of a connection without its bytes, and the cluster behind them.
    private static func channel(budget: RequestBudget = RequestBudget()) throws -> (EmbeddedChannel, FakePort) {
        let channel = EmbeddedChannel()
        let loop = channel.embeddedEventLoop
        let port = FakePort(eventLoop: loop) { answer($0) }
        let (requests, cache) = (NIOLoopBound(port, eventLoop: loop), NIOLoopBound(CacheModelPort(), eventLoop: loop))
        let table = table(AsyncRequests(loops: [loop], cache: { _ in cache.value }) { _ in requests.value })
        let exchanges = HTTPExchangeHandler(delegate: .silent, budget: budget)
        let connection = HTTPConnectionHandler(delegate: .silent, configuration: HTTPConfiguration())
        try channel.pipeline.syncOperations.addHandlers([
            exchanges, connection,
            HTTPDirectHandler(exchanges, connection, HTTPAdmission(channel, nil), table: { table }),
        ])
        return (channel, port)
    }

    @Test("a request with a large body waits for the commit window, and the one behind it for that request")
    func commitWindow() throws {
        let budget = RequestBudget()
        let (channel, port) = try Self.channel(budget: budget)
        port.answer = { _ in .lock(.released(left: 0)) }
        var ticket = budget.commits.take(8 << 20)
        let head = HTTPRequestHead(version: .http1_1, method: .POST, uri: "/v1/locks/a/release", headers: ["Host": "x"])
        for blanks in [CommitWindow.freeBytes, 0] {
            let body = ByteBuffer(string: #"{"session": "s"}"# + String(repeating: " ", count: blanks))
            for part in [HTTPServerRequestPart.head(head), .body(body), .end(nil)] { try channel.writeInbound(part) }
        }
        channel.embeddedEventLoop.run()
        #expect(ticket != nil && port.requests.isEmpty)
        ticket = nil
        channel.embeddedEventLoop.run()
        #expect(port.requests.count == 2)
    }

    @Test("requests that are refused at once do not nest, however many have come behind one that took its time")
    func manyRefusals() throws {
        let (channel, port) = try Self.channel()
        port.answer = { _ in nil }
        let body = ByteBuffer(string: #"{"session": "s"}"#)
        let acquire = HTTPRequestHead(
            version: .http1_1,
            method: .POST,
            uri: "/v1/locks/a/acquire",
            headers: ["Host": "x"]
        )
        let bad = HTTPRequestHead(version: .http1_1, method: .GET, uri: "/v1/cache/a?b=c", headers: ["Host": "x"])
        for part in [HTTPServerRequestPart.head(acquire), .body(body), .end(nil)] { try channel.writeInbound(part) }
        for _ in 0..<20_000 {
            for part in [HTTPServerRequestPart.head(bad), .end(nil)] { try channel.writeInbound(part) }
        }
        port.complete(0, .lock(.released(left: 0)))
        channel.embeddedEventLoop.run()
        var answers = 0
        while let part = try channel.readOutbound(as: HTTPServerResponsePart.self) {
            if case .end = part { answers += 1 }
        }
        #expect(answers == 20_001)
        _ = try channel.finish()
    }

    @Test("a client that does not read its answers gets no more of them written ahead")
    func slowReader() throws {
        let (channel, _) = try Self.channel()
        let get = HTTPRequestHead(version: .http1_1, method: .GET, uri: "/v1/cache/a", headers: ["Host": "x"])
        channel.isWritable = false
        for part in [HTTPServerRequestPart.head(get), .end(nil)] { try channel.writeInbound(part) }
        #expect(try channel.readOutbound(as: HTTPServerResponsePart.self) == nil)
        #expect(try channel.readInbound(as: HTTPServerRequestPart.self) == .head(get), "the task waits")
        _ = try channel.finish(acceptAlreadyClosed: true)
    }

    // MARK: Which

    @Test(
        "what waits, has much to say or comes in no ordinary way is left to the task, as it arrived",
        arguments: [
            ("GET", "/v1/cache/a", "", "", true),
            ("POST", "/v1/locks/a/acquire", "", #"{"session": "s"}"#, true),
            ("POST", "/v1/locks/a/acquire", "", "{", true),
            ("POST", "/v1/locks/a/acquire", "", #"{"session": "s", "wait_ms": 5}"#, false),
            ("POST", "/v1/queues/q/receive", "", #"{"count": 2}"#, false),
            ("POST", "/v1/queues/q/receive", "", #"{"wait_ms": 5}"#, false),
            ("PUT", "/v1/cache/a", "Expect: 100-continue", "1", false),
            ("PUT", "/v1/cache/a", "Transfer-Encoding: chunked", "1", false),
            ("PUT", "/v1/cache/a", "Content-Length: 65537", "1", false),
            ("GET", "/v1/locks", "", "", false),
            ("GET", "http://x/v1/cache/a", "", "", false),
            ("GET", "/livez", "", "", false),
            ("GET", "/nowhere", "", "", false),
        ]
    )
    func direct(method: String, target: String, field: String, body: String, isDirect: Bool) throws {
        let (channel, _) = try Self.channel()
        let parts = field.split(separator: ": ").map(String.init)
        let headers = HTTPHeaders([("Host", "x")] + (parts.isEmpty ? [] : [(parts[0], parts[1])]))
        let head = HTTPRequestHead(version: .http1_1, method: .init(rawValue: method), uri: target, headers: headers)
        let bytes: [HTTPServerRequestPart] = body.isEmpty ? [] : [.body(ByteBuffer(string: body))]
        let arrived = [.head(head)] + bytes + [.end(nil)]
        for part in arrived { try channel.writeInbound(part) }
        channel.embeddedEventLoop.run()
        var passed: [HTTPServerRequestPart] = []
        while let part = try channel.readInbound(as: HTTPServerRequestPart.self) { passed.append(part) }
        #expect(passed == (isDirect ? [] : arrived))
        #expect(try (channel.readOutbound(as: HTTPServerResponsePart.self) != nil) == isDirect)
        _ = try channel.finish()
    }
}
