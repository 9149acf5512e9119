// SPDX-License-Identifier: Apache-2.0
import Logging
import NIOCore
import NIOHTTP1
import Synchronization
import SynclineAccessCore
import SynclineSecrets
import Testing

@testable import SynclineFormats
@testable import SynclineFrontEndSupport
@testable import SynclinePorts
@testable import SynclineServices

@Suite("Who is admitted by HTTP")
struct HTTPAdmissionTests {
    private let http = HTTPTests()

    @Test("a page of another site changes nothing, with everything off")
    func crossSite() async throws {
        let ports = try await LoopPorts(answer: HTTPTests.answer)
        try await http.withServer(ports: ports) { port in
            for origin in ["https://other.example", "null", "http://127.0.0.1.example", "http://x.example", ""] {
                for path in ["/v1/sessions", "/v1/queues/q/purge", "/v1/cluster/transfer"] {
                    let reply = try await http.exchange(port, "POST", path, header: "Origin: \(origin)")
                    #expect(reply.status == 403 && reply.json?["code"] == .string("cross_site"))
                }
            }
            #expect(try await ports.with { $0.submitted.isEmpty })
            #expect(try await http.exchange(port, "GET", "/livez", header: "Origin: null").status == 200)
            for origin in ["https://X:8443", "http://localhost:3000", "http://127.0.0.1", "http://[::1]:80"] {
                #expect(
                    try await http.exchange(port, "POST", "/v1/sessions", header: "Origin: \(origin)").status == 201
                )
            }
        }
    }

    @Test("a stranger is refused before the body, and learns only whether the node is ready")
    func stranger() async throws {
        let administration = FakeAdministration(checks: [ReadinessCheck(name: "shard 3", failure: "has no leader")])
        let authenticator = try Authenticator(mode: .required).knowing([Principal("ada", ["read node:*"])])
        try await http.withServer(ports: LoopPorts(), administration: administration, authenticator: authenticator) {
            port in
            for header in ["X: y", "Authorization: Bearer no", "Authorization: Basic ada-1", "Expect: 100-continue"] {
                let connection = try await RawConnection(port: port)
                try await connection.send(
                    "PUT /v1/cache/a HTTP/1.1\r\nHost: x\r\n\(header)\r\nContent-Length: 9\r\n\r\n"
                )
                let reply = HTTPTests.Reply(try await connection.untilClosed())
                #expect(reply.status == 401 && reply.head.contains("WWW-Authenticate: Bearer"))
            }
            for path in ["/readyz", "/readyz?verbose"] {
                let reply = try await http.exchange(port, "GET", path, header: "Authorization: Bearer old")
                #expect(reply.status == 503 && !reply.body.contains("shard"))
                #expect(
                    try await http.exchange(port, "GET", path, header: "authorization: bearer ada-1").body.contains(
                        "shard 3"
                    )
                )
            }
            for path in ["/", "/routes"] {
                let page = try await http.exchange(port, "GET", path)
                #expect(page.status == 200 && !page.body.contains("node-0"))
            }
        }
    }

    @Test("administrative acts are logged, and refusals once a second with a count")
    func audit() throws {
        let lines = Lines()
        let authenticator = Authenticator(mode: .required, audit: Logger(label: "") { _ in Recorder(lines: lines) })
        let talk = try CacheWorld(authenticator: authenticator.knowing([Principal("ada", ["admin,write cache:*"])]))
            .talk(
                as: "ada"
            )
        try talk.say("SET a 1|FLUSHALL|GET a|GET b|GET c|AUTH name no")
        authenticator.tick(at: .now() + .seconds(1))
        let expected = [
            "ada FLUSHALL cache:* done", "ada GET cache:(hidden) forbidden 1", "unauthenticated 1",
            "ada GET cache:(hidden) forbidden 2",
        ]
        #expect(lines.all.withLock { $0.sorted() } == expected.sorted())
        for host in 0..<200 {
            authenticator.trail.failedLogin(
                from: ClientAddress(try SocketAddress(ipAddress: "192.0.2.\(host)", port: 1)),
                at: .now()
            )
        }
        #expect(lines.all.withLock(\.count) <= expected.count + AuditTrail.maxSources + 1)
    }

    private final class Lines: Sendable {
        let all = Mutex<[String]>([])
    }

    private struct Recorder: LogHandler {
        let lines: Lines
        var logLevel = Logger.Level.trace
        var metadata: Logger.Metadata = [:]

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            let fields = ["principal", "operation", "name", "outcome", "count"].compactMap {
                event.metadata?[$0]?.description
            }
            lines.all.withLock { $0.append(fields.joined(separator: " ")) }
        }
    }
}
