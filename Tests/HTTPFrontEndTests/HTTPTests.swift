// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOPosix
import Synchronization
import SynclineLockCore
import SynclinePrimitives
import SynclineRaftCore
import SynclineReplica
import Testing

@testable import SynclineCatalogue
@testable import SynclineFormats
@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclinePorts
@testable import SynclineServices

@Suite("The HTTP server on real sockets")
struct HTTPTests {
    struct Reply {
        var status: Int
        var head: String
        var body: String

        var json: JSONValue? { try? JSONParser.parse(body) }

        init(_ text: String) {
            let parts = text.split(separator: "\r\n\r\n", maxSplits: 1, omittingEmptySubsequences: false)
            head = String(parts[0])
            body = parts.count > 1 ? String(parts[1]) : ""
            status = Int(text.dropFirst(9).prefix(3)) ?? 0
        }
    }

    func withServer(
        _ configuration: HTTPConfiguration = HTTPConfiguration(port: 0),
        ports: LoopPorts,
        administration: FakeAdministration = FakeAdministration(),
        observer: any FrontEndObserver = SilentObserver(),
        cache: @escaping @Sendable (any EventLoop) -> any CachePort = { _ in CacheModelPort() },
        authenticator: Authenticator = Authenticator(),
        metrics: @escaping @Sendable () -> String = { "syncline_up 1\n" },
        _ body: @escaping @Sendable (Int) async throws -> Void
    ) async throws {
        let application = HTTPApplication(
            configuration: configuration,
            identity: ServerIdentity(nodeName: "node-0", version: "0.1.0"),
            requests: AsyncRequests(loops: [ports.loop], cache: cache, port: ports.provider),
            administration: NodeRequests(administration),
            observer: observer,
            authenticator: authenticator,
            metrics: metrics
        )
        let httpPort = HTTPPort(configuration: configuration, observer: observer, logger: Self.logger)
        httpPort.open(application)
        try await withDoor(httpPort, body)
    }

    static let logger: Logger = {
        var logger = Logger(label: "test")
        logger.logLevel = .critical
        return logger
    }()

    /// The door listens while `body` runs, which is given the port.
    func withDoor<Value>(
        _ httpPort: HTTPPort,
        group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton,
        answersDirectly: Bool = true,
        _ body: (Int) async throws -> Value
    ) async throws -> Value {
        do {
            let value = try await body(httpPort.start(group: group, answersDirectly: answersDirectly))
            await httpPort.stop()
            return value
        } catch {
            await httpPort.stop()
            throw error
        }
    }

