// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import Synchronization
import Telemetry

/// An answer as it is sent, but for the fields that every answer of the server has.
struct HTTPReply: Sendable {
    typealias Field = (String, String)
    private static let date = HTTPDate()

    var status: Int
    private(set) var fields: [Field]
    var body: ByteBuffer

    /// A stream has no `body`, so its head states no length.
    init(_ status: Int, _ contentType: String, _ body: ByteBuffer?) {
        self.status = status
        self.body = body ?? ByteBuffer()
        fields = []
        fields.reserveCapacity(8)
        fields.append(("Content-Type", contentType))
        fields.append(("Cache-Control", "no-store"))
        if let body { fields.append(("Content-Length", String(body.readableBytes))) }
    }

    /// Adds the fields that every answer has, and the request's trace context.
    consuming func stamped(trace: TraceContext? = nil) -> HTTPReply {
        if let trace { for (name, value) in trace.headers { fields.append((name, value)) } }
        fields.append(("Date", Self.date.text))
        fields.append(("Server", "syncline"))
        return self
    }

    var head: HTTPResponseHead {
        HTTPResponseHead(version: .http1_1, status: .init(statusCode: status), headers: HTTPHeaders(fields))
    }

    func parts(for request: HTTPRequestHead) -> [HTTPServerResponsePart] {
        request.method == .HEAD ? [.head(head), .end(nil)] : [.head(head), .body(.byteBuffer(body)), .end(nil)]
    }

    /// All of it as HTTP/1.1 sends it.
    var bytes: ByteBuffer {
        var bytes = ByteBufferAllocator().buffer(capacity: 384 + body.readableBytes)
        bytes.writeString("HTTP/1.1 \(status) \(HTTPResponseStatus(statusCode: status).reasonPhrase)\r\n")
        for (name, value) in fields {
            bytes.writeString(name)
            bytes.writeStaticString(": ")
            bytes.writeString(value)
            bytes.writeStaticString("\r\n")
        }
        bytes.writeStaticString("\r\n")
        bytes.writeImmutableBuffer(body)
        return bytes
    }

    /// Takes the place of the field of this name if there is one.
    mutating func set(_ field: Field) {
        if let index = fields.firstIndex(where: { $0.0 == field.0 }) {
            fields[index] = field
        } else {
            fields.append(field)
        }
    }
}

extension HTTPAnswer {
    /// Nil for events, which are a stream.
    var reply: HTTPReply? {
        switch self {
        case .json(let status, let value): return HTTPReply(status, "application/json", value.line)
        case .text(let status, let contentType, let text):
            return HTTPReply(status, contentType, ByteBuffer(string: text))
        case .bytes(let status, let bytes):
            var reply = HTTPReply(status, "application/octet-stream", ByteBuffer(bytes: bytes))
            // A browser would otherwise run a stored value that a page names as its script.
            reply.set(("X-Content-Type-Options", "nosniff"))
            return reply
        case .fields(let fields, let answer):
            var reply = answer.reply
            for field in fields { reply?.set(field) }
            return reply
        case .events: return nil
        }
    }
}

extension Problem {
    var reply: HTTPReply {
        var reply = HTTPReply(status, "application/problem+json", json.line)
        if !allow.isEmpty { reply.set(("Allow", allow.joined(separator: ", "))) }
        if let retryAfterSeconds { reply.set(("Retry-After", String(retryAfterSeconds))) }
        if status == 401 { reply.set(("WWW-Authenticate", "Bearer realm=\"syncline\"")) }
        if closesConnection { reply.set(("Connection", "close")) }
        return reply
    }
}

extension JSONValue {
    fileprivate var line: ByteBuffer {
        var buffer = ByteBuffer()
        write(into: &buffer)
        buffer.writeStaticString("\n")
        return buffer
    }
}

/// The value of `Date`, made once a second. Safe from any thread.
final class HTTPDate: Sendable {
    private let last = Mutex((second: 0, text: ""))

    var text: String {
        let second = WallClock.now().seconds
        return last.withLock { last in
            if last.second != second { last = (second, Self.text(second)) }
            return last.text
        }
    }

    /// - Parameter second: since 1970.
    static func text(_ second: Int) -> String {
        let (days, rest) = second.quotientAndRemainder(dividingBy: 86_400)
        // Years begin in March here, so that the day that some have more is their last.
        let (era, day) = (days + 719_468).quotientAndRemainder(dividingBy: 146_097)
        let year = (day - day / 1_460 + day / 36_524 - day / 146_096) / 365
        let dayOfYear = day - (365 * year + year / 4 - year / 100)
        let month = (5 * dayOfYear + 2) / 153
        return [
            ["Thu,", "Fri,", "Sat,", "Sun,", "Mon,", "Tue,", "Wed,"][days % 7],
            two(dayOfYear - (153 * month + 2) / 5 + 1),
            ["Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec", "Jan", "Feb"][month],
            String(era * 400 + year + (month < 10 ? 0 : 1)),
            [rest / 3_600, rest / 60 % 60, rest % 60].map(two).joined(separator: ":"), "GMT",
        ].joined(separator: " ")
    }

    private static func two(_ number: Int) -> String { number < 10 ? "0\(number)" : String(number) }
}
