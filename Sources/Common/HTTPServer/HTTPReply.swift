// SPDX-License-Identifier: Apache-2.0
package import NIOCore
package import NIOHTTP1
import SynclineFormats
package import SynclineTelemetry

/// An answer as it is sent, but for the fields that every answer of the server has.
package struct HTTPReply: Sendable {
    package typealias Field = (String, String)
    private static let date = HTTPDate()

    package internal(set) var status: Int
    private(set) var fields: [Field]
    package var body: ByteBuffer

    /// A stream has no `body`, so its head states no length.
    package init(_ status: Int, _ contentType: String, _ body: ByteBuffer?) {
        self.status = status
        self.body = body ?? ByteBuffer()
        fields = []
        fields.reserveCapacity(8)
        fields.append(("Content-Type", contentType))
        fields.append(("Cache-Control", "no-store"))
        if let body { fields.append(("Content-Length", String(body.readableBytes))) }
    }

    /// Adds the fields that every answer has, and the request's trace context.
    package consuming func stamped(trace: TraceContext? = nil) -> HTTPReply {
        if let trace { for (name, value) in trace.headers { fields.append((name, value)) } }
        fields.append(("Date", Self.date.text))
        fields.append(("Server", "syncline"))
        return self
    }

    package var head: HTTPResponseHead {
        HTTPResponseHead(version: .http1_1, status: .init(statusCode: status), headers: HTTPHeaders(fields))
    }

    package func parts(for request: HTTPRequestHead) -> [HTTPServerResponsePart] {
        request.method == .HEAD ? [.head(head), .end(nil)] : [.head(head), .body(.byteBuffer(body)), .end(nil)]
    }

    /// All of it as HTTP/1.1 sends it.
    package var bytes: ByteBuffer {
        let line =
            status == 200
            ? "HTTP/1.1 200 OK" : "HTTP/1.1 \(status) \(HTTPResponseStatus(statusCode: status).reasonPhrase)"
        let size = fields.reduce(line.utf8.count + 4) { $0 + $1.0.utf8.count + $1.1.utf8.count + 4 }
        var bytes = ByteBufferAllocator().buffer(capacity: size + body.readableBytes)
        // Each write to a buffer checks its room and its owners, which costs more than a field's bytes.
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: size) { target in
            var end = 0
            func put(_ text: consuming String, before pair: StaticString) {
                text.withUTF8 {
                    UnsafeMutableRawBufferPointer(rebasing: target[end...]).copyMemory(from: .init($0))
                    end += $0.count + 2
                }
                target[end - 2] = pair.utf8Start[0]
                target[end - 1] = pair.utf8Start[1]
            }
            put(line, before: "\r\n")
            for (name, value) in fields {
                put(name, before: ": ")
                put(value, before: "\r\n")
            }
            put("", before: "\r\n")
            return end
        }
        bytes.writeImmutableBuffer(body)
        return bytes
    }

    /// Takes the place of the field of this name if there is one.
    package mutating func set(_ field: Field) {
        if let index = fields.firstIndex(where: { $0.0.utf8.count == field.0.utf8.count && $0.0 == field.0 }) {
            fields[index] = field
        } else {
            fields.append(field)
        }
    }
}
