// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import SynclineFormats
@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclineHTTPServer

@Suite("The names under which browsers are served")
struct BrowserNameTests {
    private static let browser = "User-Agent: Mozilla/5.0 (X11; Linux x86_64)\r\nAccept-Language: en"
    private let http = HTTPTests()

    private func ask(_ port: Int, _ host: String, _ fields: String = browser, line: String = "GET /livez")
        async throws -> HTTPTests.Reply
    {
        let connection = try await RawConnection(port: port)
        try await connection.send("\(line) HTTP/1.1\r\nHost: \(host)\r\n\(fields)\r\nConnection: close\r\n\r\n")
        return HTTPTests.Reply(try await connection.untilClosed())
    }

    private func check(_ port: Int, _ host: String, _ fields: String = browser, gets status: Int) async throws {
        #expect(try await ask(port, host, fields).status == status, "\(host) \(fields)")
    }

    private func serving(_ names: BrowserNames?, _ body: @escaping @Sendable (Int) async throws -> Void) async throws {
        var configuration = HTTPConfiguration(port: 0)
        configuration.browserNames = names
        try await http.withServer(configuration, ports: LoopPorts(answer: HTTPTests.answer), body)
    }

    @Test("a foreign name reaches no route")
    func routes() async throws {
        try await serving(BrowserNames()) { port in
            let lines = [
                "GET /", "GET /v1/cache/k", "GET /v1/events", "GET /metrics", "POST /v1/cache/clear", "PUT /x",
            ]
            for line in lines {
                let reply = try await ask(port, "page.example:7701", line: line)
                #expect(reply.status == 403 && reply.json?["code"] == .string("cross_site"), "\(line)")
                #expect(reply.body.contains("http-names"))
            }
        }
    }

    @Test("addresses, private names and configured ones are served, and names that only resemble them are not")
    func names() async throws {
        try await serving(BrowserNames(own: ["Node-0.Shop.example"], listed: ["ops.example."])) { port in
            let served = [
                "127.0.0.1:7701", "10.0.0.1", "[::1]:7701", "localhost:1", "LOCALHOST.", "app.localhost", "syncline",
                "node-1:7701", "syncline.shop.svc", "a.b.shop.svc.cluster.local:7701", "host.docker.internal",
                "node-0.shop.example", "OPS.example.:8080",
            ]
            for host in served { try await check(port, host, gets: 200) }
            let foreign = [
                "127.0.0.1.example", "localhost.example", "notlocalhost.example.", "a.ops.example", "xops.example",
                "a.svc.example", "example.", "1.example:1",
            ]
            for host in foreign { try await check(port, host, gets: 403) }
        }
    }

    @Test("any one sign of a browser counts, and other programs may use every name")
    func senders() async throws {
        try await serving(BrowserNames()) { port in
            let browsers = [
                "Origin: http://page.example", "Referer: http://page.example/", "User-Agent: Mozilla/5.0",
                "User-Agent: node\r\nAccept-Language: *", "Sec-Fetch-Mode: cors\r\nSec-Fetch-Site: same-origin",
                Self.browser + "\r\nX-Requested-With: syncline\r\nX-Forwarded-For: 10.0.0.1\r\nAuthorization: Bearer x",
            ]
            for fields in browsers { try await check(port, "page.example", fields, gets: 403) }
            let programs = [
                "User-Agent: curl/8.5.0", "User-Agent: Prometheus/2.42.0",
                "User-Agent: node\r\nAccept-Language: *\r\nSec-Fetch-Mode: cors",
                "User-Agent: Mozilla/5.0 (Windows NT 10.0; en-US) WindowsPowerShell/5.1",
            ]
            for fields in programs { try await check(port, "page.example", fields, gets: 200) }
        }
        try await serving(nil) { port in try await check(port, "page.example", gets: 200) }
    }

    @Test("a trusted proxy answers for the names that it passes on, unless the operator lists them")
    func proxies() async throws {
        let proxied = Self.browser + "\r\nX-Forwarded-For: 10.0.0.1"
        let cases: [(String, [String], Int)] = [
            ("127.0.0.1", [], 200), ("10.0.0.9", [], 403), ("127.0.0.1", ["other.example"], 403),
        ]
        for (proxy, listed, status) in cases {
            try await serving(BrowserNames(listed: listed, proxies: NetworkList(proxy))) { port in
                try await check(port, "ops.example", proxied, gets: status)
                try await check(port, "ops.example", gets: 403)
            }
        }
    }
}
