// SPDX-License-Identifier: Apache-2.0
import NIOHTTP1
import Testing

@testable import SynclineFormats
@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclineHTTPServer
@testable import SynclinePorts
@testable import SynclineSecrets
@testable import SynclineServices

extension HTTPTests {
    @Test("while the node starts its port says that it lives and what it waits for; then the gateway answers there")
    func httpPort() async throws {
        let httpPort = HTTPPort(
            configuration: HTTPConfiguration(port: 0),
            observer: SilentObserver(),
            logger: Self.logger
        )
        let ports = try await LoopPorts()
        let application = HTTPApplication(
            configuration: HTTPConfiguration(port: 0),
            identity: ServerIdentity(nodeName: "node-0", version: "0.1.0"),
            requests: AsyncRequests(loops: [ports.loop], port: ports.provider),
            administration: NodeRequests(FakeAdministration()),
            observer: SilentObserver()
        ) { "syncline_up 1\n" }
        try await withDoor(httpPort) { port in
            let alive = try await exchange(port, "GET", "/livez")
            #expect(alive.status == 200 && alive.body == "ok\n")
            #expect(try await exchange(port, "GET", "/livez?verbose").status == 200)
            #expect(try await exchange(port, "HEAD", "/livez").body.isEmpty)
            httpPort.tells("reads its data")
            for (method, path) in [("GET", "/readyz"), ("GET", "/metrics"), ("PUT", "/v1/cache/k")] {
                let refusal = try await exchange(port, method, path, method == "PUT" ? "value" : "")
                #expect(refusal.status == 503 && refusal.json?["code"]?.string == "not_ready")
                #expect(refusal.json?["missing"]?.array?.first?.string == "node reads its data")
            }
            let checks = try await exchange(port, "GET", "/readyz?verbose")
            #expect(checks.status == 503 && checks.body.contains("[-]node failed: it reads its data\n"))
            httpPort.open(application)
            #expect(try await exchange(port, "GET", "/metrics").body == "syncline_up 1\n")
        }
    }

    @Test("where tokens are required, only the admin token learns what a starting node waits for")
    func protectedStart() async throws {
        var configuration = HTTPConfiguration(port: 0)
        configuration.startReaders = [Cryptography.sha256(Array("right".utf8))]
        let httpPort = HTTPPort(configuration: configuration, observer: SilentObserver(), logger: Self.logger)
        httpPort.tells("waits for node-2")
        #expect(httpPort.publicReason == "is starting")
        try await withDoor(httpPort) { port in
            for header in ["X: y", "Authorization: Bearer wrong", "Authorization: Bearer right"] {
                let reply = try await exchange(port, "GET", "/readyz", header: header)
                #expect(reply.status == 503 && reply.body.contains("node-2") == header.hasSuffix("right"))
            }
        }
    }

    @Test("HEAD of the event stream is answered with a head and nothing else")
    func headOfEvents() async throws {
        try await withServer(ports: try await LoopPorts()) { port in
            let reply = try await exchange(port, "HEAD", "/v1/events")
            #expect(reply.status == 200 && reply.head.contains("text/event-stream") && reply.body.isEmpty)
        }
    }

    @Test(
        "a whole URL as the target names its path and query",
        arguments: [
            ("http://x:1/v1/cache/a?b=c#d", "/v1/cache/a", "b=c"), ("http://x", "/", ""), ("http://x?a/b", "/", "a/b"),
            ("/v1/cache/http://x/y", "/v1/cache/http://x/y", ""), ("*", "*", ""),
        ]
    )
    func wholeURL(uri: String, path: String, query: String) {
        let target = HTTPRequestHead(version: .http1_1, method: .GET, uri: uri).target
        #expect(target.path == path && target.query == query)
    }
}
