// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import SynclineFormats
import SynclineHTTPServer
import SynclinePrimitives
import SynclineQueueCore
import SynclineSecrets
import Testing

@testable import SynclineSQSFrontEnd

/// Returns the kind of error with which `body` is refused.
func refusal(_ body: () throws -> Void) -> SQSError.Kind? {
    do { try body() } catch { return SQSError(error).kind }
    return nil
}

@Suite("The two protocols of SQS")
struct ReaderTests {
    private static let pieces: [String] = [
        "a", "7", " ", "+", "&", "=", "%", ".", "\"", "\\", "<", "]]>", "&amp;", "\r", "\n", "é", "\u{301}", "😀",
        "\u{feff}",
    ]
    private static let labels = QueueProfile([:], limit: .max)

    private func text(_ random: inout SeededRandom) -> String {
        (0...random.below(8)).map { _ in Self.pieces[Int(random.below(UInt64(Self.pieces.count)))] }.joined()
    }

    private func read(_ bytes: some Sequence<UInt8>, _ format: WireFormat) throws -> Parameters {
        var head = HTTPRequestHead(version: .http1_1, method: .POST, uri: "/000000000000/orders")
        head.headers = ["X-Amz-Target": "AmazonSQS.SendMessageBatch"]
        if format == .query { head.headers.add(name: "Content-Type", value: "application/x-www-form-urlencoded") }
        return try SQSRequest(head, format, ByteBuffer(bytes: bytes)).parameters
    }

    private func messages(_ bytes: [UInt8], _ format: WireFormat) throws -> [PublishMessage] {
        try Batch(read(bytes, format), isBatch: true).map {
            try OutgoingMessage($1, isFIFO: false, sender: nil).stored(in: Self.labels)
        }.items
    }

    /// Returns one batch in both protocols, and the messages that it stands for.
    private func batch(of count: UInt64, _ random: inout SeededRandom) -> (
        bodies: [(WireFormat, [UInt8])], messages: [PublishMessage]
    ) {
        var (pairs, entries, messages) = (["Action=SendMessageBatch"], [JSONValue](), [PublishMessage]())
        for number in 1...count {
            let (body, note) = (text(&random), text(&random))
            let value = JSONValue.object(("DataType", .string("String")), ("StringValue", .string(note)))
            entries.append(
                .object(
                    ("Id", .string("m\(number)")),
                    ("MessageBody", .string(body)),
                    ("MessageAttributes", .object(("a.1", value)))
                )
            )
            let fields: KeyValuePairs = [
                "Id": "m\(number)", "MessageBody": body, "MessageAttribute.1.Name": "a.1",
                "MessageAttribute.1.Value.DataType": "String", "MessageAttribute.1.Value.StringValue": note,
            ]
            for (name, value) in fields {
                let encoded: [String] = value.utf8.map { $0 == 0x20 ? "+" : "%\([$0].hexadecimal)" }
                pairs.append("SendMessageBatchRequestEntry.\(number).\(name)=\(encoded.joined())")
            }
            messages.append(
                PublishMessage(body: Array(body.utf8), headers: [MessageHeader(name: "a.1", value: Array(note.utf8))])
            )
        }
        let (json, form) = (
            JSONValue.object(("Entries", .array(entries))).text, pairs.shuffled(using: &random).joined(separator: "&")
        )
        return ([(.json, Array(json.utf8)), (.query, Array(form.utf8))], messages)
    }

    @Test("both readers give back any batch byte for byte, whatever the order of a form")
    func roundTrip() throws {
        for seed: UInt64 in 0..<40 {
            var random = SeededRandom(seed: seed)
            let (bodies, expected) = batch(of: 1 + seed % 10, &random)
            for (format, bytes) in bodies { #expect(try messages(bytes, format) == expected, "seed \(seed)") }
        }
    }

    @Test("input that is cut off, damaged or random is read or gets an error of the sender", arguments: 0..<3)
    func damage(seed: Int) {
        var random = SeededRandom(seed: UInt64(seed))
        for (format, whole) in batch(of: 1, &random).bodies {
            var inputs = whole.indices.map { Array(whole[..<$0]) }
            if format == .json { #expect(inputs.allSatisfy { (try? messages($0, format)) == nil }) }
            for length in 0..<200 {
                var damaged = whole
                let place = Int(random.below(UInt64(whole.count)))
                damaged.replaceSubrange(
                    place...place,
                    with: length % 2 == 0 ? Array(text(&random).utf8) : [UInt8(random.below(256))]
                )
                inputs += [damaged, (0..<length).map { _ in UInt8(random.below(256)) }]
            }
            for input in inputs {
                do { _ = try messages(input, format) } catch {
                    let reply = WireFormat.query.reply(SQSError(error))
                    #expect(reply.status == 400 && String(xmlText: Array(buffer: reply.body)) != nil)
                }
            }
        }
    }

    @Test("a form may leave numbers out, but has bounds and no parameter twice")
    func forms() throws {
        let given = try read("Action=TagQueue&AttributeName=All&TagKey=&Tag.Key=k&Tag.Value=v".utf8, .query)
        #expect(
            JSONValue.object(given.fields).text
                == #"{"Action":"TagQueue","AttributeNames":["All"],"TagKeys":[],"Tags":{"k":"v"},"QueueUrl":"orders"}"#
        )
        for form in [
            "a=1&a=2", "a=1&a.b=1", "a=%ff", "a=%2", "{\"a\":\"",
            String(repeating: "a=1&", count: QueryReader.maxPairs), String(repeating: "a.", count: 200),
        ] {
            #expect(refusal { _ = try read("Action=TagQueue&\(form)".utf8, .query) } == .malformed)
        }
    }

    @Test("users' text stays text in both kinds of answer")
    func escapes() throws {
        var random = SeededRandom(seed: 1)
        let entities: [Unicode.Scalar: String] = ["&": "&amp;", "<": "&lt;", ">": "&gt;", "\r": "&#xD;"]
        for _ in 0..<100 {
            let text = text(&random)
            let fields = Fields(("Tags", .object((text, .string(text)))))
            let escaped = text.unicodeScalars.map { entities[$0] ?? String($0) }.joined()
            let xml = String(buffer: WireFormat.query.reply(to: .listQueueTags, fields).body)
            #expect(xml.contains("Result><Tag><Key>\(escaped)</Key><Value>\(escaped)</Value></Tag></List"))
            #expect(try JSONParser.parse(WireFormat.json.reply(to: .listQueueTags, fields).body) == .object(fields))
        }
    }

    @Test("only its own paths and methods are taken for SQS")
    func recognition() {
        let targets = [
            "/?Action=A", "/123456789012/q/?b&Action=A", "/", "/?NoAction=A", "/v1/queues?Action=A",
            "/12345678901/q?Action=A",
        ]
        for method: HTTPMethod in [.GET, .POST, .HEAD] {
            let taken = targets.filter {
                WireFormat(HTTPRequestHead(version: .http1_1, method: method, uri: $0)) != nil
            }
            #expect(taken == Array(targets.prefix(method == .HEAD ? 0 : 2)))
        }
    }
}
