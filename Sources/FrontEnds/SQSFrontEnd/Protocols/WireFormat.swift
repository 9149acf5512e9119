// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import Synchronization
import SynclineFormats
import SynclineHTTPServer
import SynclineSecrets

/// The members of an answer, or of an object in it, under the names of the JSON protocol.
typealias Fields = [JSONValue.Member]

extension Fields {
    /// Leaves out what is nil.
    init(_ members: (String, JSONValue?)...) {
        self = members.compactMap { name, value in value.map { JSONValue.Member(name, $0) } }
    }
}

extension JSONValue {
    static func text(_ text: String?) -> JSONValue? { text.map(JSONValue.string) }

    /// The value, or nil for an empty list or map.
    var unlessEmpty: JSONValue? { array?.isEmpty == true || members?.isEmpty == true ? nil : self }
}

/// One of the two protocols of SQS.
enum WireFormat {
    case json, query

    static let targetPrefix = "AmazonSQS."
    private static let jsonType = "application/x-amz-json-1.0"
    /// The first four groups of the UUIDs by which this process numbers its requests.
    private static let idPrefix = [4, 2, 2, 2].map { Cryptography.randomBytes($0).hexadecimal + "-" }.joined()
    private static let lastID = Atomic<UInt64>(1 << 44)

    /// Returns nil unless the request is for SQS.
    init?(_ head: HTTPRequestHead) {
        guard !head.uri.hasPrefix("/v1/"), head.method == .POST || head.method == .GET else { return nil }
        let (path, query) = head.target
        guard path.utf8.count == 1 || Self.queue(inPath: path) != nil else { return nil }
        if head.hasForm
            || query.parts(between: { $0 == UInt8(ascii: "&") }).contains(where: { $0.hasPrefix("Action=") })
        {
            self = .query
        } else if head.method == .POST, head.headers.first(name: "x-amz-target")?.hasPrefix(Self.targetPrefix) == true {
            self = .json
        } else {
            return nil
        }
    }

    /// Returns the name in `/ACCOUNT/NAME`.
    static func queue(inPath path: Substring) -> Substring? {
        let parts = path.parts { $0 == UInt8(ascii: "/") }
        return parts.count == 2 && parts[0].utf8.count == 12 && parts[0].utf8.allSatisfy(\.isDigit) ? parts[1] : nil
    }

    /// `fields` is nil for an action without a result.
    func reply(to action: SQSAction, _ fields: Fields?) -> HTTPReply {
        reply(200) { id, body in
            guard self == .query else { return JSONValue.object(fields ?? []).write(into: &body) }
            let all = Fields(
                ("\(action.rawValue)Result", fields.map { .object($0) }),
                ("ResponseMetadata", .object(("RequestId", id)))
            )
            XMLWriter(action: action.rawValue).write(all, into: &body)
        }
    }

    func reply(_ error: SQSError) -> HTTPReply {
        let (fault, message) = (error.status < 500 ? "Sender" : "Receiver", JSONValue.string(error.message))
        var reply = reply(error.status) { id, body in
            guard self == .query else {
                return JSONValue.object(
                    ("__type", .string("com.amazonaws.sqs#" + error.kind.rawValue)),
                    ("message", message)
                ).write(into: &body)
            }
            let details = JSONValue.object(
                ("Type", .string(fault)),
                ("Code", .string(error.code)),
                ("Message", message)
            )
            XMLWriter(action: "Error").write(Fields(("Error", details), ("RequestId", id)), into: &body)
        }
        if self == .json { reply.set(("x-amzn-query-error", "\(error.code);\(fault)")) }
        return reply
    }

    private func reply(_ status: Int, write: (_ id: JSONValue, inout ByteBuffer) -> Void) -> HTTPReply {
        let id = Self.idPrefix + String(Self.lastID.wrappingAdd(1, ordering: .relaxed).newValue, radix: 16)
        var body = ByteBufferAllocator().buffer(capacity: 512)
        write(.string(id), &body)
        var reply = HTTPReply(status, self == .json ? Self.jsonType : "text/xml", body)
        reply.set(("x-amzn-RequestId", id))
        return reply.stamped()
    }
}

extension HTTPRequestHead {
    var hasForm: Bool {
        let form = "application/x-www-form-urlencoded"
        guard method == .POST, let type = headers.first(name: "content-type") else { return false }
        return type.utf8.count >= form.utf8.count && type.utf8.starts(with: form.utf8) { $0 | 0x20 == $1 }
    }
}
