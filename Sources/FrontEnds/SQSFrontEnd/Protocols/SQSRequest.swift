// SPDX-License-Identifier: Apache-2.0
import NIOCore
import NIOHTTP1
import SynclineFormats
import SynclineHTTPServer
import SynclineLoopSupport
import SynclinePorts
import SynclineServices

enum SQSAction: String, CaseIterable {
    case sendMessage = "SendMessage"
    case receiveMessage = "ReceiveMessage"
    case deleteMessage = "DeleteMessage"
    case sendMessageBatch = "SendMessageBatch"
    case deleteMessageBatch = "DeleteMessageBatch"
    case changeMessageVisibility = "ChangeMessageVisibility"
    case changeMessageVisibilityBatch = "ChangeMessageVisibilityBatch"
    case createQueue = "CreateQueue"
    case getQueueUrl = "GetQueueUrl"
    case getQueueAttributes = "GetQueueAttributes"
    case setQueueAttributes = "SetQueueAttributes"
    case deleteQueue = "DeleteQueue"
    case purgeQueue = "PurgeQueue"
    case listQueues = "ListQueues"
    case listDeadLetterSourceQueues = "ListDeadLetterSourceQueues"
    case listQueueTags = "ListQueueTags"
    case tagQueue = "TagQueue"
    case untagQueue = "UntagQueue"
    case startMessageMoveTask = "StartMessageMoveTask"
    case cancelMessageMoveTask = "CancelMessageMoveTask"
    case listMessageMoveTasks = "ListMessageMoveTasks"
    case addPermission = "AddPermission"
    case removePermission = "RemovePermission"
    /// The action of STS with which infrastructure tools check their credentials.
    case getCallerIdentity = "GetCallerIdentity"

    /// Whether no rate applies, as for all settlements: refusing them would only make more work.
    var isFree: Bool {
        switch self {
        case .deleteMessage, .deleteMessageBatch, .changeMessageVisibility, .changeMessageVisibilityBatch: true
        default: false
        }
    }
}

/// An action with its parameters.
struct SQSRequest {
    let action: SQSAction
    let parameters: Parameters

    init(_ head: HTTPRequestHead, _ format: WireFormat, _ body: ByteBuffer) throws {
        let (path, query) = head.target
        var fields: Fields
        let name: String
        switch format {
        case .json:
            fields = try Self.fields(ofJSON: body)
            name = String(
                Substring(
                    (head.headers.first(name: "x-amz-target") ?? "").utf8.dropFirst(WireFormat.targetPrefix.utf8.count)
                )
            )
        case .query:
            var reader = QueryReader()
            try reader.add(Array(query.utf8))
            if head.hasForm { try reader.add(Array(buffer: body)) }
            fields = try reader.fields()
            name = try Parameters(fields).required("Action")
        }
        guard let action = SQSAction(rawValue: name) else {
            throw SQSError(.invalidAction, "\(name.quoted) is not an action of SQS.")
        }
        // The first member of a name counts, so the path yields to a URL in the request.
        if let queue = WireFormat.queue(inPath: path) { fields.append(.init("QueueUrl", .string(String(queue)))) }
        (self.action, parameters) = (action, Parameters(fields))
    }

    private static func fields(ofJSON body: ByteBuffer) throws -> Fields {
        guard body.readableBytes > 0 else { return [] }
        let value: JSONValue
        do { value = try JSONParser.parse(body) } catch {
            throw SQSError(
                .malformed,
                "The body is not JSON at byte \(error.offset): \(String(error.reason.unicodeScalars.prefix(200)))."
            )
        }
        guard let members = value.members else { throw SQSError(.malformed, "The body must be a JSON object.") }
        return members
    }

    /// Reads the request of a proven caller, and counts it against the caller's rate even if it is malformed.
    static func charging(
        _ caller: AccessContext,
        _ head: HTTPRequestHead,
        _ format: WireFormat,
        _ body: ByteBuffer,
        _ services: SQSServices
    ) throws -> SQSRequest {
        if let refusal = services.configuration.filter.refusal(.queues) { throw refusal }
        // A form names its action only in the body, and no settlement needs a long one.
        let short = body.readableBytes < RequestBudget.unit ? try? SQSRequest(head, format, body) : nil
        if short?.action.isFree != true {
            try caller.requireRate()
            caller.bucket?.charge(operations: 1, bytes: body.readableBytes, at: .now())
        }
        return try short ?? SQSRequest(head, format, body)
    }
}
