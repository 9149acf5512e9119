// SPDX-License-Identifier: Apache-2.0
import SynclineCacheCore
import Testing

@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd

/// The rules of RFC 9110 and RFC 9112 by which a request is honoured or refused, and what proxies make of requests.
extension HTTPTests {
    private static let last = "GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"

    @Test(
        "a write that cannot be carried out as it was meant is refused",
        arguments: [
            ("", 400), ("Host: a\r\nhost: b\r\n", 400), ("Host: a/b\r\n", 400), ("Host: a b\r\n", 400),
            ("Host: x\r\nContent-Encoding: gzip\r\n", 415), ("Host: x\r\nContent-Range: bytes 0-0/9\r\n", 400),
            ("Host: x\r\nTransfer-Encoding: gzip\r\n", 501), ("Host: x\r\nExpect: 200-ok\r\n", 417),
            ("Host: x\r\nIf-Unmodified-Since: Thu, 01 Jan 2015 00:00:00 GMT\r\n", 400),
        ]
    )
    func refusedWrite(fields: String, status: Int) async throws {
        try await withCache { call, backend async throws in
            let rest = "Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nv\r\n0\r\n\r\n"
            let text = try await send(call.port, Self.put("a", "1") + "PUT /v1/cache/k HTTP/1.1\r\n" + fields + rest)
            #expect(Self.statuses(text) == [200, status] && text.ranges(of: "\r\nDate: ").count == 2, "\(text)")
            #expect(try await backend.with { $0.entries.count } == 1)
        }
    }

    @Test("a target that is too long gets 414, and a field that is too long does not")
    func longTarget() async throws {
        try await withServer(ports: LoopPorts()) { port async throws in
            let long = String(repeating: "k", count: 20_000)
            #expect(try await Self.statuses(send(port, "GET /\(long) HTTP/1.1\r\nHost: x\r\n\r\n")) == [414])
            #expect(try await Self.statuses(send(port, "GET / HTTP/1.1\r\nHost: \(long)\r\n\r\n")) == [400])
        }
    }

    @Test("HTTP/1.0 in chunks ends its connection")
    func oldChunks() async throws {
        try await withCache { call, _ async throws in
            let head = "PUT /v1/cache/k HTTP/1.0\r\nConnection: keep-alive\r\nTransfer-Encoding: chunked\r\n\r\n"
            #expect(try await Self.statuses(send(call.port, head + "1\r\nv\r\n0\r\n\r\n" + Self.last)) == [200])
        }
    }

    @Test("the head of a stream states no length, and the next answer follows it directly")
    func headOfStream() async throws {
        try await withServer(ports: LoopPorts()) { port in
            let reply = try await Reply(send(port, "HEAD /v1/events HTTP/1.1\r\nHost: x\r\n\r\n" + Self.last))
            #expect(reply.field("Content-Length") == nil && reply.field("X-Accel-Buffering") == "no")
            #expect(reply.body.hasPrefix("HTTP/1.1 200"), "\(reply.body)")
        }
    }

    @Test("an offer of another protocol is passed over, also in a pipeline that is closed behind it")
    func offers() async throws {
        try await withCache { call, backend async throws in
            let offer = "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n"
            let connection = try await RawConnection(port: call.port)
            for count in 1...3 {
                try await connection.send(Self.put("k", "1", offer))
                try await connection.until { Self.statuses($0) == Array(repeating: 200, count: count) }
            }
            await connection.close()
            let pipeline = (0..<200).map { Self.put("\($0)", $0 % 2 == 0 ? "" : "v", $0 % 5 == 0 ? "" : offer) }
            let text = try await send(call.port, pipeline.joined(), closesOutput: true)
            #expect(Self.statuses(text) == Array(repeating: 200, count: 200))
            #expect(try await backend.with { $0.entries.count } == 201)
        }
    }

    @Test("a range is honoured or refused")
    func ranges() async throws {
        try await withCache { call, _ async throws in
            let tag = try #require(await call.put("k", "abcdef").field("ETag"))
            for (range, text, told) in [("1-2", "bc", "1-2"), ("4-", "ef", "4-5"), ("-9", "abcdef", "0-5")] {
                let reply = try await call("GET", "/cache/k", "Range: bytes=\(range)", "If-Range: \(tag)")
                #expect((reply.status, reply.body, reply.field("Content-Range")) == (206, text, "bytes \(told)/6"))
            }
            for range in ["6-", "3-2", "-0", "-", "0-1,3-4", "a-b", "99999999999999999999-"] {
                let reply = try await call("GET", "/cache/k", "Range: bytes=\(range)")
                #expect((reply.status, reply.field("Content-Range")) == (416, "bytes */6"), "\(range)")
            }
            #expect(try await call("GET", "/cache/k", "Range: bytes=1-2", "If-Range: \"0\"").body == "abcdef")
        }
    }

    @Test("a condition on something without a tag is refused before the cluster is asked")
    func conditions() async throws {
        let ports = try await LoopPorts()
        try await withServer(ports: ports) { port async throws in
            let call = CacheCalls(port: port)
            for (method, path) in [("DELETE", "/queues/q"), ("POST", "/sessions"), ("POST", "/cache/k/evict")] {
                for field in ["If-Match: \"1\"", "If-Match: *", "If-None-Match: *"] {
                    #expect(try await call(method, path, field).status == 400)
                }
            }
            #expect(try await ports.with { $0.submitted.isEmpty })
            #expect(try await call("GET", "/cluster", "If-None-Match: \"1\"").status == 200)
        }
    }

    @Test("a name may stand in the query, and a path whose slash was decoded leads to no other key")
    func namesInQuery() async throws {
        try await withCache { call, backend async throws in
            #expect(try await call.put("_?ttl_ms=5000&key=a%2F..%2F%FF+b", "1").status == 200)
            #expect(try await call.put("_", "2").status == 200)
            let keys = try await backend.with { $0.entries.keys.map(\.bytes).sorted { $0.count < $1.count } }
            #expect(keys == [Array("_".utf8), Array("a/../".utf8) + [0xff, 0x20, 0x62]])
            #expect(try await call("GET", "/cache/a%2F..%2F%FF%20b").body == "1")
            for path in ["/cache/_?key=", "/cache/_?key=%", "/cache/_?key=a&key=b", "/cache/k?key=a", "/cache/a/b"] {
                #expect(try await call("GET", path).status == 400, "\(path)")
            }
        }
    }

    @Test("a session's id is rejoined whatever stands beside its slash", arguments: ["a/\u{301}b", "\u{600}/b"])
    func decodedSession(id: String) throws {
        guard case .route(_, let parameters) = HTTPRouteTable.find("GET", path: "/v1/sessions/\(id)") else {
            Issue.record("The path has no route.")
            return
        }
        #expect(parameters == [Array(id.utf8)])
    }

    @Test("a request for one node is not carried out by another")
    func otherNode() async throws {
        try await withCache { call, backend async throws in
            #expect(try await call.put("k", "1", "Syncline-Node: node-1").status == 421)
            #expect(try await backend.with { $0.entries.isEmpty })
            #expect(try await call.put("k", "1", "Syncline-Node: node-0").status == 200)
        }
    }
}
