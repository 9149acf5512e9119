// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import SynclineCatalogue
import SynclineFormats
import SynclineHTTPServer
import SynclineServices

extension HTTPAnswer {
    /// Nil for events, which are a stream, and for a page that is not made yet.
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
        case .events, .page: return nil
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

    static func badRange(of size: Int) -> HTTPReply {
        var reply = Problem(.badRange, "Range must name one range within the answer's \(size) bytes").reply
        reply.set(("Content-Range", "bytes */\(size)"))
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

extension HTTPRequestHead {
    var preconditions: Preconditions {
        Preconditions(
            match: self["if-match"],
            noneMatch: self["if-none-match"],
            hasDate: headers.contains(name: "if-unmodified-since")
        )
    }
}
