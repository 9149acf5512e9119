// SPDX-License-Identifier: Apache-2.0
import NIOCore
import SynclineCacheCore
import SynclineLockCore
import SynclineReplica
import Testing

@testable import SynclineFrontEndSupport

/// What HTTP/1 asks for around requests: their order, the connection's end, `Expect` and bodies in parts.
extension HTTPTests {
    /// The statuses of all answers in the text, in their order.
    static func statuses(_ text: String) -> [Int] {
        text.split(separator: "HTTP/1.", omittingEmptySubsequences: false).dropFirst().compactMap {
            Int($0.dropFirst(2).prefix(3))
        }
    }

    static func put(_ key: String, _ value: String, length: Int? = nil, _ fields: String = "") -> String {
        "PUT /v1/cache/\(key) HTTP/1.1\r\nHost: x\r\n\(fields)"
            + "Content-Length: \(length ?? value.utf8.count)\r\n\r\n\(value)"
    }

    /// All that the server sends until it closes.
    func send(_ port: Int, _ text: String, closesOutput: Bool = false) async throws -> String {
        let connection = try await RawConnection(port: port)
        try await connection.send(text)
        if closesOutput { try await connection.channel.close(mode: .output) }
        return try await connection.untilClosed()
    }

    // MARK: Order

    @Test("bytes that are no request are refused after the answers to the requests before them")
    func refusalInOrder() async throws {
        let ports = try await LoopPorts()
        try await withServer(ports: ports) { port in
            let connection = try await RawConnection(port: port)
            let check = "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n"
            let body = #"{"session": "s"}"#
            let head = "POST /v1/locks/a/acquire HTTP/1.1\r\nHost: x\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
            try await connection.send(check + head + body + check + "abc\r\n\r\n")
            // The lock is granted long after the server has seen all of this.
            try await ports.until { $0.submitted.count == 1 }
            try await ports.with { $0.complete(0, .lock(.granted(tokens: [7], holds: 1))) }
            let text = try await connection.untilClosed()
            #expect(Self.statuses(text) == [200, 200, 200, 400], "\(text)")
            #expect(text.contains("\"token\":7") && text.contains("Content-Length may be too small"), "\(text)")
        }
    }

    @Test("a write whose length is too small is answered as what it was, done")
    func shortLength() async throws {
        try await withCache { call, backend async throws in
            let text = try await send(call.port, Self.put("k", "abcdef", length: 3))
            #expect(Self.statuses(text) == [200, 400], "\(text)")
            #expect(try await backend.with { $0.entries[CacheKey("k")]?.value } == Array("abc".utf8))
        }
    }

    @Test("a body that does not arrive whole is refused, and nothing is written", arguments: [false, true])
    func cutBody(isChunked: Bool) async throws {
        try await withCache { call, backend async throws in
            let cut =
                isChunked
                ? "PUT /v1/cache/k HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\nzz\r\n"
                : Self.put("k", "abc", length: 6)
            let text = try await send(call.port, Self.put("a", "1") + cut, closesOutput: !isChunked)
            #expect(Self.statuses(text) == [200, 400] && text.contains("did not arrive whole"), "\(text)")
            #expect(try await backend.with { $0.entries.count } == 1)
        }
    }

    // MARK: The connection's end

    @Test(
        "the connection ends with the answer to a request that asks for it, and what follows is not carried out",
        arguments: [
            "1.1\r\nConnection: close", "1.1\r\nConnection: Close", "1.1\r\nConnection: x, CLOSE", "1.0",
            "1.1\r\nConnection: x\r\nConnection: close", "1.1\r\nConnection: x;y, Upgrade\r\nUpgrade: h2c",
        ]
    )
    func lastRequest(version: String) async throws {
        try await withCache { call, backend async throws in
            let text = try await send(
                call.port,
                "GET /livez HTTP/\(version)\r\nHost: x\r\n\r\n" + Self.put("k", "1")
            )
            #expect(Self.statuses(text) == [200] && text.lowercased().contains("\r\nconnection: close\r\n"), "\(text)")
            #expect(try await backend.with { $0.entries.isEmpty })
        }
    }