    func exchange(_ port: Int, _ method: String, _ path: String, _ body: String = "", header: String? = nil)
        async throws -> Reply
    {
        let connection = try await RawConnection(port: port)
        try await connection.send(
            "\(method) \(path) HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\(header.map { $0 + "\r\n" } ?? "")"
                + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)"
        )
        return Reply(try await connection.untilClosed())
    }

    /// What the cluster answers to requests about locks.
    static func answer(_ request: Request) -> Response? {
        switch request {
        case .lock(.openSession(let open)): .lock(.sessionOpened(open.id, ttlMilliseconds: open.ttlMilliseconds))
        case .lock(.acquire(let acquire)) where acquire.items.count > 1:
            .lock(.granted(tokens: [4, 4], holds: 1))
        case .lock(.acquire(let acquire)) where acquire.items[0].name == "taken":
            .lock(
                .notAcquired(holders: [
                    HolderView(
                        session: SessionID("t"),
                        label: "web",
                        mode: .exclusive,
                        token: 3,
                        count: 1,
                        ageMilliseconds: 9
                    )
                ])
            )
        case .lock(.acquire): .lock(.granted(tokens: [7], holds: 1))
        case .lock(.release): .lock(.released(left: 0))
        case .renew: .lock(.refused(.noSession(SessionID("n/s"))))
        case .lockQuery(.object, _): .lock(.object(nil))
        case .lockQuery: .unavailable(.unknown, reason: "no leader")
        default: nil
        }
    }

    @Test("requests reach the cluster and answers come back as JSON")
    func answers() async throws {
        let ports = try await LoopPorts(answer: Self.answer)
        try await withServer(ports: ports) { port in
            let opened = try await exchange(
                port,
                "POST",
                "/v1/sessions",
                #"{"id": "x", "namespace": "n", "ttl_ms": 2000}"#
            )
            #expect(opened.status == 201 && opened.body == "{\"session\":\"n/x\",\"ttl_ms\":2000}\n")
            let acquired = try await exchange(
                port,
                "POST",
                "/v1/locks/a%2Fb/acquire",
                #"{"session": "n/x", "mode": "shared"}"#
            )
            #expect(acquired.status == 200 && acquired.body == "{\"token\":7,\"mode\":\"shared\",\"holds\":1}\n")
            let held = try await exchange(port, "POST", "/v1/locks/taken/acquire", #"{"session": "s"}"#)
            #expect(held.status == 409 && held.head.contains("application/problem+json"))
            #expect(held.json?["code"]?.string == "held")
            #expect(held.json?["holders"]?.array?.first?["session"]?.string == "t")
            let all = try await exchange(
                port,
                "POST",
                "/v1/locks/acquire-all",
                #"{"session": "s", "locks": [{"name": "a"}, {"name": "b", "mode": "shared"}]}"#
            )
            #expect(all.json?["locks"]?.array?.count == 2)
            #expect(
                try await exchange(port, "POST", "/v1/locks/a/release", #"{"session": "s"}"#).json?["holds"]?.int == 0
            )
            let renewed = try await exchange(port, "POST", "/v1/sessions/n%2Fs/renew")
            #expect(renewed.status == 404 && renewed.json?["code"]?.string == "no_session")
            #expect(try await exchange(port, "GET", "/v1/locks/free").json?["code"]?.string == "not_found")
            let unknown = try await exchange(port, "GET", "/v1/locks?prefix=a+b&limit=5")
            #expect(unknown.status == 504 && unknown.json?["outcome"]?.string == "unknown")
            let names = try await ports.with { $0.requests }
            #expect(names.contains(.renew(SessionID("n/s"))))
            #expect(
                names.contains(.lockQuery(.list(namespace: "default", prefix: "a b", cursor: 0, limit: 5), .readIndex))
            )
            #expect(
                names.contains {
                    if case .lock(.acquire(let asked)) = $0 { asked.items[0].name == "a/b" } else { false }
                }
            )
        }
    }

    @Test("every mistake gets a problem document that names it")
    func problems() async throws {
        let cases: [(String, String, String, Int, String, String)] = [
            ("GET", "/nowhere", "", 404, "not_found", "/nowhere"),
            ("DELETE", "/v1/locks/a", "", 405, "method_not_allowed", "use GET or HEAD"),
            ("POST", "/v1/locks/a/acquire", "{", 400, "bad_request", "not valid JSON"),
            ("POST", "/v1/locks/a/acquire", "[]", 400, "bad_request", "field 'body' must be an object"),
            ("POST", "/v1/locks/a/acquire", "{}", 400, "bad_request", "session is required"),
            ("POST", "/v1/locks/a/acquire", #"{"session": 5}"#, 400, "bad_request", "field 'session' must be a string"),
            (
                "POST", "/v1/locks/a/acquire", #"{"sesion": "s"}"#, 400, "bad_request",
                "unknown field 'sesion'; did you mean 'session'?"
            ),
            (
                "POST", "/v1/locks/a/acquire", #"{"session": "s", "wait_ms": -1}"#, 400, "bad_request",
                "value of wait_ms is out of range"
            ),
            (
                "POST", "/v1/locks/a/acquire", #"{"session": "s", "wait_ms": 1.5}"#, 400, "bad_request",
                "'wait_ms' must be an integer"
            ),
            (
                "POST", "/v1/locks/a/acquire", #"{"session": "s", "mode": "big"}"#, 400, "bad_request",
                "'big' is not a valid mode"
            ),
            (
                "POST", "/v1/locks/a/acquire", #"{"session": "s", "session": "t"}"#, 400, "bad_request",
                "'session' is given twice"
            ),
            (
                "POST", "/v1/locks/\(String(repeating: "x", count: 513))/acquire", #"{"session": "s"}"#, 400,
                "bad_request", "name is too long"
            ),
            ("GET", "/v1/locks/%ff", "", 400, "bad_request", "not percent-encoded UTF-8"),
            ("GET", "/v1/locks?limit=many", "", 400, "bad_request", "'limit' must be an integer"),
            ("GET", "/v1/locks?limt=5", "", 400, "bad_request", "did you mean 'limit'?"),
            ("POST", "/v1/cluster/transfer", #"{"shard": 70000}"#, 400, "bad_request", "between 0 and 65535"),
            ("POST", "/v1/cluster/transfer", #"{"target": "node-9"}"#, 404, "not_found", "node-9"),
            ("POST", "/v1/cluster/transfer", #"{"shard": 3}"#, 409, "not_leader", "ask node 'node-1'"),
            ("POST", "/v1/cluster/transfer", #"{"target": "node-8"}"#, 409, "not_replica", "'node-8' keeps no copy"),
            ("POST", "/v1/cluster/transfer", #"{"target": "node-0"}"#, 409, "leads_already", "'node-0' is already the"),
            ("POST", "/v1/sessions", String(repeating: " ", count: 70_000), 413, "too_large", "65536 bytes"),
        ]
        try await withServer(ports: LoopPorts()) { port in
            for (method, path, body, status, code, detail) in cases {
                let reply = try await exchange(port, method, path, body)
                #expect(
                    reply.status == status && reply.json?["status"]?.int == Int64(status),
                    "\(method) \(path): \(reply)"
                )
                #expect(reply.json?["code"]?.string == code, "\(method) \(path): \(reply)")
                #expect(reply.json?["detail"]?.string?.contains(detail) == true, "\(method) \(path): \(reply)")
                #expect(reply.head.contains("application/problem+json"))
            }
            #expect(
                try await exchange(port, "DELETE", "/v1/locks/a").head.lowercased().contains("\r\nallow: get, head")
            )
        }
    }

    @Test("bytes that are not HTTP are answered with 400, and the connection closes")
    func notHTTP() async throws {
        try await withServer(ports: LoopPorts()) { port in
            for bytes in ["*1\r\n$4\r\nPING\r\n", "PING\r\n\r\n", "GET / HTTP/1.1\r\nbad header\r\n\r\n"] {
                let connection = try await RawConnection(port: port)
                try await connection.send(bytes)
                let reply = Reply(try await connection.untilClosed())
                #expect(reply.status == 400 && reply.json?["code"]?.string == "malformed_http", "\(reply)")
            }
            let connection = try await RawConnection(port: port)
            try await connection.send(
                "GET / HTTP/1.1\r\nHost: x\r\nX-Long: \(String(repeating: "x", count: 20_000))\r\n\r\n"
            )
            #expect(Reply(try await connection.untilClosed()).status == 400)
        }
    }

    @Test("a request that does not arrive in time ends its connection, however it trickles; a wait does not")
    func slowRequests() async throws {
        let limit = TimeAmount.seconds(1)
        let configuration = HTTPConfiguration(port: 0, idleTimeout: limit, requestTimeout: limit)
        let ports = try await LoopPorts()
        try await withServer(configuration, ports: ports) { port in
            let waiting = try await RawConnection(port: port)
            let body = #"{"session": "s", "wait_ms": "forever"}"#
            let head = "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: x\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
            try await waiting.send(head + body)
            try await ports.until { $0.submitted.count == 1 }

            for (start, more) in [("", ""), ("GET / HTTP/1.1\r\nX: ", "x"), (head, "x")] {
                let connection = try await RawConnection(port: port)
                try await connection.send(start)
                let channel = connection.channel
                let trickle = channel.eventLoop.scheduleRepeatedTask(
                    initialDelay: .milliseconds(100),
                    delay: .milliseconds(100)
                ) { _ in channel.writeAndFlush(ByteBuffer(string: more), promise: nil) }
                _ = try await connection.untilClosed()
                trickle.cancel()
            }
            #expect(try await ports.with { $0.cancelled.isEmpty }, "the wait outlived three limits")

            // The rest of a body that comes after the answer leaves the connection idle, not free of limits.
            let early = try await RawConnection(port: port)
            try await early.send("POST /nowhere HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\na")
            try await early.until { $0.hasPrefix("HTTP/1.1 404") }
            try await early.send("b")
            _ = try await early.untilClosed()
            await waiting.close()
        }
    }

    @Test("the node tells about itself")
    func node() async throws {
        try await withServer(
            ports: LoopPorts(),
            administration: FakeAdministration(checks: [
                ReadinessCheck(name: "shard 0", failure: nil),
                ReadinessCheck(name: "shard 3", failure: "has no leader"),
            ])
        ) { port in
            #expect(try await exchange(port, "GET", "/livez").body == "ok\n")
            let ready = try await exchange(port, "GET", "/readyz")
            #expect(ready.status == 503 && ready.json?["detail"]?.string == "shard 3 has no leader")
            let each = try await exchange(port, "GET", "/readyz?verbose")
            #expect(each.status == 503)
            #expect(
                each.body
                    == "[+]ping ok\n[+]shard 0 ok\n[-]shard 3 failed: it has no leader\nreadyz check failed\n"
            )
            #expect(try await exchange(port, "GET", "/livez?verbose").body == "[+]ping ok\nlivez check passed\n")
            #expect(try await exchange(port, "GET", "/health").json?["status"]?.string == "degraded")
            #expect(try await exchange(port, "GET", "/metrics").body == "syncline_up 1\n")
            #expect(try await exchange(port, "GET", "/version").json?["version"]?.string == "0.1.0")
            #expect(try await exchange(port, "GET", "/v1/cluster").json?["nodes"]?.array?.count == 1)
            #expect(try await exchange(port, "GET", "/v1/cluster/shards").json?["shards"]?.array?.count == 1)
            #expect(try await exchange(port, "POST", "/v1/cluster/transfer").status == 202)
            #expect(try await exchange(port, "GET", "/routes").body.contains("/v1/locks/{name}/acquire"))
            let head = try await exchange(port, "HEAD", "/version")
            #expect(head.status == 200 && head.body.isEmpty)
        }
    }

    @Test("a waiting request whose client goes away leaves the line")
    func disconnect() async throws {
        let ports = try await LoopPorts()
        try await withServer(ports: ports) { port in
            let connection = try await RawConnection(port: port)
            let body = #"{"session": "s", "wait_ms": "forever"}"#
            try await connection.send(
                "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: x\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
            )
            try await ports.until { $0.submitted.count == 1 }
            await connection.close()
            try await ports.until { $0.cancelled.count == 1 }
        }
    }

    @Test("events stream until the client goes away")
    func events() async throws {
        let ports = try await LoopPorts()
        try await withServer(ports: ports) { port in
            let connection = try await RawConnection(port: port)
            try await connection.send("GET /v1/events?namespace=n&name=a HTTP/1.1\r\nHost: x\r\n\r\n")
            try await ports.until { $0.watching.count == 1 }
            #expect(try await ports.with { $0.watching[0].namespace == "n" && $0.watching[0].names == ["a"] })
            try await ports.with {
                $0.tell(.granted(namespace: "n", name: "a", session: SessionID("n/s"), mode: .shared, token: 5))
                $0.tell(.sessionEnded(SessionID("n/s"), .expired))
            }
            let text = try await connection.until { $0.contains("event: session") }
            #expect(
                text.contains(
                    "event: lock\ndata: {\"event\":\"granted\",\"namespace\":\"n\",\"name\":\"a\","
                        + "\"session\":\"n/s\",\"mode\":\"shared\",\"token\":5}\n\n"
                )
            )
            await connection.close()
            try await ports.until { $0.watching.isEmpty }
            // A stream and a wait still open must not hold up the server's stop.
            let open = try await RawConnection(port: port)
            try await open.send("GET /v1/events HTTP/1.1\r\nHost: x\r\n\r\n")
            try await ports.until { $0.watching.count == 1 }
        }
    }

    @Test("the OpenAPI document and the route table say the same")
    func openAPI() throws {
        let document = try JSONParser.parse(OpenAPIDocument.text)
        let paths = try #require(document["paths"]?.members)
        let methods = Set(HTTPMethod.allCases.map { $0.rawValue.lowercased() })
        let documented = Set(
            paths.flatMap { path in
                (path.value.members ?? []).map(\.name).filter(methods.contains).map {
                    "\($0.uppercased()) \(path.name)"
                }
            }
        )
        let served = Set(HTTPRouteTable.routes.map { "\($0.method.rawValue) \($0.path)" })
        #expect(documented == served)
        #expect(served.count == HTTPRouteTable.routes.count)
        // Bodies: the documented members are those that are read.
        for route in HTTPRouteTable.routes where !route.body.isEmpty {
            let operation = document["paths"]?[route.path]?[route.method.rawValue.lowercased()]
            let schema = operation?["requestBody"]?["content"]?["application/json"]?["schema"]
            let members = schema?["properties"]?.members?.map(\.name) ?? []
            #expect(Set(members) == Set(route.body.map(\.json)), "\(route.path)")
        }
        // References lead somewhere.
        let referenced = OpenAPIDocument.text.split(separator: "\"#/components/").dropFirst().map {
            $0.prefix { $0 != "\"" }
        }
        for reference in Set(referenced) {
            let parts = reference.split(separator: "/").map(String.init)
            #expect(document["components"]?[parts[0]]?[parts[1]] != nil, "\(reference)")
        }
    }
}

@Suite("JSON")
struct JSONTests {
    @Test("texts that are not JSON are refused, each with its reason")
    func refusals() {
        let bad = [
            "", "{", "[1,]", "{\"a\":1,}", "{a:1}", "01", "1.", "-", "1e", "nul", "\"\u{1}\"", "\"\\x\"", "\"\\u12\"",
            "\"\\ud800\"", "\"abc", "{\"a\":1 \"b\":2}", "1 2", "{\"a\":1,\"a\":2}", String(repeating: "[", count: 40),
        ]
        for text in bad { #expect(throws: JSONError.self, "\(text)") { try JSONParser.parse(text) } }
    }

    @Test("what is written reads back the same")
    func roundTrip() throws {
        let value = JSONValue.object(
            ("a", .array([.null, .bool(true), .integer(-5), .unsigned(.max), .double(1.5)])),
            ("é\"\\\n\u{1}", .string("😀/\t")),
            ("o", .object([]))
        )
        #expect(try JSONParser.parse(value.text) == value)
        let escaped = #" [ "\u00e9\ud83d\ude00\/" , 1e2 ] "#
        #expect(try JSONParser.parse(escaped) == .array([.string("é😀/"), .double(100)]))
    }

    @Test("JSON is read from a file as editors save it: with a byte-order mark, or in UTF-16")
    func savedJSON() throws {
        let text = #"{"name": "Zoë €"}"#
        let value = JSONValue.object(("name", .string("Zoë €")))
        let utf16 = text.utf16.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }
        for bytes in [Array("\u{feff}\(text)".utf8), [0xff, 0xfe] + utf16, utf16] {
            #expect(try JSONParser.parse(ByteBuffer(bytes: bytes)) == value)
        }
        #expect(throws: JSONError.self) { try JSONParser.parse(ByteBuffer(bytes: [0xff, 0xfe] + utf16.dropLast())) }
        #expect(throws: JSONError.self) { try JSONParser.parse(ByteBuffer(bytes: [0xe9])) }
    }

    @Test("suggestions are near, or none")
    func suggestions() {
        #expect(Suggestion.nearest(to: "wiat", among: ["WAIT", "MODE"]) == "WAIT")
        #expect(Suggestion.nearest(to: "zzzz", among: ["WAIT", "MODE"]) == nil)
    }
}
