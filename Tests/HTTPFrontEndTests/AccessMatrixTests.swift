// SPDX-License-Identifier: Apache-2.0
import Foundation
import Logging
import NIOCore
import NIOHTTP1
import SynclineAccessCore
import SynclineLockCore
import SynclinePrimitives
import SynclineQueueCore
import SynclineRedisCommands
import SynclineReplica
import SynclineSecrets
import Testing

@testable import SynclineCatalogue
@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclineHTTPServer
@testable import SynclinePorts
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("Who may do what")
struct AccessMatrixTests {
    private static let file = URL(filePath: #filePath).deletingLastPathComponent().appending(
        path: "Scripts/access-matrix.txt"
    )

    /// These are the groups of columns. Nobody has no grant and no token.
    private static let roles: [[[String]]] = {
        let verbs = ["read", "write", "admin"]
        func roles(_ verbs: [String], _ names: [String]) -> [[String]] {
            verbs.map { verb in names.map { "\(verb) \($0)" } }
        }
        func within(_ name: String) -> [[String]] {
            roles(
                verbs + ["read,write,admin"],
                ["cache:\(name).*", "channel:\(name).*", "queue:\(name).*", "lock:default/\(name).*", "lock:\(name)/*"]
            )
        }
        return [
            [[]], within("a"), within("ab"), roles(verbs, ["cache:*", "channel:*", "queue:*", "lock:*"]),
            roles(["read", "admin"], ["node:*"]), [["all"]],
        ]
    }()

    private let lines: [String]

    init() throws { lines = try String(contentsOf: Self.file, encoding: .utf8).components(separatedBy: "\n") }

    private static func request(_ line: String) -> String? {
        line.hasPrefix("#") ? nil : line.components(separatedBy: "| ").dropFirst().first
    }

    @Test("every command, subcommand and route has a row")
    func complete() {
        let rows = lines.compactMap(Self.request)
        let names =
            CommandTable.shared.commands.map(\.name)
            + Catalogue.sections.flatMap(\.operations).compactMap(\.command?.name)
        #expect(names.filter { name in !rows.contains { ($0 + " ").hasPrefix(name + " ") } } == [])
        let routes = rows.map { $0.components(separatedBy: " ") }.filter { $0.count > 1 }.compactMap {
            words -> String? in
            guard case .route(let route, _) = HTTPRouteTable.find(words[0], path: HTTPRequestHead.split(words[1]).path)
            else { return nil }
            return route.name
        }
        #expect(Set(HTTPRouteTable.routes.map(\.name)).subtracting(routes) == [])
    }

    @Test("the file is what both front ends do, and nothing that is refused reaches the cluster")
    func matrix() async throws {
        let backend = try await HTTPCacheBackend()
        try await backend.ports.with { $0.answer = Self.answer }
        try await backend.with { ($0.hasHits, $0.isOwner) = (true, true) }
        let authenticator = Authenticator(mode: .required)
        try await HTTPTests().withServer(ports: backend.ports, cache: backend.provider, authenticator: authenticator) {
            port in
            var actual: [String] = []
            for line in lines {
                guard let request = Self.request(line) else {
                    actual.append(line)
                    continue
                }
                var row = "  "
                for group in Self.roles {
                    for grants in group {
                        try authenticator.knowing([Principal("me", grants), Principal("other", ["all"])])
                        row += try await Self.mark(
                            request,
                            token: grants.isEmpty ? nil : "me-1",
                            backend,
                            authenticator,
                            port
                        )
                    }
                    row += "  "
                }
                actual.append(row + "| " + request)
            }
            if ProcessInfo.processInfo.environment["SYNCLINE_REWRITE"] == "1" {
                return try actual.joined(separator: "\n").write(to: Self.file, atomically: true, encoding: .utf8)
            }
            for (found, expected) in zip(actual, lines) { #expect(found == expected) }
        }
    }

    /// The principal has no session or consumer of its own whose name looks like another's.
    private static func answer(_ request: Request) -> Response? {
        guard isProbe(request) else { return .busy(reason: "allowed") }
        if case .queue = request { return .queue(QueueAnswer(.refused(.noConsumer("")))) }
        return .lock(.refused(.noSession(SessionID(""))))
    }

    private static func isProbe(_ request: Request) -> Bool { "\(request)".contains("~other~me") }

    private static func mark(
        _ request: String,
        token: String?,
        _ backend: HTTPCacheBackend,
        _ authenticator: Authenticator,
        _ port: Int
    ) async throws -> String {
        try await backend.ports.with { $0.submitted = [] }
        try await backend.with { $0.calls = [] }
        let words = request.replacing("$R", with: String(repeating: "0", count: 40)).components(separatedBy: " ")
        let isRefused: Bool
        if words.count > 1, words[1].hasPrefix("/") {
            let header = "Content-Type: application/json" + (token.map { "\r\nAuthorization: Bearer \($0)" } ?? "")
            let reply = try await HTTPTests().exchange(
                port,
                words[0],
                words[1],
                words.dropFirst(2).joined(),
                header: header
            )
            #expect(
                reply.status != 400 || reply.body.contains("this node seals no values"),
                "\(request): \(reply.body)"
            )
            isRefused = reply.status == (token == nil ? 401 : 403)
        } else {
            let answer = try await ask(words, token: token, backend, authenticator)
            #expect(
                !answer.hasPrefix("-ERR") || ["EXEC", "DISCARD", "RENAME", "RENAMENX", "LSET"].contains(words[0]),
                "\(request): \(answer)"
            )
            isRefused = answer.hasPrefix(token == nil ? "-NOAUTH" : "-NOPERM")
        }
        guard isRefused else { return "+" }
        #expect(try await backend.ports.with { $0.requests.allSatisfy(isProbe) }, "\(request)")
        #expect(try await backend.with { $0.calls } == [], "\(request)")
        return "."
    }

    /// `INFO` needs a task, so an embedded loop cannot serve it.
    private static func ask(
        _ words: [String],
        token: String?,
        _ backend: HTTPCacheBackend,
        _ authenticator: Authenticator
    )
        async throws -> String
    {
        let configuration = RESPServerConfiguration(port: 0)
        configuration.failover.note(namedAddress: "node-0:7700")
        let server = RESPServer(
            configuration: configuration,
            identity: ServerIdentity(nodeName: "node-0", version: "0.1.0"),
            group: backend.ports.loop,
            administration: NodeRequests(FakeAdministration()),
            observer: SilentObserver(),
            logger: HTTPTests.logger,
            authenticator: authenticator,
            requests: AsyncRequests(loops: [backend.ports.loop], cache: backend.provider, port: backend.ports.provider)
        )
        let port = try #require(try await server.start()?.port)
        var answer: [UInt8] = []
        var talks: [RawTalk] = []
        let own = (token.map { [["HELLO", "3", "AUTH", "me", $0]] } ?? []) + [words]
        for commands in words[0] == "CLIENT" ? [[["AUTH", "other-1"]], own] : [own] {
            let talk = try await RawTalk(port: port)
            talks.append(talk)
            for command in commands { answer = try await talk.ask(command.map { Array($0.utf8) }) }
        }
        for talk in talks { await talk.close() }
        await server.stop()
        return String(decoding: answer, as: UTF8.self)
    }
}