    @Test("HTTP/1.0 keeps its connection when it asks for that, and gets events without chunks")
    func oldVersion() async throws {
        try await withServer(ports: LoopPorts()) { port in
            let asks = "GET /livez HTTP/1.0\r\nConnection: Keep-Alive\r\n\r\n"
            let text = try await send(port, asks + asks + "GET /livez HTTP/1.0\r\n\r\n")
            #expect(Self.statuses(text) == [200, 200, 200], "\(text)")
            #expect(text.lowercased().contains("\r\nconnection: keep-alive\r\n"), "\(text)")

            let stream = try await RawConnection(port: port)
            try await stream.send("GET /v1/events HTTP/1.0\r\n\r\n")
            let events = try await stream.until { $0.contains("\r\n\r\n: syncline events\n\n") }
            #expect(!events.lowercased().contains("chunked"), "\(events)")
            await stream.close()
        }
    }

    @Test("a client that closes its side after its requests gets all answers, large ones too")
    func halfClosed() async throws {
        let large = String(repeating: "x", count: 4 << 20)
        try await withServer(ports: LoopPorts(), metrics: { large }) { port in
            let requests = ["/livez", "/version", "/metrics"].map { "GET \($0) HTTP/1.1\r\nHost: x\r\n\r\n" }
            let text = try await send(port, requests.joined(), closesOutput: true)
            #expect(Self.statuses(String(text.prefix(2_000))) == [200, 200, 200])
            #expect(text.utf8.suffix(large.utf8.count).elementsEqual(large.utf8))
        }
    }

    // MARK: Bodies

    @Test("who asks whether to send a body is told to, or gets the refusal at once")
    func expectations() async throws {
        try await withCache { call, _ async throws in
            let asking = "Expect: 100-Continue\r\n"
            let connection = try await RawConnection(port: call.port)
            try await connection.send(Self.put("k", "", length: 3, asking))
            try await connection.until { $0 == "HTTP/1.1 100 Continue\r\n\r\n" }
            try await connection.send("abc" + Self.put("k", "d", asking + "Connection: close\r\n"))
            let text = try await connection.untilClosed()
            #expect(Self.statuses(text).filter { $0 != 100 } == [200, 200], "\(text)")

            let tooLarge = try await send(call.port, Self.put("k", "", length: 1 << 30, asking))
            #expect(Self.statuses(tooLarge) == [413], "\(tooLarge)")
            let nowhere = try await send(
                call.port,
                "POST /nowhere HTTP/1.1\r\nHost: x\r\n\(asking)Content-Length: 3\r\n\r\n"
            )
            #expect(Self.statuses(nowhere) == [404], "\(nowhere)")
        }
    }

    @Test("the rest of a body that was refused early is passed over, and the connection goes on")
    func earlyAnswer() async throws {
        try await withServer(ports: LoopPorts()) { port in
            let connection = try await RawConnection(port: port)
            try await connection.send("POST /nowhere HTTP/1.1\r\nHost: x\r\nContent-Length: 6\r\n\r\nabc")
            try await connection.until { Self.statuses($0) == [404] }
            try await connection.send("def" + "GET /livez HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
            #expect(Self.statuses(try await connection.untilClosed()) == [404, 200])
        }
    }

    @Test("a body comes in chunks, with extensions and trailers, and byte by byte")
    func chunks() async throws {
        try await withCache { call, backend async throws in
            let connection = try await RawConnection(port: call.port)
            let head = "PUT /v1/cache/k HTTP/1.1\r\nHost: x\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
            for character in head + "2;a=b\r\nab\r\n1\r\nc\r\n0\r\nX-Sum: 1\r\n\r\n" {
                try await connection.send(String(character))
            }
            #expect(Self.statuses(try await connection.untilClosed()) == [200])
            #expect(try await backend.with { $0.entries[CacheKey("k")]?.value } == Array("abc".utf8))
        }
    }
}
