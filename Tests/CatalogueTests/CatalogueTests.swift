// SPDX-License-Identifier: Apache-2.0
import Foundation
import NIOCore
import NIOHTTP1
import SynclinePrimitives
import SynclineQueueCore
import SynclineRESP
import SynclineRedisCommands
import Testing

@testable import SynclineCatalogue
@testable import SynclineFormats
@testable import SynclineFrontEndSupport
@testable import SynclineHTTPFrontEnd
@testable import SynclineHTTPServer
@testable import SynclineRESPFrontEnd
@testable import SynclineServices

@Suite("The catalogue of operations")
struct CatalogueTests {
    private let operations = Catalogue.sections.flatMap(\.operations)

    @Test("docs/COMMANDS.md is what the catalogue says")
    func commandsPage() throws {
        let page = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../../docs/COMMANDS.md")
        if ProcessInfo.processInfo.environment["SYNCLINE_REWRITE"] == "1" {
            try CommandsPage.text.write(to: page, atomically: true, encoding: .utf8)
        }
        let isEqual = try String(contentsOf: page, encoding: .utf8) == CommandsPage.text
        #expect(isEqual, "The page is out of date; `make docs` writes it.")
    }

    @Test("every operation is complete, and it and its fields are described in sentences")
    func complete() {
        #expect(Set(operations.map(\.id)).count == operations.count)
        for operation in operations {
            let fields = operation.fields + operation.fields.flatMap { $0.parts ?? [] }
            for text in [operation.summary] + operation.notes + fields.map(\.help) {
                #expect(text.first?.isUppercase == true && text.last == ".", "\(operation.id): '\(text)'")
            }
            #expect(Set(fields.map(\.id)).count == fields.count, "\(operation.id)")
            #expect(operation.needs != nil, "\(operation.id) does not say what it needs")
            #expect((operation.request == nil) != (operation.serve == nil), "\(operation.id)")
            #expect(operation.command == nil ? operation.route != nil : operation.request != nil, "\(operation.id)")
        }
        for route in HTTPRouteTable.routes {
            #expect(route.parameters.count == route.path.count { $0 == "{" }, "\(route.path)")
        }
        let named = operations.flatMap { $0.fields.schema.definitions + ($0.httpSchema?.definitions ?? []) }
        for (name, schemas) in Dictionary(grouping: named, by: \.name) {
            #expect(schemas.allSatisfy { $0.schema == schemas[0].schema }, "Two schemas are named \(name).")
        }
    }

    @Test("the OpenAPI document names every parameter of the path and the query")
    func parameters() throws {
        let document = try JSONParser.parse(OpenAPIDocument.text)
        for route in HTTPRouteTable.routes {
            let operation = document["paths"]?[route.path]?[route.method.rawValue.lowercased()]
            let named = (operation?["parameters"]?.array ?? []).filter { $0["in"]?.string != "header" }
            #expect(named.map { $0["name"]?.string } == (route.parameters + route.query + route.raw).map(\.json))
            let raw = operation?["requestBody"]?["content"]?["application/octet-stream"]
            #expect((raw == nil) == route.raw.isEmpty, "\(route.path)")
        }
    }

    @Test("every setting of a queue has a row")
    func settings() { #expect(QueueSetting.all.count == Mirror(reflecting: QueueSettings()).children.count) }

    @Test(
        "a command and its route ask for the same",
        arguments: [
            ("QUEUE.PEEK q STATE in_flight COUNT 100", "GET /v1/queues/q/messages?state=INFLIGHT&limit=100", "{}"),
            ("QUEUE.REDRIVE q COUNT 0 RATE 0 TO ", "POST /v1/queues/q/redrive", "{}"),
            ("QUEUE.PUBLISH q b KEY  TENANT  ID ", "POST /v1/queues/q/messages", #"{"body": "b", "key": ""}"#),
            ("QUEUE.DECLARE q OVERFLOW DROPOLDEST", "PUT /v1/queues/q", #"{"overflow": "drop_oldest"}"#),
            ("QUEUE.CONSUMER RESUME q c", "POST /v1/queues/q/consumers/c/resume", #"{"receipts": []}"#),
            (
                "QUEUE.PUBLISH q b TOKEN 7 HEADER k 1 ID d SEQUENCE 2 NODECLARE LOCK l HEADER k 2 PRODUCER p",
                "POST /v1/queues/q/messages",
                #"{"body": "b", "id": "d", "headers": {"k": ["1", "2"]}, "declare": false,"#
                    + #" "lock": {"name": "l", "token": 7}, "producer": {"id": "p", "sequence": 2}}"#
            ),
            (
                "LOCK.ACQUIREALL SESSION s WAIT FOREVER a S WAIT X", "POST /v1/locks/acquire-all",
                #"{"session": "s", "wait_ms": "forever", "locks": [{"name": "a", "mode": "shared"}, {"name": "WAIT"}]}"#
            ),
        ]
    )
    func sameRequest(command: String, route: String, body: String) throws {
        let parts = route.split(separator: " ").map(String.init)
        let (path, query) = HTTPRequestHead.split(parts[1])
        guard case .route(let found, let parameters) = HTTPRouteTable.find(parts[0], path: path) else {
            throw Problem.notFound(route)
        }
        var given = Arguments(.http)
        try found.read(parameters, .json(JSONParser.parse(body)), query, into: &given)
        #expect(try String(reflecting: request(command)) == String(reflecting: found.request(given)))
    }

    @Test("the hot paths do what the catalogue describes", arguments: [RESPVersion.two, .three])
    func hotPaths(version: RESPVersion) throws {
        let plain = ServiceRequest.queue(try PublishOperations.plain(command("QUEUE.PUBLISH q b")))
        #expect(try String(reflecting: plain) == String(reflecting: request("QUEUE.PUBLISH q b")))

        let bench = QueueBench()
        bench.publish("q", "body")
        let received = try #require(bench.perform(.receive(Receive(queue: "q")))?.messages.first)
        // A message without a calendar has no age, so the clock plays no part.
        var messages = Array(
            repeating: ReceivedMessage(delivery: received.delivery, content: received.content),
            count: 2
        )
        messages[1].delivery.deadLetter = DeadLetter(cause: .rejected, reason: "r", origin: "o", attempts: 2, died: 3)
        messages[1].content.headers = [MessageHeader(name: "k", value: [255])]
        var (fast, described) = (RESPWriter(), RESPWriter())
        (fast.version, described.version) = (version, version)
        DeliveryEncoder.list.write(messages, &fast)
        ReceivedMessage.view.list.write(messages, &described)
        #expect(fast.buffer == described.buffer)

        let published = [
            (MessageID.zero, 0), (MessageID(entry: LogIndex(10), ordinal: 9), 1), (MessageID(rawValue: .max), 1_023),
        ]
        .map { PublishedMessage(Published(id: $0), lane: $1) }
        DeliveryEncoder.ids(published, into: &fast)
        for message in published { QueueMessageID.view.write(message.id, &described) }
        #expect(fast.buffer == described.buffer)
    }

    private func command(_ line: String) -> RESPCommand {
        var buffer = ByteBuffer()
        let slots = line.split(separator: " ", omittingEmptySubsequences: false).map {
            RESPCommand.Slot(offset: buffer.writerIndex, count: buffer.writeSubstring($0))
        }
        return RESPCommand(buffer: buffer, slots: slots)
    }

    private func request(_ line: String) throws -> ServiceRequest {
        let command = command(line)
        let id = try #require(CommandTable.shared.find(command.text(0)))
        let request = try command.withArguments { words in
            try id.operation(for: words)?.request(command, words, defaultTTL: 0)
        }
        return try #require(request)
    }
}
